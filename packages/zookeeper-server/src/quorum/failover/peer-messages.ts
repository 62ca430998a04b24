import { ByteReader, ByteWriter, MalformedBytesError } from '@vivarium/bytes'
import { type PeerState, peerState, type Sid } from '@vivarium/zab'

// The messages that servers exchange for fast failover. They are sent over separate connections to the
// election port, which start with a protocol version that Apache's servers do not know. An Apache server
// never receives these messages, because they are sent only to members whose votes announce fast failover
// (see `election-messages.ts`).

/**
 * The purpose of a fast failover connection. A 'call-back' connection is opened by the leader to a learner
 * that cannot connect to the leader itself.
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
 * Parses the fast failover greeting at the start of `bytes`. Returns null if more bytes are needed, and
 * undefined if the bytes belong to a different protocol.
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
   * Whether the sender has received a heartbeat from the receiver in the last interval. False can indicate a
   * one-way network partition.
   */
  readonly hearsReceiver: boolean
  /** The servers that the sender suspects. */
  readonly suspects: readonly Sid[]
  /** The extra time that a new leader must add to the timeouts of existing sessions after a fast failover. */
  readonly sessionGraceMs: number
}

/** The size limit for a heartbeat, which is large enough to list thousands of suspected servers. */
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

/**
 * Decodes a heartbeat, or throws a MalformedBytesError. Unknown flags and trailing bytes are ignored, so that
 * later versions can add fields.
 */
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
