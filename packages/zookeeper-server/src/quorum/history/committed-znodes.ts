import { formatZxid, parentOf } from '@vivarium/zookeeper-protocol'
import type { DataTree } from '../../tree/data-tree.ts'
import type { Znode } from '../../tree/znodes/znode.ts'

/** Two ensembles assign the same zxids, but not in the same millisecond. */
const identityOf = ({ czxid, ctimeMs, path }: Znode) => `${czxid} ${ctimeMs} ${path}`

/**
 * A sample of a server's committed znodes: those at the top level, and those beside its newest change. Every rightful leader has them
 * too, or has deleted them. Zab's packets identify no ensemble, so this also works with Apache's leaders. Pure.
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

  /** Names a committed change that a history up to `zxid` lacks; null if there is none. */
  missingAfter(zxid: bigint): string | null {
    const newest = this.#newest
    return zxid < newest.zxid
      ? `transaction 0x${formatZxid(newest.zxid)}, which changed ${newest.path}`
      : null
  }

  /** Names committed znodes that were never created in the history of `tree`; null if there is no proof of that. */
  missingIn(tree: DataTree): string | null {
    for (const { path, identity, children } of this.#parents) {
      const parent = tree.nodes.get(path)
      if (parent === undefined || identityOf(parent) !== identity) continue
      // The stored cversion counts all children that were ever created, including deleted ones.
      const present = childrenOf(tree, path, tree.lastProcessedZxid)
      const missing = children.difference(present).size
      if (missing > 0 && present.size + missing > parent.cversion >>> 0)
        return `${missing} of the znodes under ${path}`
    }
    return null
  }

  /** Whether there were znodes, and `tree` has none of them. */
  areAllGoneIn(tree: DataTree): boolean {
    const { children } = this.#parents[0]!
    return children.size > 0 && children.isDisjointFrom(childrenOf(tree, '/', tree.lastProcessedZxid))
  }
}

/** Whether a client created this znode up to `zxid`, and it outlives the session. */
function isLasting({ czxid, kind }: Znode, zxid: bigint): boolean {
  return czxid > 0n && czxid <= zxid && kind !== 'session'
}

function childrenOf({ nodes }: DataTree, path: string, zxid: bigint): Set<string> {
  const lasting = nodes.childrenOf(nodes.get(path)!).filter(child => isLasting(child, zxid))
  return new Set(lasting.map(identityOf))
}
