/**
 * Finds the largest subtrees, and how much they have grown.
 *
 * Keeping a total in every znode would slow down every write, so the tree is walked instead: only on request,
 * in slices that do not delay clients, and less often the larger it is. A subtree is listed if it is large
 * without the subtrees below it that are already listed. So the list names `/app/locks`, and not `/app` too.
 */
import type { Clock } from '@vivarium/platform'
import { type Acl, permission } from '@vivarium/zookeeper-protocol'
import { isAllowed } from '../access/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Znode } from '../tree/znodes/znode.ts'

export interface Subtree {
  path: string
  znodes: number
  bytes: number
  /** The part of `bytes` that everybody can find and read. */
  publicBytes: number
  /** The change of `znodes` since the oldest walk of the last hour. */
  growth: number
}

const znodesPerSlice = 5_000
const slicePauseMs = 10
const minIntervalMs = 5_000
const intervalMsPerZnode = 0.2
/** A listed subtree has at least this share of all znodes or of all bytes, which bounds the list. */
const minShare = 0.02
const baselineStepMs = 10 * 60_000
const baselineAgeMs = 60 * 60_000
const maxProtectingAcls = 64

interface Open {
  readonly path: string
  /** The paths of its descendants begin with this. */
  readonly prefix: string
  znodes: number
  bytes: number
  readonly isPublic: boolean
  publicBytes: number
  unlistedZnodes: number
  unlistedBytes: number
}

export class Census {
  readonly #tree: DataTree
  readonly #clock: Clock
  readonly #role: () => unknown
  #subtrees: Subtree[] = []
  /** The ACLs that keep somebody from reading a znode, as of the last walk. */
  #protectingAcls: (readonly Acl[])[] = []
  #baselines: { atMs: number; znodes: ReadonlyMap<string, number> }[] = []
  #dueMs = Number.NEGATIVE_INFINITY
  #isWalking = false

  /** A walk is abandoned when `role` changes, because the whole tree may then be replaced. */
  constructor(tree: DataTree, clock: Clock, role: () => unknown) {
    this.#tree = tree
    this.#clock = clock
    this.#role = role
  }

  /** Returns the result of the last walk, and begins the next one if it is due. */
  subtrees(): readonly Subtree[] {
    if (!this.#isWalking && this.#clock.monotonicMs() >= this.#dueMs) {
      this.#isWalking = true
      this.#continue(this.#walk(), this.#role())
    }
    return this.#subtrees
  }

  /** Whether a reader may read every znode of the last walk. With too many different ACLs, nobody counts as such. */
  isAllReadable(mayRead: (acl: readonly Acl[]) => boolean): boolean {
    return this.#protectingAcls.length < maxProtectingAcls && this.#protectingAcls.every(mayRead)
  }

  #continue(walk: Generator<void, void>, role: unknown): void {
    const { done } = this.#role() === role ? walk.next() : walk.return()
    if (done) this.#isWalking = false
    else this.#clock.after(slicePauseMs, () => this.#continue(walk, role))
  }

  *#walk(): Generator<void, void> {
    const { nodes, dataSizeBytes } = this.#tree
    const minZnodes = Math.max(2, nodes.size * minShare)
    const minBytes = Math.max(4096, dataSizeBytes * minShare)
    const found: Omit<Subtree, 'growth'>[] = []
    const ancestors: Open[] = []
    const protectingAcls = new Map<number, readonly Acl[]>()
    const leave = () => {
      const { path, znodes, bytes, publicBytes, unlistedZnodes, unlistedBytes } = ancestors.pop()!
      const isListed = unlistedZnodes >= minZnodes || unlistedBytes >= minBytes
      if (isListed) found.push({ path, znodes, bytes, publicBytes })
      const parent = ancestors.at(-1)
      if (parent === undefined) return
      parent.znodes += znodes
      parent.bytes += bytes
      parent.publicBytes += publicBytes
      if (isListed) return
      parent.unlistedZnodes += unlistedZnodes
      parent.unlistedBytes += unlistedBytes
    }
    let count = 0
    for (const node of nodes) {
      const { path, acl } = node
      while (ancestors.length > 0 && !path.startsWith(ancestors.at(-1)!.prefix)) leave()
      const isOpen = isAllowed(acl, permission.READ, [], null)
      if (!isOpen && protectingAcls.size < maxProtectingAcls) protectingAcls.set(node.aclKey, acl)
      ancestors.push(enter(path, node, isOpen && (ancestors.at(-1)?.isPublic ?? true)))
      if (++count % znodesPerSlice === 0) yield
    }
    while (ancestors.length > 0) leave()
    this.#protectingAcls = [...protectingAcls.values()]
    this.#finish(found)
  }

  #finish(found: readonly Omit<Subtree, 'growth'>[]): void {
    const nowMs = this.#clock.monotonicMs()
    this.#dueMs = nowMs + Math.max(minIntervalMs, this.#tree.nodes.size * intervalMsPerZnode)
    this.#baselines = this.#baselines.filter(({ atMs }) => nowMs - atMs < baselineAgeMs)
    if (nowMs - (this.#baselines.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) >= baselineStepMs)
      this.#baselines.push({ atMs: nowMs, znodes: new Map(found.map(({ path, znodes }) => [path, znodes])) })
    const before = this.#baselines[0]!.znodes
    // A subtree that was not listed then consisted mostly of the listed subtrees below it.
    const earlierSizeOf = (path: string) =>
      before.get(path) ??
      Math.max(
        0,
        ...[...before].flatMap(([other, znodes]) => (other.startsWith(prefixOf(path)) ? znodes : [])),
      )
    this.#subtrees = found.map(subtree => ({
      ...subtree,
      growth: subtree.znodes - earlierSizeOf(subtree.path),
    }))
  }
}

const prefixOf = (path: string) => (path === '/' ? path : `${path}/`)

function enter(path: string, { pathBytes, dataLength }: Znode, isPublic: boolean): Open {
  const bytes = pathBytes + Math.max(0, dataLength)
  return {
    path,
    prefix: prefixOf(path),
    znodes: 1,
    bytes,
    isPublic,
    publicBytes: isPublic ? bytes : 0,
    unlistedZnodes: 1,
    unlistedBytes: bytes,
  }
}
