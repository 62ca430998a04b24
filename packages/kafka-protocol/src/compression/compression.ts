// Imported as a namespace: on an old Node, a missing export would hide the message that it is too old.
import * as zlib from 'node:zlib'
import { MalformedBytesError } from '@vivarium/bytes'
import { lz4, snappy } from './codecs.ts'
import { reusedContext, type Transform } from './reused-context.ts'
import { unzstd } from './zstd.ts'

/**
 * Compresses the records of a batch. `type` is an index into `compressionTypes`. `level` applies only to gzip
 * and zstd.
 */
export function compress(type: number, records: Buffer, level?: number): Buffer {
  switch (type) {
    case 0:
      return records
    case 1:
      return zlib.gzipSync(records, level === undefined ? {} : { level })
    case 2:
      return snappy().compressSync(records)
    case 3:
      return lz4().compressFrameSync(records)
    case 4:
      if (level === undefined) return zstdOfSmallBatch(records) ?? zstdOfLargeBatch(records)
      return zlib.zstdCompressSync(records, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } })
    default:
      throw new RangeError(`compression type ${type} does not exist`)
  }
}

/** A larger batch amortizes its own context, and would leave the shared one large. */
const maxSmallBytes = 128 * 1024
/** More than the headers with which zstd stores a small batch that does not compress. */
const zstdOverheadBytes = 128

let encodeZstd: Transform | null = null

function zstdOfSmallBatch(records: Buffer): Buffer | null {
  // Node may write no frame at all for an empty buffer.
  if (records.length === 0 || records.length > maxSmallBytes) return null
  // A zstd context is ready for the next frame when one has ended.
  encodeZstd ??= reusedContext(() => zlib.createZstdCompress(), zlib.constants.ZSTD_e_end, {
    needsReset: false,
  })
  return encodeZstd(records, Buffer.allocUnsafe(records.length + zstdOverheadBytes))
}

/**
 * The default level looks for matches of five bytes, but for matches of four in inputs between 128 and 256 KB. That
 * takes up to half as long again, and makes text no smaller.
 */
function zstdOfLargeBatch(records: Buffer): Buffer {
  return zlib.zstdCompressSync(records, { params: { [zlib.constants.ZSTD_c_minMatch]: 5 } })
}

/**
 * Decompresses the records of a batch. Throws if the result would exceed `maxBytes`. The limit is checked
 * before the memory is allocated, because a few hostile bytes can claim to expand to gigabytes.
 */
export function decompress(type: number, stored: Buffer, maxBytes: number): Buffer {
  try {
    switch (type) {
      case 0:
        return stored
      case 1:
        return zlib.gunzipSync(stored, { maxOutputLength: maxBytes })
      case 2:
        return unsnappy(stored, maxBytes)
      case 3:
        checkLz4(stored, maxBytes)
        return lz4().decompressFrameSync(stored)
      case 4:
        return unzstd(stored, maxBytes)
      default:
        throw new MalformedBytesError(`compression type ${type} does not exist`)
    }
  } catch (error) {
    if (error instanceof MalformedBytesError) throw error
    throw new MalformedBytesError(
      `cannot decompress records of compression type ${type}: ${(error as Error).message}`,
      { cause: error },
    )
  }
}

const xerialMagic = Buffer.from('82534e4150505900', 'hex')

/** Java clients send snappy as a stream of blocks with a header. Others send a single block. */
function unsnappy(stored: Buffer, maxBytes: number): Buffer {
  if (!stored.subarray(0, 8).equals(xerialMagic)) return unsnappyBlock(stored, maxBytes)
  const blocks: Buffer[] = []
  let left = maxBytes
  for (let at = 16; at < stored.length; ) {
    const length = at + 4 <= stored.length ? stored.readInt32BE(at) : -1
    at += 4
    if (length < 0 || length > stored.length - at)
      throw new MalformedBytesError(`invalid snappy block of ${length} bytes`)
    const block = unsnappyBlock(stored.subarray(at, at + length), left)
    left -= block.length
    blocks.push(block)
    at += length
  }
  return Buffer.concat(blocks)
}

/** Decompresses a block, which begins with its uncompressed size. */
function unsnappyBlock(block: Buffer, maxBytes: number): Buffer {
  let size = 0
  for (let i = 0; ; i++) {
    const byte = block[i]
    if (byte === undefined || i > 4) throw new MalformedBytesError('a snappy block lacks its size')
    size += (byte & 0x7f) * 2 ** (7 * i)
    if (byte < 0x80) break
  }
  if (size > maxBytes)
    throw new MalformedBytesError(`a snappy block of ${size} bytes exceeds the limit of ${maxBytes}`)
  return snappy().uncompressSync(block) as Buffer
}

const lz4BlockSizes = [0, 0, 0, 0, 64 * 1024, 256 * 1024, 1024 * 1024, 4 * 1024 * 1024]

/** Adds up the largest possible size of all blocks in an LZ4 frame, and throws if it exceeds `maxBytes`. */
function checkLz4(stored: Buffer, maxBytes: number): void {
  if (stored.length < 7 || stored.readUInt32LE(0) !== 0x184d2204)
    throw new MalformedBytesError('not an LZ4 frame')
  const flags = stored[4]!
  const blockBytes = lz4BlockSizes[(stored[5]! >> 4) & 7]!
  if (blockBytes === 0) throw new MalformedBytesError('an LZ4 frame has an unknown block size')
  let at = 7 + ((flags & 8) !== 0 ? 8 : 0) + ((flags & 1) !== 0 ? 4 : 0)
  let most = 0
  for (;;) {
    if (at + 4 > stored.length) throw new MalformedBytesError('an LZ4 frame is incomplete')
    const header = stored.readUInt32LE(at)
    if (header === 0) return
    most += blockBytes
    if (most > maxBytes)
      throw new MalformedBytesError(`an LZ4 frame of ${most} bytes exceeds the limit of ${maxBytes}`)
    at += 4 + (header & 0x7fffffff) + ((flags & 16) !== 0 ? 4 : 0)
  }
}
