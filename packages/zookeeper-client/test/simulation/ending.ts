import { ZooKeeper, ZooKeeperError } from '../../src/index.ts'
import {
  acquireLock,
  joinGroup,
  membersOf,
  SharedConfig,
  TreeCache,
  takeFromQueue,
} from '../../src/recipes/index.ts'
import { all } from '../simulated-clients.ts'
import { type RecipeSite, sessionTimeoutMs } from './site.ts'

const manners = ['closed', 'closed in an outage', 'credentials rejected', 'session not renewed'] as const

/**
 * A client with several recipes ends at a random moment, in one of several manners. Every pending and later call
 * must settle, the holder's tasks must stop, and loops may end without an error only if the program has closed
 * the client.
 */
export async function end(site: RecipeSite): Promise<void> {
  const { world, ensemble } = site
  const manner = world.chance.pick(manners)
  const address = site.newAddress()
  const { clock, network, random } = world.machine(address).start()
  const warnings: string[] = []
  const logger = { warn: (message: string) => void warnings.push(message) }
  const renewsSession = manner !== 'session not renewed'
  const zk = new ZooKeeper({
    connect: ensemble.connect,
    sessionTimeoutMs,
    renewsSession,
    logger,
    clock,
    network,
    random,
  })
  const [lock, presence, config, cache] = await site.run(
    Promise.all([
      acquireLock(zk, '/ending/lock'),
      joinGroup(zk, '/ending/group', 'member'),
      SharedConfig.open(zk, '/ending/config', { size: 1 }),
      TreeCache.open(zk, '/ending'),
    ]),
  )

  const pending = new Set<string>()
  function expectEnd(name: string, call: Promise<unknown>, mayResolve = true): void {
    pending.add(name)
    call
      .then(() => mayResolve || site.blame(`${name} has ended without an error, although: ${manner}`))
      .catch(error => error instanceof ZooKeeperError || site.blame(`${name} has failed with ${error.stack}`))
      .finally(() => pending.delete(name))
  }
  const isClosed = manner.startsWith('closed')
  expectEnd('followData', all(zk.followData('/ending/data')), isClosed)
  expectEnd('membersOf', all(membersOf(zk, '/ending/group')), isClosed)
  expectEnd('takeFromQueue', all(takeFromQueue(zk, '/ending/queue')), isClosed)
  expectEnd('a second acquireLock', acquireLock(zk, '/ending/lock'), manner === 'session not renewed')

  await world.pass(world.chance.pick([0, 1, 5, 500]))
  site.note(manner)
  const servers = ensemble.members.map(({ host }) => host)
  if (manner === 'closed in an outage' || manner === 'session not renewed') {
    world.partition(servers, [address], false)
    await world.pass(isClosed ? world.chance.below(2 * sessionTimeoutMs) : 2 * sessionTimeoutMs)
  }
  if (isClosed) await site.run(zk.close())
  world.network.heal()
  if (manner === 'credentials rejected') expectEnd('addAuth', zk.addAuth('unknown-scheme', 'secret'), false)
  const isSettled = () => (pending.size === 0 ? null : `${[...pending].join(', ')} never ends: ${manner}`)
  await site.eventually(isSettled)
  if (!lock.workSignal.aborted) site.blame(`the tasks of a lock's holder go on: ${manner}`)
  if (manner === 'credentials rejected' && !warnings.some(warning => warning.includes('stopped for good')))
    site.blame('the client has stopped without a warning')

  expectEnd('a late addAuth', zk.addAuth('digest', 'anna:secret'), false)
  expectEnd('a late followChildren', all(zk.followChildren('/ending')), isClosed)
  expectEnd('a late set', config.set({ size: 2 }), false)
  expectEnd('a late sync', cache.sync(), false)
  expectEnd('a late update', presence.update('late'))
  expectEnd(
    'closing',
    Promise.all([lock.release(), presence.close(), config.close(), cache.close(), zk.close()]),
  )
  await site.eventually(isSettled)
}
