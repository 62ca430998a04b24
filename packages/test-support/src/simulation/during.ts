import type { World } from '@vivarium/simulator'
import { ZooKeeper, type ZooKeeperOptions } from '@vivarium/zookeeper-client'

/** Advances virtual time until a task has finished. */
export async function during<T>(world: World, task: Promise<T>, what = 'it is over'): Promise<T> {
  let isOver = false
  const watched = task.finally(() => {
    isOver = true
  })
  watched.catch(() => {})
  await world.until(what, 60_000, () => isOver)
  return watched
}

/** Creates a client on its own machine. */
export function clientOn(
  host: string,
  world: World,
  connect: string,
  options: Partial<ZooKeeperOptions> = {},
): ZooKeeper {
  const { clock, network, random } = world.machine(host).start()
  return new ZooKeeper({ connect, sessionTimeoutMs: 4_000, clock, network, random, ...options })
}
