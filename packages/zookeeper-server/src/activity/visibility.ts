import type { Acl, Id } from '@vivarium/zookeeper-protocol'
import type { DataTree } from '../tree/data-tree.ts'

export interface Reader {
  readonly sessionId: bigint
  readonly identities: readonly Id[]
  mayRead(acl: readonly Acl[]): boolean
}

/** Decides what one reader may learn about the tree: no more than its own requests could find out. */
export class Visibility {
  readonly reader: Reader
  readonly #tree: DataTree

  constructor(tree: DataTree, reader: Reader) {
    this.#tree = tree
    this.reader = reader
  }

  /** Returns the longest part of a path that the reader could find by listing znodes. */
  knownPartOf(path: string): string {
    for (let end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) {
      const above = path.slice(0, end)
      const node = this.#tree.nodes.get(above)
      // The ACL of a deleted znode is unknown.
      if (node === undefined || !this.reader.mayRead(node.acl)) return above
    }
    return path
  }

  /** Whether the reader may see the figures of a path: it can find the path, and read the znode if there is one. */
  shows(path: string): boolean {
    const node = this.#tree.nodes.get(path)
    return this.knownPartOf(path) === path && (node === undefined || this.reader.mayRead(node.acl))
  }
}
