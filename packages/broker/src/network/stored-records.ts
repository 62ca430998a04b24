/**
 * Sends a Fetch response whose records are still in segment files, without copying the records through this
 * process.
 *
 * An encoded response is a list of pieces. Some pieces hold the encoded fields. The other pieces are
 * placeholders: memory that is reserved for a slice of a segment, but has not been filled.
 *
 *     pieces    [fields] [placeholder] [fields] [placeholder] [fields]
 *     socket     write    sendfile      write    sendfile      write
 *
 * `sendfile` stops when the socket's buffer is full, and Node has no event for "this socket is writable
 * again". We therefore write a few kilobytes of the slice in the ordinary way, and continue with `sendfile`
 * when that write has completed. If the client reads too slowly, or the connection cannot use `sendfile`
 * (TLS), the rest of the slice is read into its placeholder and written from there.
 *
 * Invariants:
 * - Every byte is written once, and in order. A failure in the middle closes the connection, because the
 *   client could not find the start of the next response.
 * - We wait at most `maxDrainMs` per response for a slow client, so that the client cannot keep segment files
 *   open.
 * - The memory of the response is released only when the connection no longer refers to it. Otherwise the
 *   next response could overwrite bytes that are still queued for this client.
 */
import type { LogSlice } from '@vivarium/log-storage'
import type { Clock, Connection } from '@vivarium/platform'
import { CloseConnection } from '../requests/late-requests.ts'
import type { ResponseParts } from '../requests/response-memory.ts'

const nothing = Buffer.alloc(0)

/**
 * When a socket's buffer is full, this many bytes are sent with an ordinary write instead of `sendfile`. The
 * completion of that write signals that the buffer has room again.
 */
const probeBytes = 4 * 1024
/**
 * The longest time to wait for a slow client to read a response from the segment files. After this time, the
 * rest of the response is read into memory, so that the client cannot keep the files open.
 */
const maxDrainMs = 100

/**
 * Sends a response whose records are still in segment files, and releases `parts` afterwards. Resolves when
 * all bytes have been handed to the connection. On a failure the connection is closed, because part of the
 * response may have been sent.
 */
export async function sendWithStored(
  connection: Connection,
  pieces: readonly Buffer[],
  parts: ResponseParts,
  clock: Clock,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + maxDrainMs
  let last: Buffer = nothing
  /** Whether the kernel has accepted everything that was written. */
  let isAllInKernel = true
  try {
    for (const piece of pieces) {
      const slice = parts.stored.get(piece)
      if (slice !== undefined) {
        const totalBytes = last.length + slice.length
        let sentBytes = (await connection.sendFileInBackground?.(last, slice)) ?? 0
        if (sentBytes > last.length && sentBytes < totalBytes)
          sentBytes =
            last.length + (await sendRest(connection, slice, sentBytes - last.length, { clock, deadlineMs }))
        isAllInKernel = sentBytes === totalBytes
        last = isAllInKernel ? nothing : await readRest(connection, last, piece, slice, sentBytes)
        parts.stored.delete(piece)
        slice.release()
      } else {
        if (last.length > 0) {
          connection.write(last)
          isAllInKernel = false
        }
        last = piece
      }
    }
  } catch (error) {
    connection.destroy()
    parts.release()
    throw error
  }
  if (!isAllInKernel) {
    connection.write(last, () => parts.release())
    return
  }
  if (last.length > 0) connection.writeNow(last)
  parts.release()
}

/**
 * Keeps sending a log slice after the socket buffer has filled, as long as the buffer drains before the
 * deadline. Resolves to the total number of the slice's bytes that were handed to the connection.
 */
async function sendRest(
  connection: Connection,
  { file, position, length }: LogSlice,
  sentBytes: number,
  { clock, deadlineMs }: { clock: Clock; deadlineMs: number },
): Promise<number> {
  let done = sentBytes
  while (length - done > 2 * probeBytes && clock.monotonicMs() < deadlineMs) {
    const probe = Buffer.allocUnsafe(probeBytes)
    if ((await file.read(probe, position + done)) < probeBytes) break
    done += probeBytes
    const { promise: drained, resolve } = Promise.withResolvers<void>()
    const timer = clock.after(deadlineMs - clock.monotonicMs(), resolve)
    connection.write(probe, resolve)
    await drained
    timer.cancel()
    const rest = { file, position: position + done, length: length - done }
    const count = await connection.sendFileInBackground!(nothing, rest)
    if (count === 0) break
    done += count
  }
  return done
}

/**
 * Reads the unsent part of `slice` into `memory`, and returns that part. `head` holds the bytes that precede
 * the slice in the response. If part of `head` is unsent too, writes that part to the connection.
 */
async function readRest(
  connection: Connection,
  head: Buffer,
  memory: Buffer,
  slice: LogSlice,
  sentBytes: number,
): Promise<Buffer> {
  const from = Math.max(0, sentBytes - head.length)
  const rest = memory.subarray(from)
  if ((await slice.file.read(rest, slice.position + from)) < rest.length)
    throw new CloseConnection('the log was truncated while its records were sent')
  if (sentBytes < head.length) connection.write(head.subarray(sentBytes))
  return rest
}
