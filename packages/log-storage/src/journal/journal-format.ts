/**
 * The bytes of a journal file. The header and each frame begin at a sector, so that a torn write cannot
 * damage an earlier one.
 *
 *     header   magic  salt  crc32
 *     frame    tag  crc32  length  sequence  entry…
 *     entry    0  name  base offset  position  length  batches      a copy of a write to a segment
 *              1  name  end offset                                  voids the earlier copies of a log
 *
 * A file is reused without being erased. It gets a new random salt instead, on which the tag and the checksum
 * of each frame depend. So neither an old frame nor a record that imitates a frame can pass as valid.
 */
import { ByteReader, ByteWriter, crc32 } from '@vivarium/bytes'

export const sectorBytes = 512
export const journalNames = ['.journal-0', '.journal-1'] as const

/** "VJL" and the version of the format. */
const magic = 0x564a_4c01
const frameHeaderBytes = 20
const kinds = { copy: 0, void: 1 } as const

/** Batches that were written to a segment of the log `name`, such as `orders-0`. */
export interface Copy {
  kind: 'copy'
  name: string
  baseOffset: number
  position: number
  batches: Buffer
}

/** Cancels all earlier copies for the segments of a log whose base offset is below `endOffset`. */
interface Void {
  kind: 'void'
  name: string
  endOffset: number
}

export interface Frame {
  /** Consecutive across both files. */
  sequence: number
  position: number
  entries: (Copy | Void)[]
}

export function encodeHeader(salt: number): Buffer {
  const header = Buffer.alloc(sectorBytes)
  header.writeUInt32BE(magic, 0)
  header.writeUInt32BE(salt, 4)
  header.writeUInt32BE(crc32(header, 0, 8), 8)
  return header
}

/** Collects the entries of one frame. It can be reused after `clear`. */
export class FrameBuilder {
  readonly #out = new ByteWriter()

  constructor() {
    this.clear()
  }

  get sizeBytes(): number {
    return this.#out.length
  }

  clear(): void {
    this.#out.reset()
    this.#out.reserve(frameHeaderBytes)
  }

  addCopy(name: string, baseOffset: number, position: number, buffers: readonly Buffer[]): void {
    const out = this.#out
    this.#begin(kinds.copy, name, baseOffset)
    out.uint32(position)
    const lengthPosition = out.reserve(4)
    for (const bytes of buffers) out.bytes(bytes)
    out.patchInt32(lengthPosition, out.length - lengthPosition - 4)
  }

  addVoid(name: string, endOffset: number): void {
    this.#begin(kinds.void, name, endOffset)
  }

  #begin(kind: number, name: string, offset: number): void {
    const out = this.#out
    out.uint8(kind)
    out.uint16(Buffer.byteLength(name))
    out.utf8(name)
    out.safeInt64(offset)
  }

  /** Returns the frame in whole sectors. The result is valid until `clear`. */
  finish({ salt, position, sequence }: { salt: number; position: number; sequence: number }): Buffer {
    const { length } = this.#out
    this.#out.reserve(inSectors(length) - length)
    const frame = this.#out.written().fill(0, length)
    frame.writeUInt32BE(tagOf(salt, position), 0)
    frame.writeUInt32BE(length, 8)
    frame.writeBigInt64BE(BigInt(sequence), 12)
    frame.writeUInt32BE(crc32(frame.subarray(8, length), salt), 4)
    return frame
  }
}

/** Returns all valid frames of a file, including those after an invalid one; null if the header is damaged. */
export function decodeFrames(file: Buffer): Frame[] | null {
  // No frame is written before the header is durable.
  if (file.length <= sectorBytes) return []
  const salt = file.readUInt32BE(4)
  if (!file.subarray(0, sectorBytes).equals(encodeHeader(salt))) return null
  const frames: Frame[] = []
  for (let position = sectorBytes; position + frameHeaderBytes <= file.length; ) {
    const bytes = validFrameAt(file, position, salt)
    if (bytes !== null)
      frames.push({ sequence: Number(bytes.readBigInt64BE(12)), position, entries: entriesOf(bytes) })
    position += inSectors(bytes?.length ?? 1)
  }
  return frames
}

function validFrameAt(file: Buffer, position: number, salt: number): Buffer | null {
  if (file.readUInt32BE(position) !== tagOf(salt, position)) return null
  const length = file.readUInt32BE(position + 8)
  if (length < frameHeaderBytes || position + length > file.length) return null
  const frame = file.subarray(position, position + length)
  return crc32(frame.subarray(8), salt) === frame.readUInt32BE(4) ? frame : null
}

function entriesOf(frame: Buffer): (Copy | Void)[] {
  const entries: (Copy | Void)[] = []
  for (const reader = new ByteReader(frame, frameHeaderBytes); reader.remaining > 0; ) {
    const kind = reader.uint8()
    const name = reader.utf8(reader.uint16())
    const offset = reader.safeInt64()
    if (kind === kinds.void) {
      entries.push({ kind: 'void', name, endOffset: offset })
    } else {
      const position = reader.uint32()
      const batches = reader.slice(reader.uint32())
      entries.push({ kind: 'copy', name, baseOffset: offset, position, batches })
    }
  }
  return entries
}

function tagOf(salt: number, position: number): number {
  return (salt ^ position) >>> 0
}

function inSectors(sizeBytes: number): number {
  return Math.ceil(sizeBytes / sectorBytes) * sectorBytes
}
