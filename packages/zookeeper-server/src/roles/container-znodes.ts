import type { ServerSettings } from '../settings.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { ttlOf } from '../tree/ephemeral-owner.ts'

/** Returns the empty containers and the expired TTL znodes, at most as many as one check may delete. */
export function expiredZnodes(tree: DataTree, { values }: ServerSettings, nowMs: number): string[] {
  const isOld = (mtimeMs: number, ageMs: number) => nowMs - mtimeMs > ageMs
  const neverUsedMs = values['znode.container.maxNeverUsedIntervalMs']
  const paths: string[] = []
  for (const path of tree.containers) {
    const { childCount, cversion, mtimeMs } = tree.nodes.get(path)!
    const wasUsed = cversion > 0
    if (childCount === 0 && (wasUsed || (neverUsedMs > 0 && isOld(mtimeMs, neverUsedMs)))) paths.push(path)
  }
  for (const path of tree.ttls) {
    const { childCount, mtimeMs, ephemeralOwner } = tree.nodes.get(path)!
    if (childCount === 0 && isOld(mtimeMs, ttlOf(ephemeralOwner))) paths.push(path)
  }
  const checksPerMinute = 60_000 / values['znode.container.checkIntervalMs']
  return paths.slice(0, Math.max(1, Math.floor(values['znode.container.maxPerMinute'] / checksPerMinute)))
}
