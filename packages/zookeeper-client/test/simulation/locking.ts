import {
  acquireLease,
  acquireLock,
  acquireReadLock,
  acquireWriteLock,
  type Held,
  leadershipOf,
  type WaitOptions,
} from '../../src/recipes/index.ts'
import { type Process, type RecipeSite, sessionTimeoutMs, type Workload } from './site.ts'

const path = '/locks/report'
const leases = 2

type Kind = 'lock' | 'leadership' | 'read lock' | 'write lock' | 'lease'

interface Holder {
  process: Process
  kind: Kind
  held: Held
  /** The holder works at least until this time, unless it gets a notice. */
  busyUntilMs: number
}

/**
 * Programs compete for a lock, a leadership, a read-write lock or leases. Checks that holders exclude each
 * other until their signal aborts, that fencing tokens are unique and increase, and that no znode is left
 * behind to block other programs.
 */
export function locking(site: RecipeSite): Workload {
  const { world } = site
  const kinds = world.chance.pick<readonly Kind[]>([
    ['lock'],
    ['leadership'],
    ['read lock', 'write lock'],
    ['lease'],
  ])
  const holders = new Set<Holder>()
  const tokens = new Set<bigint>()
  /** The highest token of any holder, and of any holder but a reader. */
  const highest = { any: 0n, exclusive: 0n }
  const lastHeldMs = new Map<Process, number>()
  let isChecking = false

  /** A paused process cannot know that it has lost something. Only fencing tokens protect against it. */
  const believesRightly = ({ process, held }: Holder) =>
    !process.isKilled && process.unawareUntilMs <= world.nowMs && !held.earlySignal.aborted

  function judge(holder: Holder): void {
    const { process, kind, held } = holder
    if (tokens.has(held.token)) site.blame(`two holders share the token ${held.token}`)
    tokens.add(held.token)
    if (!believesRightly(holder)) return
    const rivals = [...holders].filter(
      other => believesRightly(other) && (kind !== 'read lock' || other.kind !== kind),
    )
    if (rivals.length >= (kind === 'lease' ? leases : 1))
      site.blame(`${process.name} got the ${kind} while ${rivals.map(other => other.process.name)} held it`)
    if (kind === 'lease') return
    const floor = kind === 'read lock' ? highest.exclusive : highest.any
    if (held.token <= floor)
      site.blame(`the token of ${process.name} has fallen from ${floor} to ${held.token}`)
    if (held.token > highest.any) highest.any = held.token
    if (kind !== 'read lock') highest.exclusive = held.token
  }

  async function work(process: Process, kind: Kind, held: Held): Promise<void> {
    const holder = { process, kind, held, busyUntilMs: 0 }
    site.log(`${process.name} has the ${kind} with token ${held.token}`)
    judge(holder)
    holders.add(holder)
    site.acknowledged++
    lastHeldMs.set(process, world.nowMs)
    await process.rest(isChecking || world.chance.happens(0.9) ? 300 : 6_000)
    while (world.nowMs < holder.busyUntilMs && !held.earlySignal.aborted) await process.rest(300)
    if (held.earlySignal.aborted) site.note('early notice', process.name)
    if (held.signal.aborted && !held.earlySignal.aborted) site.blame(`${process.name} had no early notice`)
    holders.delete(holder)
  }

  function acquire({ zk }: Process, kind: Kind, options: WaitOptions): Promise<Held> {
    if (kind === 'lease') return acquireLease(zk, path, leases, options)
    if (kind === 'lock') return acquireLock(zk, path, options)
    return (kind === 'read lock' ? acquireReadLock : acquireWriteLock)(zk, path, options)
  }

  const hosts = site.hosts('holder', 4, async process => {
    const { signal } = process
    while (!signal.aborted) {
      const kind = world.chance.pick(kinds)
      if (kind === 'leadership') {
        for await (const term of leadershipOf(process.zk, path, process.name, { signal }))
          await work(process, kind, term)
        continue
      }
      let tasks: AbortSignal | undefined
      try {
        const timeout = world.chance.happens(0.3) && { timeoutMs: world.chance.below(1_000) }
        await using held = await acquire(process, kind, { signal, ...timeout })
        tasks = held.workSignal
        await work(process, kind, held)
      } catch (error) {
        if (!(error instanceof DOMException)) throw error
      }
      if (tasks?.aborted === false) site.blame(`the tasks of ${process.name} go on after the release`)
      await process.rest(200)
    }
  })

  return {
    hosts,
    // Random faults seldom cut a holder off for so long that a successor starts while it still works.
    async operate() {
      const holder = [...holders].find(believesRightly)
      if (site.isCalm || holder === undefined || !world.chance.happens(0.1)) return
      site.note('holder partitioned', holder.process.name)
      holder.busyUntilMs = world.nowMs + 2 * sessionTimeoutMs
      const servers = site.ensemble.members.map(({ host }) => host)
      world.partition(servers, [holder.process.host.address], false)
      await world.pass(1.5 * sessionTimeoutMs)
      world.network.heal()
    },
    async check() {
      isChecking = true
      const sinceMs = world.nowMs
      await site.eventually(() => {
        const blocked = hosts.find(
          ({ process }) => process !== null && (lastHeldMs.get(process) ?? 0) < sinceMs,
        )
        return blocked === undefined ? null : `${blocked.name} never gets its turn`
      })
    },
  }
}
