/**
 * Counts requests by client and by path.
 *
 * A read takes about a microsecond, and decoding its path would take a large part of that. So only a sample
 * of the requests is counted, each with the weight of the requests that were skipped before it. The first
 * requests of a window are all counted, which makes the figures of a quiet server exact. The gaps vary, so
 * that a client's fixed cycle of requests cannot hide behind them. Large messages are always counted.
 */
import { errorCode, extensionOpCode, opCode, parentOf } from '@vivarium/zookeeper-protocol'
import type { DataTree } from '../tree/data-tree.ts'
import { TopCounts } from './top-counts.ts'

const windowMs = 10_000
/** The mean gap grows by one for each so many requests of a window. */
const requestsPerStep = 128
const maxMeanGap = 256
export const largeBytes: number = 64 * 1024
const maxLargeReplies = 20
const maxPathBytes = 500
const multiHeaderBytes = 9
/** Stands for the monitor, the dashboard, `vivarium top` and Kafka's brokers, whatever their addresses. */
export const ownComponents = ''

export const creations: ReadonlySet<number> = new Set([
  opCode.create,
  opCode.create2,
  opCode.createContainer,
  opCode.createTTL,
])
const listings: ReadonlySet<number> = new Set([opCode.getChildren, opCode.getChildren2])
/** The requests whose record begins with a path. */
const withPath: ReadonlySet<number> = new Set([
  ...creations,
  ...listings,
  opCode.delete,
  opCode.exists,
  opCode.getData,
  opCode.setData,
  opCode.check,
  opCode.getACL,
  opCode.setACL,
  opCode.addWatch,
  opCode.checkWatches,
  opCode.removeWatches,
  opCode.getAllChildrenNumber,
  extensionOpCode.getChildrenPage,
  extensionOpCode.deleteRecursive,
])

interface Window {
  readonly startMs: number
  readonly clients: TopCounts
  /** Like `clients`, but the requests of the cluster's own components count for `ownComponents`. */
  readonly applications: TopCounts
  readonly paths: TopCounts
  requests: number
}

/** The latest large reply about a znode. `size` is its number of children or its data length at that time. */
export interface LargeReply {
  client: string
  isListing: boolean
  bytes: number
  size: number
  atMs: number
}

/** An answered request, whose record is in `bytes` from `at` to `end`. */
export interface Exchange {
  readonly client: string
  readonly isOwn?: boolean
  readonly code: number
  readonly bytes: Buffer
  readonly at: number
  readonly end: number
  readonly replyBytes: number
  readonly err: number
  readonly receivedMs: number
}

export class Traffic {
  readonly largeReplies: Map<string, LargeReply> = new Map()
  /** The largest reply since the start, whose size the metric `max_client_response_size` tells. */
  largestReply: (LargeReply & { path: string }) | null = null
  readonly #tree: DataTree
  #current: Window
  #previous: Window | null = null
  #gap = 1
  #untilSample = 1
  #seed = 1

  constructor(tree: DataTree, nowMs: number) {
    this.#tree = tree
    this.#current = windowFrom(nowMs)
  }

  /** Call for every request, with the size of request and reply. If it returns true, call `count`. */
  isSampled(bytes: number): boolean {
    return bytes >= largeBytes || --this.#untilSample === 0
  }

  count(exchange: Exchange): void {
    const { client, code, at, end, replyBytes, err, receivedMs } = exchange
    this.#rotate(receivedMs)
    const weight = this.#untilSample === 0 ? this.#drawGap() : 1
    if (code === opCode.ping) return
    const named = namedIn(exchange)
    const isCreation = creations.has(named?.code ?? code)
    // The names of created, deleted and sequential znodes rarely repeat, so these count for their parent.
    const isRare = isCreation || named?.code === opCode.delete || /\d{10}$/.test(named?.path ?? '')
    const path = named === null ? '' : isRare ? (parentOf(named.path) ?? '/') : named.path
    const isError = err !== errorCode.OK && !isExpected(named?.code ?? code, err)
    const bytes = weight * (end - at + replyBytes)
    this.#current.clients.of(client).add(path, weight, bytes, isError ? weight : 0)
    this.#current.applications
      .of(exchange.isOwn ? ownComponents : client)
      .add(path, weight, bytes, isError ? weight : 0)
    if (named === null) return
    this.#current.paths.of(path).add(client, weight, bytes, isError ? weight : 0)
    if (replyBytes >= largeBytes) this.#noteLargeReply(named.path, listings.has(named.code), exchange)
  }

