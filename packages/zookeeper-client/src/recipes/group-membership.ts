import { signalOf } from '../abortable.ts'
import { checkName, checkPath } from '../arguments.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { Presence } from './presence.ts'
import { followChildTexts } from './watched-children.ts'

/**
 * Makes this process a member of a group until the returned `Presence` is closed or the process exits. If
 * another process already uses the name, as in a rolling update, this process takes the name over.
 *
 * Compatible with Curator's `GroupMember`.
 *
 * @example
 * await using membership = await joinGroup(zk, '/groups/workers', 'worker-7', 'idle')
 * await membership.update('busy')
 */
export async function joinGroup(zk: ZooKeeper, path: string, name: string, data = ''): Promise<Presence> {
  // An empty path is accepted, and means the root znode.
  if (path !== '') checkPath(path)
  checkName(name, 'the name of a member')
  return await Presence.create(zk, childPath(path, name), data)
}

/**
 * Yields a map from each member's name to its data, now and after each change to the group.
 *
 * @example for await (const members of membersOf(zk, '/groups/workers')) console.log([...members.keys()])
 */
export function membersOf(
  zk: ZooKeeper,
  path: string,
  options: { signal?: AbortSignal } = {},
): AsyncGenerator<ReadonlyMap<string, string>, void, void> {
  return followChildTexts(zk, path, signalOf(zk, 'membersOf', options))
}
