import type { LogSlice } from '@vivarium/log-storage'
import type { Clock, Connection } from '@vivarium/platform'
import { CloseConnection } from '../requests/late-requests.ts'
import type { ResponseParts } from '../requests/response-memory.ts'

const nothing = Buffer.alloc(0)

/** When a socket is full, this many bytes go through memory. Their write completes when the socket has room again. */
const probeBytes = 4 * 1024
/** A client that is slow to read must not keep files open, so after this time the rest of its response waits in memory. */
const maxDrainMs = 100

/**
 * Sends a response with records that are still in files, and releases its parts when it is sent. Resolves when the connection has all
 * bytes. If it rejects, part of the response may have been sent, so the connection is closed.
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
  let isTaken = true
  try {
    for (const piece of pieces) {
      const slice = parts.stored.get(piece)
      if (slice !== undefined) {
        const totalBytes = last.length + slice.length
        let sentBytes = (await connection.sendFileInBackground?.(last, slice)) ?? 0
        if (sentBytes > last.length && sentBytes < totalBytes)
          sentBytes =
            last.length + (await sendRest(connection, slice, sentBytes - last.length, { clock, deadlineMs }))
        isTaken = sentBytes === totalBytes
        last = isTaken ? nothing : await readRest(connection, last, piece, slice, sentBytes)
        parts.stored.delete(piece)
        slice.release()
      } else {
        if (last.length > 0) connection.write(last)
        isTaken &&= last.length === 0
        last = piece
      }
    }
  } catch (error) {
    connection.destroy()
    parts.release()
    throw error
  }
  if (!isTaken) return void connection.write(last, () => parts.release())
  if (last.length > 0) connection.writeNow(last)
  parts.release()
}

/** Continues with a slice whenever a full socket drains in time. Resolves to the number of its bytes that the connection has. */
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
 * Reads the records that the kernel has not accepted into `memory`, and returns them. Writes the part of the head that it has not
 * accepted.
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
