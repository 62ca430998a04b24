import { copyBytes } from '@vivarium/bytes'
import type { Acl } from '@vivarium/zookeeper-protocol'
import { type DigestedNode, digested, digestedStatBytes, pathCrcOf, setMs } from '../tree/digest.ts'

/** A znode of the tree, or one with pending changes. */
export interface NodeView extends DigestedNode {
  readonly acl: readonly Acl[]
  readonly version: number
  readonly cversion: number
  readonly aversion: number
  readonly ephemeralOwner: bigint
  readonly childCount: number
  readonly digest: number
}

const noAcl: readonly Acl[] = []

/**
 * The state that a znode will have once a proposed transaction is applied. Get an instance from
 * `PendingChanges.copyOf` or `newZnode`, change it, and pass it to `PendingChanges.set`. Instances are reused
 * after their transaction is applied, so that a write need not allocate a new instance.
 */
export class PendingZnode implements NodeView {
  path = ''
  /** The transaction that makes this change. */
  zxid = 0n
  /** True if the transaction deletes the znode. */
  isDeleted = false
  data: Buffer | null = null
  acl: readonly Acl[] = noAcl
  childCount = 0
  pathCrc = 0
  digest = 0
  dataCrc: number | null = null
  /** The znodes and bytes that this change adds to the usage of a quota. */
  addedZnodes = 0
  addedBytes = 0
  /** The stat in the layout of `digested`. */
  readonly #stat = new DataView(new ArrayBuffer(digestedStatBytes))

  /** Copies `node`, with `data` in place of its data. */
  copy(node: NodeView, data: Buffer | null): void {
    this.isDeleted = false
    this.data = data
    this.acl = node.acl
    this.childCount = node.childCount
    this.pathCrc = node.pathCrc
    this.dataCrc = node instanceof PendingZnode && node.data === data ? node.dataCrc : null
    node.writeDigested(this.#stat, 0)
  }

  /** Fills in a znode that transaction `zxid` creates. */
  create(
    path: string,
    data: Buffer | null,
    acl: readonly Acl[],
    owner: bigint,
    zxid: bigint,
    ms: number,
  ): void {
    this.isDeleted = false
    this.data = data
    this.acl = acl
    this.childCount = 0
    this.pathCrc = pathCrcOf(Buffer.from(path))
    this.dataCrc = null
    const stat = this.#stat
    for (let at = 0; at < digestedStatBytes; at += 4) stat.setInt32(at, 0)
    for (const at of [digested.czxid, digested.mzxid, digested.pzxid]) stat.setBigInt64(at, zxid)
    setMs(stat, digested.ctimeMs, ms)
    setMs(stat, digested.mtimeMs, ms)
    stat.setBigInt64(digested.ephemeralOwner, owner)
  }

  /** Drops references, so that an object waiting for reuse keeps no data in memory. */
  clear(): void {
    this.data = null
    this.acl = noAcl
  }

  get dataLength(): number {
    return this.data === null ? -1 : this.data.length
  }

  copyData(into: Buffer): void {
    into.set(this.data!)
  }

  writeDigested(into: DataView, at: number): void {
    copyBytes(this.#stat, 0, into, at, digestedStatBytes)
  }

  set mzxid(zxid: bigint) {
    this.#stat.setBigInt64(digested.mzxid, zxid)
  }

  get pzxid(): bigint {
    return this.#stat.getBigInt64(digested.pzxid)
  }

  set pzxid(zxid: bigint) {
    this.#stat.setBigInt64(digested.pzxid, zxid)
  }

  set mtimeMs(ms: number) {
    setMs(this.#stat, digested.mtimeMs, ms)
  }

  get version(): number {
    return this.#stat.getInt32(digested.version)
  }

  set version(version: number) {
    this.#stat.setInt32(digested.version, version)
  }

  get cversion(): number {
    return this.#stat.getInt32(digested.cversion)
  }

  set cversion(cversion: number) {
    this.#stat.setInt32(digested.cversion, cversion)
  }

  get aversion(): number {
    return this.#stat.getInt32(digested.aversion)
  }

  set aversion(aversion: number) {
    this.#stat.setInt32(digested.aversion, aversion)
  }

  get ephemeralOwner(): bigint {
    return this.#stat.getBigInt64(digested.ephemeralOwner)
  }

  get hasOwner(): boolean {
    const at = digested.ephemeralOwner
    return (this.#stat.getInt32(at) | this.#stat.getInt32(at + 4)) !== 0
  }
}
