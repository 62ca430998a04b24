import { type ByteWriter, MalformedBytesError, type Span } from '@vivarium/bytes'
import { errorCode, extensionOpCode, opCode, replyHeader, syncRequest } from '@vivarium/zookeeper-protocol'

/**
 * Whether a request must wait until this server has applied everything that was committed when the request
 * arrived. That applies to `sync`, and to the linearizable read, which is a sync followed by a read. The
 * `sync` method of each role in `roles/` decides when the wait is over.
 */
export function isSync(code: number): boolean {
  return code === opCode.sync || code === extensionOpCode.linearizableRead
}

/** Writes the reply to `sync`, whose request is `body`. */
export function writeSyncReply(out: ByteWriter, xid: number, zxid: bigint, body: Span): void {
  try {
    const { path } = syncRequest.read(body.reader())
    replyHeader.write(out, { xid, zxid, err: errorCode.OK })
    syncRequest.write(out, { path })
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error
    replyHeader.write(out, { xid, zxid, err: errorCode.MARSHALLINGERROR })
  }
}

/** Returns the opcode of the read in a linearizable read, and the position of its request. */
export function readAfterSync({ bytes, start, length }: Span): { code: number; at: number } {
  return length < 4 ? { code: 0, at: start + length } : { code: bytes.readInt32BE(start), at: start + 4 }
}