  /** Returns the windows that cover the last 10 to 20 seconds, and their length. */
  recent(nowMs: number): { windows: readonly Window[]; seconds: number } {
    this.#rotate(nowMs)
    const windows = this.#previous === null ? [this.#current] : [this.#previous, this.#current]
    return { windows, seconds: Math.max(1, (nowMs - windows[0]!.startMs) / 1000) }
  }

  #rotate(nowMs: number): void {
    const ageMs = nowMs - this.#current.startMs
    if (ageMs < windowMs) return
    const startMs = nowMs - (ageMs % windowMs)
    this.#previous = ageMs < 2 * windowMs ? this.#current : windowFrom(startMs - windowMs)
    this.#current = windowFrom(startMs)
  }

  /** Chooses the next sample, and returns the weight of this one. */
  #drawGap(): number {
    const weight = this.#gap
    this.#current.requests += weight
    const meanGap = Math.min(maxMeanGap, Math.ceil(this.#current.requests / requestsPerStep))
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) | 0
    this.#gap = 1 + ((this.#seed >>> 16) % (2 * meanGap - 1))
    this.#untilSample = this.#gap
    return weight
  }

  #noteLargeReply(path: string, isListing: boolean, { client, replyBytes, receivedMs }: Exchange): void {
    const size = sizeOf(this.#tree, path, isListing)
    // A multiRead may be large because of its other znodes.
    if (size === 0 || (!isListing && 2 * size < replyBytes)) return
    const reply = { client, isListing, bytes: replyBytes, size, atMs: receivedMs }
    this.largeReplies.set(path, reply)
    if (replyBytes >= (this.largestReply?.bytes ?? 0)) this.largestReply = { ...reply, path }
    if (this.largeReplies.size <= maxLargeReplies) return
    const [smallest] = [...this.largeReplies].reduce((a, b) => (a[1].bytes <= b[1].bytes ? a : b))
    this.largeReplies.delete(smallest)
  }
}

/** Whether an error merely answers a question: is this znode there, or does it still have to be created? */
function isExpected(code: number, err: number): boolean {
  if (err === errorCode.NODEEXISTS) return creations.has(code)
  return err === errorCode.NONODE && (code === opCode.exists || code === opCode.getData || listings.has(code))
}

export function sizeOf(tree: DataTree, path: string, isListing: boolean): number {
  const node = tree.nodes.get(path)
  return Math.max(0, (isListing ? node?.childCount : node?.dataLength) ?? 0)
}

function windowFrom(startMs: number): Window {
  return {
    startMs,
    clients: new TopCounts(),
    applications: new TopCounts(),
    paths: new TopCounts(),
    requests: 0,
  }
}

/** Returns the operation and the path of a request, or of the first part of a multi. */
export function namedIn({
  code: outer,
  bytes,
  at,
  end,
}: Pick<Exchange, 'code' | 'bytes' | 'at' | 'end'>): { code: number; path: string } | null {
  const isMulti = outer === opCode.multi || outer === opCode.multiRead
  const pathAt = at + (isMulti ? multiHeaderBytes : 0) + 4
  if (pathAt > end) return null
  const code = isMulti ? bytes.readInt32BE(at) : outer
  const length = bytes.readInt32BE(pathAt - 4)
  if (!withPath.has(code) || length < 1 || length > end - pathAt) return null
  const path = bytes.toString('utf8', pathAt, pathAt + Math.min(length, maxPathBytes))
  return path.startsWith('/') ? { code, path } : null
}
