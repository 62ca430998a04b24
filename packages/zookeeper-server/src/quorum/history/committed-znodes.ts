import { formatZxid, parentOf } from '@vivarium/zookeeper-protocol'
import type { DataTree } from '../../tree/data-tree.ts'
import type { Znode } from '../../tree/znodes/znode.ts'

/**
 * Returns a string that identifies a znode even across ensembles. Two ensembles can create the same path with
 * the same zxid, but practically never in the same millisecond.
 */
const identityOf = ({ czxid, ctimeMs, path }: Znode) => `${czxid} ${ctimeMs} ${path}`

/**
 * A sample of this server's committed znodes, used to detect a leader with an unrelated history. A legitimate
 * leader either has these znodes or has deleted them.
 *
 * The sample consists of the top-level znodes and the siblings of the most recently changed znode. Znodes are
 * compared because Zab's packets carry no ensemble id, and because this method also works with Apache's
 * leaders. This class does no I/O.
 */
export class CommittedZnodes {
  #newest = { zxid: 0n, path: '/' }
  readonly #parents: { path: string; identity: string; children: Set<string> }[]

  constructor(tree: DataTree, committedZxid: bigint) {
    for (const node of tree.nodes) {
      if (!isLasting(node, committedZxid)) continue
      for (const zxid of [node.czxid, node.mzxid, node.pzxid])
        if (zxid > this.#newest.zxid && zxid <= committedZxid) this.#newest = { zxid, path: node.path }
    }
    this.#parents = ['/', parentOf(this.#newest.path) ?? '/'].map(path => ({
      path,
      identity: identityOf(tree.nodes.get(path)!),
      children: childrenOf(tree, path, committedZxid),
    }))
  }

  /**
   * Describes, for an error message, a committed transaction that a leader lacks if its history ends at
   * `zxid`. Returns null if none of the sampled znodes was changed after `zxid`.
   */
  missingAfter(zxid: bigint): string | null {
    const newest = this.#newest
    return zxid < newest.zxid
      ? `transaction 0x${formatZxid(newest.zxid)}, which changed ${newest.path}`
      : null
  }

  /**
   * Describes the sampled znodes that provably never existed in `tree`. Returns null if every missing znode
   * could have been deleted normally.
   */
  missingIn(tree: DataTree): string | null {
    for (const { path, identity, children } of this.#parents) {
      const parent = tree.nodes.get(path)
      if (parent === undefined || identityOf(parent) !== identity) continue
      // The stored cversion counts every child that was ever created. For example, with cversion 5 and 4
      // children present, only 1 child was deleted. If 2 of the sampled children are missing, at least one
      // never existed in `tree`.
      const present = childrenOf(tree, path, tree.lastProcessedZxid)
      const missing = children.difference(present).size
      if (missing > 0 && present.size + missing > parent.cversion >>> 0)
        return `${missing} of the znodes under ${path}`
    }
    return null
  }

  /** Whether the sample is not empty, and `tree` contains none of the sampled znodes. */
  areAllGoneIn(tree: DataTree): boolean {
    const { children } = this.#parents[0]!
    return children.size > 0 && children.isDisjointFrom(childrenOf(tree, '/', tree.lastProcessedZxid))
  }
}

/** Whether the znode is not ephemeral, and was created by a client at or before `zxid`. */
function isLasting({ czxid, kind }: Znode, zxid: bigint): boolean {
  return czxid > 0n && czxid <= zxid && kind !== 'session'
}

function childrenOf({ nodes }: DataTree, path: string, zxid: bigint): Set<string> {
  const lasting = nodes.childrenOf(nodes.get(path)!).filter(child => isLasting(child, zxid))
  return new Set(lasting.map(identityOf))
}
