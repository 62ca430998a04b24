/**
 * Everything that a decision of the controller can ask its host to do.
 *
 * Decisions are generators. A decision yields an effect, the host executes the effect, and the decision
 * continues with the result:
 *
 *     const [state] = yield* read([path])          // the host reads the znode
 *     const [result] = yield* write([{ op: 'set', path, data, version: state.version }])
 *
 * Decisions use no clock, socket or file, so that tests and simulators can run them too. If another
 * controller has been elected, the host abandons the decision and resigns.
 */
import type { LeaderAndIsrRequest, StopReplicaRequest, UpdateMetadataRequest } from '@vivarium/kafka-protocol'

export type Effect =
  /**
   * Reads znodes. Result: `(Znode | null)[]`, with null for each znode that does not exist. If `watch` is
   * true, a later change of one of the znodes causes a controller event.
   */
  | { kind: 'read'; paths: readonly string[]; watch: boolean }
  /** Lists children. Result: `string[] | null`. */
  | { kind: 'children'; path: string; watch: boolean }
  /**
   * Performs the writes in the given order, in ZooKeeper transactions that also check the controller epoch.
   * Each write succeeds or fails independently of the other writes. Result: `WriteResult[]`.
   */
  | { kind: 'write'; writes: readonly Write[] }
  /** Adds requests to the queues of their brokers. No result. */
  | { kind: 'send'; requests: readonly ControlRequest[] }
  /** Lets the broker serve its clients and peers. No other event of the controller runs meanwhile. No result. */
  | { kind: 'pause' }
  /** Queues another decision after a delay, unless this controller has resigned by then. No result. */
  | { kind: 'schedule'; name: string; delayMs: number; decide: () => Deciding<void> }

export interface Znode {
  data: Buffer | null
  version: number
  /** zxid of the transaction that created it. */
  czxid: bigint
  /** zxid of the transaction that last modified it. */
  mzxid: bigint
}

/** A change of one znode, or several changes that happen together or not at all. */
export type Write = SingleWrite | { op: 'all'; path: string; writes: readonly SingleWrite[] }
export type SingleWrite =
  | { op: 'create'; path: string; data: string | null }
  | { op: 'set'; path: string; data: string; version: number }
  | { op: 'delete'; path: string; version: number }

/** ZooKeeper's error code, and the znode's new version. */
export interface WriteResult {
  code: number
  version: number
}

/** A request to a broker. The host adds the controller's id and the epochs. */
export type ControlRequest =
  | {
      api: 'LeaderAndIsr'
      broker: number
      body: Pick<LeaderAndIsrRequest, 'type' | 'topicStates' | 'liveLeaders'>
    }
  | {
      api: 'UpdateMetadata'
      broker: number
      body: Pick<UpdateMetadataRequest, 'type' | 'topicStates' | 'liveBrokers'>
    }
  | {
      api: 'StopReplica'
      broker: number
      body: Pick<StopReplicaRequest, 'topicStates'>
    }

export type Roles = Extract<ControlRequest, { api: 'LeaderAndIsr' }>['body']

// biome-ignore lint/suspicious/noExplicitAny: the answer's type depends on the effect; the functions below restore it.
export type Deciding<T> = Generator<Effect, T, any>

export function* read(paths: readonly string[], watch = false): Deciding<(Znode | null)[]> {
  if (paths.length === 0) return []
  return (yield { kind: 'read', paths, watch }) as (Znode | null)[]
}

export function* children(path: string, watch = false): Deciding<string[]> {
  return ((yield { kind: 'children', path, watch }) as string[] | null) ?? []
}

export function* write(writes: readonly Write[]): Deciding<WriteResult[]> {
  if (writes.length === 0) return []
  return (yield { kind: 'write', writes }) as WriteResult[]
}

export function* send(requests: readonly ControlRequest[]): Deciding<void> {
  if (requests.length > 0) yield { kind: 'send', requests }
}

/** The number of partitions or replicas that a decision may work on without a pause. */
const sliceLength = 5_000

/** Makes a decision for each slice of a list, with pauses in between. A short list causes no pause. */
export function* inSlices<T>(items: readonly T[], decide: (slice: T[]) => Deciding<void>): Deciding<void> {
  for (let at = 0; at < items.length; at += sliceLength) {
    if (items.length > sliceLength) yield { kind: 'pause' }
    yield* decide(items.slice(at, at + sliceLength))
  }
}

/** Visits all items, and pauses after each slice. `sizeOf` says how many partitions an item counts as. */
export function* visitAll<T>(
  items: Iterable<T>,
  visit: (item: T) => void,
  sizeOf: (item: T) => number = () => 1,
): Deciding<void> {
  let size = 0
  for (const item of items) {
    visit(item)
    size += sizeOf(item)
    if (size < sliceLength) continue
    size = 0
    yield { kind: 'pause' }
  }
}

/** Filters a list of any length, and pauses after each slice. */
export function* select<T>(items: Iterable<T>, isWanted: (item: T) => boolean): Deciding<T[]> {
  const wanted: T[] = []
  yield* visitAll(items, item => isWanted(item) && wanted.push(item))
  return wanted
}

/** ZooKeeper's error codes that decisions distinguish. */
export const znodeCode = { OK: 0, NONODE: -101, BADVERSION: -103, NODEEXISTS: -110 } as const
