import { follow } from '../follow.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { Presence } from './presence.ts'
import { watchedChildren } from './watched-children.ts'

/**
 * Makes this program a member of a group until it closes the returned `Presence` or its process exits.
 *
 *     await using membership = await joinGroup(zk, '/groups/workers', 'worker-7', 'idle')
 *     await membership.update('busy')
 *
 * Compatible with Curator's `GroupMember`.
 */
export function joinGroup(zk: ZooKeeper, path: string, name: string, data = ''): Promise<Presence> {
  return Presence.create(zk, `${path}/${name}`, data)
}

/**
 * Yields the members of a group with their data, and again whenever something has changed.
 *
 *     for await (const members of membersOf(zk, '/groups/workers')) console.log([...members.keys()])
 */
export function membersOf(
  zk: ZooKeeper,
  path: string,
  options: { signal?: AbortSignal } = {},
): AsyncGenerator<ReadonlyMap<string, string>, void, void> {
  return follow(zk, changed => watchedChildren(zk, path, changed), options.signal)
}
