/**
 * Knows which clients of this server have created the znodes that exist now.
 *
 * Counting creations would blame a client that takes and releases a lock all day. Subtracting its deletions
 * would not help, because a znode can be deleted through another server, or with its session. So this class
 * remembers a sample of the created znodes, and counts only those that are still in the tree. While few of
 * them survive, the sample has every znode.
 */
import { getOrInsert } from '@vivarium/platform/internal/base'
import { type Acl, parentOf, permission } from '@vivarium/zookeeper-protocol'
import { isAllowed } from '../access/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'

/** The znodes below a path that one client has created. */
export interface Creation {
  path: string
  client: string
  znodes: number
  /** How many of them are direct children of the path. */
  children: number
  /** The size of those that everybody may read, and whose data nobody has changed since. */
  bytes: number
}

interface Sample {
  readonly client: string
  /** Distinguishes the znode from a later znode with the same path. */
  readonly czxid: bigint
  /** The number of creations for which this sample stands. */
  weight: number
}

type Group = Creation & { samples: number }

const maxSamples = 2_048
const maxPathLength = 500
/** An estimate from fewer samples is mostly chance, so these samples count for the next ancestor instead. */
const minSamples = 8

const isOpen = (acl: readonly Acl[]) => isAllowed(acl, permission.READ, [], null)

export class Creators {
  readonly #tree: DataTree
  readonly #samples = new Map<string, Sample>()
  /** One in so many creations is sampled. */
  #step = 1
  #seed = 1

  constructor(tree: DataTree) {
    this.#tree = tree
  }

  created(path: string, czxid: bigint, client: string): void {
    if (path.length > maxPathLength || !this.#isOneIn(this.#step)) return
    this.#samples.set(path, { client, czxid, weight: this.#step })
    if (this.#samples.size >= maxSamples) this.#makeRoom()
  }

  /** Groups the surviving znodes by client and by their nearest ancestor with enough samples. */
  survivors(): Creation[] {
    this.#forgetDeleted()
    const byDepth: Map<string, Group>[] = []
    const groupAbove = (child: string, client: string) => {
      const path = parentOf(child) ?? '/'
      const depth = path === '/' ? 0 : path.split('/').length - 1
      byDepth[depth] ??= new Map()
      const empty = () => ({ path, client, znodes: 0, children: 0, bytes: 0, samples: 0 })
      return getOrInsert(byDepth[depth], `${client} ${path}`, empty)
    }
    for (const [path, { client, weight }] of this.#samples) {
      const { version, acl, pathBytes, dataLength } = this.#tree.nodes.get(path)!
      const group = groupAbove(path, client)
      group.samples++
      group.znodes += weight
      group.children += weight
      if (version === 0 && isOpen(acl)) group.bytes += weight * (pathBytes + Math.max(0, dataLength))
    }
    const found: Creation[] = []
    for (let depth = byDepth.length - 1; depth >= 0; depth--) {
      for (const { samples, ...creation } of byDepth[depth]?.values() ?? []) {
        if (samples >= minSamples) found.push(creation)
        else if (depth > 0) {
          const above = groupAbove(creation.path, creation.client)
          above.samples += samples
          above.znodes += creation.znodes
          // The row of an open ancestor must not tell the size of znodes that a protected parent hides.
          if (isOpen(this.#tree.nodes.get(creation.path)!.acl)) above.bytes += creation.bytes
        }
      }
    }
    return found
  }

  #forgetDeleted(): void {
    for (const [path, { czxid }] of this.#samples)
      if (this.#tree.nodes.get(path)?.czxid !== czxid) this.#samples.delete(path)
    while (this.#step > 1 && this.#represented() < (this.#step * maxSamples) / 8) this.#step /= 2
  }

  #represented(): number {
    return this.#samples.values().reduce((sum, { weight }) => sum + weight, 0)
  }

  /** Drops every other light sample and doubles the weight of the rest, which keeps the estimates unbiased. */
  #makeRoom(): void {
    this.#forgetDeleted()
    while (this.#samples.size > 0.75 * maxSamples) {
      this.#step *= 2
      for (const [path, sample] of this.#samples) {
        if (sample.weight >= this.#step) continue
        if (this.#isOneIn(this.#step / sample.weight)) sample.weight = this.#step
        else this.#samples.delete(path)
      }
    }
  }

  /** Draws at random, so that a client's fixed cycle of requests cannot hide between the samples. */
  #isOneIn(count: number): boolean {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) | 0
    return (this.#seed >>> 0) * count < 2 ** 32
  }
}
