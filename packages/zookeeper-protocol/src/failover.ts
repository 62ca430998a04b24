import { type Infer, int, long, record } from './jute.ts'

// The messages with which Vivarium's client learns that the ensemble has declared the client's server failed,
// so that the client can reconnect early. Apache's servers and clients are not affected by these messages.
//
// 1. The client sends its pings with `failoverXid`. Every server, including Apache's, answers them like
//    ordinary pings. A member of an ensemble with fast failover adds its id, failure timeout and ping
//    interval (`failoverTerms`) to the reply.
// 2. If that member stops responding, the client opens connections to other servers. In place of a connect
//    request, the client sends a frame that asks whether the member has failed. The other servers reply only
//    once their leader considers the member failed.

/** The xid of a ping that asks for the server's `failoverTerms`. */
export const failoverXid = -86

export const failoverTerms = record('FailoverTerms', {
  serverId: long,
  /** How long a server may miss heartbeats before the other servers suspect that it has failed. */
  timeoutMs: int,
  /**
   * The interval at which an idle client should ping. A server with many clients asks for a longer interval.
   */
  pingIntervalMs: int,
})
export type FailoverTerms = Infer<typeof failoverTerms>

/**
 * Marks a connection's first frame as a question whether another server has failed. The marker is at the
 * position where a connect request has its protocol version.
 */
const questionMark = -66003
const questionBytes = 12

/** Returns a frame that asks whether the ensemble has declared the server `serverId` failed. */
export function encodeFailoverQuestion(serverId: bigint): Buffer {
  const frame = Buffer.alloc(4 + questionBytes)
  frame.writeInt32BE(questionBytes, 0)
  frame.writeInt32BE(questionMark, 4)
  frame.writeBigInt64BE(serverId, 8)
  return frame
}

/**
 * If a connection's first frame asks whether a server has failed, returns the id of that server. Returns null
 * for any other frame.
 */
export function readFailoverQuestion(frame: Buffer): bigint | null {
  const isQuestion = frame.length === questionBytes && frame.readInt32BE(0) === questionMark
  return isQuestion ? frame.readBigInt64BE(4) : null
}

/**
 * The reply which confirms that the server in question has been declared failed. The connection is closed
 * after this reply.
 */
export const failoverAnswer = 'replaced'
