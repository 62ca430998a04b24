import { ByteReader, ByteWriter, MalformedBytesError } from '@vivarium/bytes'
import { type PeerState, peerState, type Sid } from '@vivarium/zab'

// The messages of fast failover. They travel on connections to the election port, which begin with a protocol
// version that Apache's servers do not know. A server opens such a connection only to a member whose votes
// carry our mark (`election-messages.ts`), so an Apache server never sees these messages.

/**
 * The purpose of a connection: to exchange heartbeats, or to let a learner follow the leader that opened it.
 */
export type Purpose = 'heartbeats' | 'call-back'

const protocols: Record<Purpose, bigint> = { heartbeats: -66001n, 'call-back': -66002n }
export const greetingBytes = 16

export interface Greeting {
  readonly purpose: Purpose
  readonly sid: Sid
}

export function encodeGreeting({ purpose, sid }: Greeting): Buffer {
  const writer = new ByteWriter(greetingBytes)
  writer.int64(protocols[purpose])
  writer.int64(sid)
  return writer.written()
}

/**
 * Reads the greeting at the start of `bytes`; null while it is incomplete, undefined if it is something else.
 */
export function readGreeting(bytes: Buffer): Greeting | null | undefined {
  if (bytes.length < 8) return null
  const protocol = bytes.readBigInt64BE(0)
  const purpose = (Object.keys(protocols) as Purpose[]).find(name => protocols[name] === protocol)
  if (purpose === undefined) return undefined
  return bytes.length < greetingBytes ? null : { purpose, sid: bytes.readBigInt64BE(8) }
}

/** A server's current role in the ensemble, and its leader. */
export interface Standing {
  readonly state: PeerState
  /** The leader that the server has elected. The value has no meaning while the server is LOOKING. */
  readonly leader: Sid
  /** Whether the server cannot connect to its leader, and asks the leader to open the connection instead. */
  readonly wantsCallBack: boolean
}

export interface Heartbeat extends Standing {
  /** A random number that identifies the sender's process. */
  readonly incarnation: number
  /** The time between two heartbeats of the sender. */
  readonly intervalMs: number
  /**
   * Whether the sender has heard the receiver in the last interval. If not, the network may work in one
   * direction only.
   */
  readonly hearsReceiver: boolean
  /** The servers that the sender suspects. */
  readonly suspects: readonly Sid[]
  /** The time for which a new leader must extend the sessions that it inherits. */
  readonly sessionGraceMs: number
}

/** Room for the ids of thousands of servers. */
export const maxHeartbeatBytes = 64 * 1024
const fixedBytes = 28
const flag = { wantsCallBack: 1, hearsReceiver: 2 }
const maxInt32 = 0x7fff_ffff

/** Returns a framed heartbeat. */
export function encodeHeartbeat(heartbeat: Heartbeat): Buffer {
  const length = fixedBytes + 8 * heartbeat.suspects.length
  const writer = new ByteWriter(4 + length)
  writer.int32(length)
  writer.int16(heartbeat.state)
  writer.int16(
    (heartbeat.wantsCallBack ? flag.wantsCallBack : 0) | (heartbeat.hearsReceiver ? flag.hearsReceiver : 0),
  )
  writer.int64(heartbeat.leader)
  writer.int32(heartbeat.incarnation)
  writer.int32(Math.min(maxInt32, Math.ceil(heartbeat.intervalMs)))
  writer.int32(Math.min(maxInt32, Math.ceil(heartbeat.sessionGraceMs)))
  writer.int32(heartbeat.suspects.length)
  for (const sid of heartbeat.suspects) writer.int64(sid)
  return writer.written()
}

/** Ignores unknown flags and further bytes, which later versions may add. Throws a MalformedBytesError. */
export function decodeHeartbeat(frame: Buffer): Heartbeat {
  if (frame.length < fixedBytes) throw new MalformedBytesError(`a heartbeat of ${frame.length} bytes`)
  const reader = new ByteReader(frame)
  const state = reader.int16() as PeerState
  if (!Object.values(peerState).includes(state))
    throw new MalformedBytesError(`a heartbeat of state ${state}`)
  const flags = reader.int16()
  const leader = reader.int64()
  const incarnation = reader.int32()
  const intervalMs = reader.int32()
  if (intervalMs <= 0) throw new MalformedBytesError(`a heartbeat with an interval of ${intervalMs} ms`)
  const sessionGraceMs = reader.int32()
  const count = reader.int32()
  if (count < 0 || count > (frame.length - fixedBytes) / 8)
    throw new MalformedBytesError(`a heartbeat of ${frame.length} bytes with ${count} suspects`)
  return {
    state,
    leader,
    wantsCallBack: (flags & flag.wantsCallBack) !== 0,
    hearsReceiver: (flags & flag.hearsReceiver) !== 0,
    incarnation,
    intervalMs,
    sessionGraceMs,
    suspects: Array.from({ length: count }, () => reader.int64()),
  }
}
