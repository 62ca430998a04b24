import { type BatchCursor, batchHeaderBytes } from '@vivarium/kafka-protocol'
import type { Disk, DiskFile } from '@vivarium/platform'
import { readIfPresent } from '../checkpoint-file.ts'
import { scanBatches } from '../segments/batch-scan.ts'
import type { SegmentFiles } from '../segments/segment-files.ts'

// Functions for reading a possibly damaged segment. They do not rely on its indexes, and tolerate corrupt
// bytes.

const searchBytes = 512 * 1024
const blockBytes = 4096
const magicAt = 16

/**
 * Visits every batch that has a valid checksum. After damaged bytes, the scan resumes at the next batch
 * header.
 */
export async function scanValid(
  files: SegmentFiles,
  sizeBytes: number,
  visit: (batch: BatchCursor, position: number) => void,
  afterChunk: (sizeBytes: number) => Promise<void> = async () => {},
): Promise<void> {
  const read = (into: Uint8Array, position: number) =>
    files.raw.file.use(file => readLeniently(file, into, position))
  const check = (batch: BatchCursor, position: number) => {
    batch.validate()
    visit(batch, position)
    return true
  }
  for (let position = 0; position < sizeBytes; ) {
    const end = await scanBatches({ read }, position, sizeBytes, check, { afterChunk })
    position = await nextHeader(files, end + 1, sizeBytes)
  }
}

async function nextHeader(files: SegmentFiles, from: number, end: number): Promise<number> {
  for (let position = from; position < end; position += searchBytes - batchHeaderBytes) {
    const bytes = await readAt(files, position, Math.min(end, position + searchBytes))
    for (let at = bytes.indexOf(2, magicAt); at !== -1; at = bytes.indexOf(2, at + 1)) {
      const relativeOffset = Number(bytes.readBigInt64BE(at - magicAt)) - files.info.baseOffset
      if (relativeOffset >= 0 && relativeOffset < 2 ** 31) return position + at - magicAt
    }
  }
  return end
}

export async function readAt(files: SegmentFiles, position: number, end: number): Promise<Buffer> {
  const bytes = Buffer.alloc(end - position)
  await files.raw.file.use(file => readLeniently(file, bytes, position))
  return bytes
}

/** The offset after the last entry of the time index. */
export async function indexedEnd(disk: Disk, files: SegmentFiles): Promise<number> {
  const bytes = await readIfPresent(disk, files.path('timeindex'))
  return bytes?.length && bytes.length % 12 === 0
    ? files.info.baseOffset + bytes.readInt32BE(bytes.length - 4) + 1
    : 0
}

/** Reads from a file, and substitutes zeros for any disk blocks that fail with an I/O error. */
async function readLeniently(file: DiskFile, into: Uint8Array, position: number): Promise<number> {
  try {
    return await file.read(into, position)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error
    into.fill(0)
    for (let at = 0; into.length > blockBytes && at < into.length; at += blockBytes)
      await readLeniently(file, into.subarray(at, at + blockBytes), position + at)
    return into.length
  }
}
