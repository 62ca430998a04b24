import { signalOf } from '../abortable.ts'
import { checkName, checkPath } from '../arguments.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { Presence } from './presence.ts'
import { followChildTexts } from './watched-children.ts'

/**
 * Makes this program a member of a group until it closes the returned `Presence` or its process exits. If
 * another process has this name, as in a rolling update, this process replaces it.
 *
 *     await using membership = await joinGroup(zk, '/groups/workers', 'worker-7', 'idle')
 *     await membership.update('busy')
 *
 * Compatible with Curator's `GroupMember`.
 */
export async function joinGroup(zk: ZooKeeper, path: string, name: string, data = ''): Promise<Presence> {
  // An empty path is accepted, and means the root znode.
  if (path !== '') checkPath(path)
  checkName(name, 'the name of a member')
  return await Presence.create(zk, childPath(path, name), data)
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
  return followChildTexts(zk, path, signalOf(zk, 'membersOf', options))
}
