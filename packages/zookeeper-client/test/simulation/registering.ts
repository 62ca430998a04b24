import { joinGroup, membersOf, type Presence, ServiceDirectory } from '../../src/recipes/index.ts'
import type { Host, Process, RecipeSite, Workload } from './site.ts'

const path = '/services/billing'
const ids = ['a', 'b']

/**
 * Instances register as a service or join a group, and are replaced in rolling updates under the same id.
 * Eventually exactly the live ids are listed. Two processes with the same id do not keep replacing each
 * other, and the older process never deletes the newer process's znode.
 */
export function registering(site: RecipeSite): Workload {
  const { world } = site
  const isGroup = world.chance.happens(0.5)
  const registered = new Set<Process>()
  /** The process of each id that has started last. */
  const newest = new Map<string, Process>()
  /** The listed process of each id, as each observer sees it. */
  const views = new Map<Process, string>()
  const text = (entries: Iterable<readonly [string, unknown]>) =>
    [...entries].map(pair => pair.join('=')).join(' ')

  function register({ zk, name }: Process, id: string): Promise<Presence> {
    if (isGroup) return joinGroup(zk, path, id, name)
    return new ServiceDirectory(zk, '/services').register({ name: 'billing', id, address: name, port: 80 })
  }

  const instance = (id: string) => async (process: Process) => {
    const { zk } = process
    const rival = newest.get(id)
    // If two processes start at the same moment, either may win.
    const isClearlyNewer = rival === undefined || registered.has(rival)
    newest.set(id, process)
    await using presence = await register(process, id)
    registered.add(process)
    site.acknowledged++
    const identity = async () => {
      // By default, `retry` gives up after a minute, which is shorter than a long outage.
      await zk.retry(() => zk.sync(), Number.POSITIVE_INFINITY)
      return (await zk.retry(() => zk.exists(presence.path), Number.POSITIVE_INFINITY))?.czxid
    }
    const original = await identity()
    const mustKeep = site.isCalm && isClearlyNewer && !presence.isReplaced
    while (!process.signal.aborted) {
      await process.rest(600)
      if (isGroup) await presence.update(process.name)
      const current = await identity()
      if (mustKeep && newest.get(id) === process && (current === undefined || current !== original))
        return site.blame(`the znode of ${process.name} was deleted by an older process`)
    }
  }

  const pairs = ids.map(id => site.hosts(id, 2, instance(id)))
  const observers = site.hosts('observer', 2, async process => {
    const { zk, signal } = process
    if (isGroup)
      for await (const members of membersOf(zk, path, { signal })) views.set(process, text(members))
    else
      for await (const found of new ServiceDirectory(zk, '/services').follow('billing', { signal }))
        views.set(process, text(found.map(({ id, address }) => [id, address])))
  })

  /** Once a caller has found a service that never stops, lookups succeed for as long as ZooKeeper is down. */
  const callers = site.hosts('caller', isGroup ? 0 : 1, async process => {
    const services = new ServiceDirectory(process.zk, '/services')
    await using _presence = await services.register({ name: 'prices', address: process.name, port: 80 })
    for (let wasFound = false; !process.signal.aborted; await process.rest(1_000)) {
      const isDown =
        site.events.has('long outage') && !site.ensemble.members.some(({ isServing }) => isServing)
      const failure = await services.find('prices', { timeoutMs: 5_000 }).then(() => null, String)
      if (failure !== null && wasFound && isDown)
        return site.blame(`a lookup failed in an outage: ${failure}`)
      wasFound = failure === null
    }
  })

  /** Starts the idle host of a pair. The old process stops at about the same time, later, or not at all. */
  function roll(pair: readonly Host[]): void {
    const idle = pair.find(({ process }) => process === null)
    const old = pair.find(host => host !== idle && host.process !== null)?.process
    if (idle === undefined) return old?.stop()
    site.note('rolling update', idle.name)
    idle.start()
    if (world.chance.happens(0.8)) world.timeline.after(world.chance.below(600), () => old?.stop())
  }

  return {
    hosts: [...pairs.flat(), ...observers, ...callers],
    async operate() {
      roll(world.chance.pick(pairs))
    },
    async check(zk) {
      // A process that was asked to stop during an outage may exit only now.
      const alive = () =>
        pairs.map(pair => pair.flatMap(({ process }) => (process === null ? [] : [process.name])))
      const isRight = (view: string) => {
        const listed = new Map(view.split(' ').map(entry => entry.split('=') as [string, string]))
        return ids.every((id, i) =>
          listed.has(id) ? alive()[i]!.includes(listed.get(id)!) : alive()[i]!.length === 0,
        )
      }
      for (const host of observers) if (host.process === null) host.start()
      await site.eventually(() => {
        const seen = observers.map(({ process }) => views.get(process!))
        const isAgreed = seen.every(view => view !== undefined && view === seen[0] && isRight(view))
        return isAgreed ? null : `the observers list ${seen.join(' and ')}, but ${alive().flat()} are alive`
      })
      const lastChange = async () => (await site.run(zk.sync().then(() => zk.exists(path))))?.pzxid
      // The session of a process that has exited without a server may still have to expire.
      await world.pass(5_000)
      const before = await lastChange()
      await world.pass(1_000)
      if ((await lastChange()) !== before) site.blame('live processes fight for a znode')
    },
  }
}
