// The leader's answer to REVALIDATE: the session id, and a byte that tells whether the session is alive. Our
// leader appends one more byte if the session is settled. Apache's learners do not read that far, and Apache's
// leader never sends it.
import { MalformedBytesError } from '@vivarium/bytes'
import type { SessionState } from '../roles/forwarding.ts'

export function encodeRevalidation(sessionId: bigint, state: SessionState): Buffer {
  const data = Buffer.alloc(state === 'settled' ? 10 : 9, 1)
  data.writeBigInt64BE(sessionId, 0)
  if (state === 'ended') data[8] = 0
  return data
}

export function decodeRevalidation(data: Buffer | null): { sessionId: bigint; state: SessionState } {
  if (data === null || data.length < 9) throw new MalformedBytesError('a REVALIDATE without a result')
  const sessionId = data.readBigInt64BE(0)
  if (data[8] === 0) return { sessionId, state: 'ended' }
  return { sessionId, state: data[9] === 1 ? 'settled' : 'alive' }
}
