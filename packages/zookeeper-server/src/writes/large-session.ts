/**
 * Prepares the end of a session that has very many ephemeral znodes.
 *
 * A closeSession transaction normally lists all paths, and Apache's servers reject a transaction that exceeds
 * `jute.maxbuffer`. Every server also deletes the session's znodes that the list omits, so the list has only
 * one purpose: a fuzzy snapshot can hold an old parent without its deleted child, and the replay must learn
 * that the parent has changed (ZOOKEEPER-3145). One path for each parent is enough for that.
 *
 *     znodes      /locks/a-1  /locks/a-2  /locks/a-3  /members/x  /members/y
 *     long list   /locks/a-1  /locks/a-2  /locks/a-3  /members/x  /members/y
 *     short list  /locks/a-1                          /members/x
 */
import type { Steps } from '@vivarium/platform/internal/base'
import { parentOf } from '@vivarium/zookeeper-protocol'
import { budgets } from '../budgets.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { nodeDigest } from '../tree/digest.ts'
import type { WriteContext } from './checks.ts'
import { PendingZnode } from './pending-znode.ts'

/** Room for the header and digest of the transaction, and for the packet around it. */
const overheadBytes = 512
/**
 * Even the short list ends at this size, so that every follower of ours can receive it. If a snapshot overlaps
 * the transaction, a parent beyond the end may keep its old `pzxid` after a restart. The digest reveals that.
 */
const maxListBytes = 16 * 1024 * 1024

/** Counts the deletions in the pending digest, and returns the paths that the transaction lists. */
export function* deleteLargeSession(
  tree: DataTree,
  sessionId: bigint,
  zxid: bigint,
  { pending, options }: WriteContext,
): Steps<string[]> {
  const long = new PathList(options.maxTxnBytes - overheadBytes)
  const short = new PathList(maxListBytes)
  const parents = new Set<string>()
  const parentAfter = new PendingZnode()
  let count = 0
  for (const path of tree.ephemeralsOf(sessionId)) {
    pending.changeDigest(-tree.nodes.get(path)!.digest)
    long.add(path)
    const parentPath = parentOf(path)!
    if (!parents.has(parentPath)) {
      parents.add(parentPath)
      short.add(path)
      const parent = tree.nodes.get(parentPath)!
      parentAfter.copy(parent, parent.data)
      parentAfter.pzxid = zxid
      pending.changeDigest(nodeDigest(parentAfter) - parent.digest)
    }
    if (++count % budgets.ephemeralsPerStep === 0) yield
  }
  return long.isComplete ? long.paths : short.paths
}

/** Collects paths up to a serialised size. */
class PathList {
  readonly paths: string[] = []
  #freeBytes: number

  constructor(maxBytes: number) {
    this.#freeBytes = maxBytes
  }

  get isComplete(): boolean {
    return this.#freeBytes >= 0
  }

  add(path: string): void {
    if (this.isComplete) this.#freeBytes -= 4 + Buffer.byteLength(path)
    if (this.isComplete) this.paths.push(path)
  }
}
