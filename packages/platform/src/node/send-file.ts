import { mayReadInEventLoop, noteRead } from './disk-speed.ts'
import { isInPageCache } from './page-cache.ts'
import { systemCalls } from './system-calls.ts'

/** Flags of send(2): do not wait, raise no signal; and more bytes follow, so that they leave in one packet. */
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
const MSG_MORE = 0x8000

/** Each chunk of this size is sent only if it is in the page cache. */
const pieceBytes = 1024 * 1024

/** Where the next `sendfile` begins. */
const offset = new BigInt64Array(1)

/**
 * Sends `head` and then a part of a file, as much as the socket accepts without blocking. The file's bytes never enter this process.
 * Returns the number of bytes sent, which is 0 where the system lacks the call. Stops before bytes that must be read from a disk.
 */
export function sendFile(
  socket: number,
  head: Uint8Array,
  file: { descriptor: number; position: number; length: number },
): number {
  const calls = systemCalls()
  const isQuick = (sent: number) =>
    isInPageCache(file.descriptor, file.position + sent, Math.min(pieceBytes, file.length - sent)) ??
    mayReadInEventLoop(performance.now())
  if (calls === null || !isQuick(0)) return 0
  const sentOfHead =
    head.length === 0 ? 0 : calls.send(socket, head, head.length, MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE)
  if (sentOfHead < head.length) return Math.max(0, sentOfHead)
  offset[0] = BigInt(file.position)
  let sent = 0
  do {
    const beganMs = performance.now()
    const wanted = Math.min(pieceBytes, file.length - sent)
    const count = calls.sendfile(socket, file.descriptor, offset, wanted)
    noteRead(beganMs)
    sent += Math.max(0, count)
    // The socket is full.
    if (count < wanted) break
  } while (sent < file.length && isQuick(sent))
  return head.length + sent
}
