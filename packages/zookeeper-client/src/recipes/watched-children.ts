import { follow } from '../follow.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { TreeMirror } from './tree-mirror.ts'

/**
 * Yields a map from each child's name to its data as text. Yields a new map whenever a child is created,
 * changed or deleted.
 */
export async function* followChildTexts(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<ReadonlyMap<string, string>, void, void> {
  const mirror = new TreeMirror(zk, path, 1)
  let isFirst = true
  for await (const changes of follow(zk, mirror, signal)) {
    if (!isFirst && changes.every(change => change.path === path)) continue
    isFirst = false
    yield childTexts(mirror, path)
  }
}

export function childTexts(mirror: TreeMirror, path: string): Map<string, string> {
  return new Map([...mirror.childrenOf(path)].map(([name, { data }]) => [name, data?.toString() ?? '']))
}
