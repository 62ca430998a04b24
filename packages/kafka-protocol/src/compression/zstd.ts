// Reads zstd (RFC 8878) in the same way on every version of Node.
import * as zlib from 'node:zlib'
import { MalformedBytesError } from '@vivarium/bytes'

const frameMagic = 0xfd2fb528
/** The lowest four bits of a skippable frame's magic number may have any value. */
const skippableMagic = 0x184d2a50

/** Each frame needs its own decoder, so a batch of countless empty frames would block the thread. */
const maxSeparateZstdFrames = 10_000

/** Some versions of Node silently stop after the first frame, so this function continues where Node stops. */
export function unzstd(stored: Buffer, maxBytes: number): Buffer {
  const parts: Buffer[] = []
  const end = endOfFrames(stored)
  let leftBytes = maxBytes
  for (let at = 0; at < end; ) {
    if (parts.length === maxSeparateZstdFrames)
      throw new MalformedBytesError(
        `more than ${maxSeparateZstdFrames} zstd frames need a newer version of Node`,
      )
    // With `info`, Node also returns the decoder, which knows how much of the input it has read.
    const options = { maxOutputLength: Math.max(1, leftBytes), info: true }
    const { buffer, engine } = zlib.zstdDecompressSync(stored.subarray(at, end), options) as unknown as {
      buffer: Buffer
      engine: { bytesWritten: number }
    }
    if (engine.bytesWritten === 0) throw new MalformedBytesError(`there is no zstd frame at byte ${at}`)
    leftBytes -= buffer.length
    if (leftBytes < 0) throw new MalformedBytesError(`zstd frames exceed the limit of ${maxBytes} bytes`)
    at += engine.bytesWritten
    // A small result is a view of a much larger buffer, which a copy releases.
    parts.push(at < end ? Buffer.from(buffer) : buffer)
  }
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}

/** Returns the end of the last frame. Throws if a frame is incomplete, which some versions of Node accept. */
function endOfFrames(bytes: Buffer): number {
  let at = 0
  while (at + 4 <= bytes.length) {
    const magic = bytes.readUInt32LE(at)
    if (magic === frameMagic) at = zstdFrameEnd(bytes, at)
    else if ((magic & ~0xf) === skippableMagic) at += 8 + bytes.readUInt32LE(at + 4)
    else break
    if (at < 0 || at > bytes.length) throw new MalformedBytesError('a zstd frame is incomplete')
  }
  if (at === 0) throw new MalformedBytesError('not a zstd frame')
  return at
}

/** Returns the end of the frame at `start`, judging by its block headers; −1 if a header is missing. */
export function zstdFrameEnd(bytes: Buffer, start: number): number {
  if (bytes.length - start < 6 || bytes.readUInt32LE(start) !== frameMagic) return -1
  const flags = bytes[start + 4]!
  const isSingleSegment = (flags & 0x20) !== 0
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6]!
  const dictionaryIdBytes = [0, 1, 2, 4][flags & 3]!
  const checksumBytes = flags & 4
  let at = start + 5 + (isSingleSegment ? 0 : 1) + dictionaryIdBytes + contentSizeBytes
  while (at + 3 <= bytes.length) {
    const header = bytes.readUIntLE(at, 3)
    const isRun = ((header >> 1) & 3) === 1
    at += 3 + (isRun ? 1 : header >> 3)
    if ((header & 1) !== 0) return at + checksumBytes
  }
  return -1
}
