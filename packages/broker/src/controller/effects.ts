/**
 * Everything that a decision of the controller can ask its host to do.
 *
 * Decisions are generators. They yield an effect and continue with its result:
 *
 *     const [state] = yield* read([path])          // the host reads the znode
 *     const [result] = yield* write([{ op: 'set', path, data, version: state.version }])
 *
 * They use no clock, socket or file, so that tests and simulators can run them too. If another controller has
 * been elected, the host abandons the decision and resigns.
 */
import type { LeaderAndIsrRequest, StopReplicaRequest, UpdateMetadataRequest } from '@vivarium/kafka-protocol'

export type Effect =
  /**
   * Reads znodes. Result: `(Znode | null)[]`, with null for those that do not exist. With `watch`, changes
   * become events.
   */
  | { kind: 'read'; paths: readonly string[]; watch: boolean }
  /** Lists children. Result: `string[] | null`. */
  | { kind: 'children'; path: string; watch: boolean }
  /**
   * Writes in this order, in transactions that also check the controller's epoch. Each succeeds or fails by
   * itself. Result: `WriteResult[]`.
   */
  | { kind: 'write'; writes: readonly Write[] }
  /** Adds requests to the queues of their brokers. No result. */
  | { kind: 'send'; requests: readonly ControlRequest[] }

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

/** ZooKeeper's error codes that decisions distinguish. */
export const znodeCode = { OK: 0, NONODE: -101, BADVERSION: -103, NODEEXISTS: -110 } as const
