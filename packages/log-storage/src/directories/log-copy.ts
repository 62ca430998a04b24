import { join } from 'node:path'
import type { Disk, DiskFile } from '@vivarium/platform'
import { nullIfMissing } from '@vivarium/platform/internal/base'
import { offsetName, type SegmentFiles, segmentEndings } from '../segments/segment-files.ts'
import type { SegmentInfo } from '../segments/segment-info.ts'

const chunkBytes = 1024 * 1024
const endings = [...segmentEndings, 'snapshot']

/** Copies the files of a log to another directory, segment by segment, while the log is in use. */
export class LogCopy {
  readonly folder: string
  readonly #disk: Disk
  /** Resolves when this many more bytes may be copied. Rejects if the move is cancelled. */
  readonly #throttle: (bytes: number) => Promise<void>
  readonly #copied = new Set<SegmentInfo>()

  constructor(disk: Disk, folder: string, throttle: (bytes: number) => Promise<void>) {
    this.#disk = disk
    this.folder = folder
    this.#throttle = throttle
  }

  get copiedBytes(): number {
    let sum = 0
    for (const { sizeBytes } of this.#copied) sum += sizeBytes
    return sum
  }

  /** The end offset of the copy. */
  get endOffset(): number {
    let end = 0
    for (const { nextOffset } of this.#copied) end = Math.max(end, nextOffset)
    return end
  }

  /**
   * Updates the copy to match these segments, and makes it durable. The segments must not grow in the
   * meantime. Resolves to false if a segment could not be copied completely, because retention or a
   * truncation has removed its records.
   */
  async follow(segments: readonly SegmentFiles[]): Promise<boolean> {
    const wanted = new Set(segments.map(({ info }) => info))
    for (const info of this.#copied) if (!wanted.has(info)) await this.#remove(info)
    for (const files of segments) {
      if (this.#copied.has(files.info)) continue
      if (await this.#copySegment(files)) this.#copied.add(files.info)
      else await this.#remove(files.info)
    }
    await this.#disk.syncDirectory(this.folder)
    return this.#copied.size === segments.length
  }

  #pathOf({ baseOffset }: SegmentInfo, ending: string): string {
    return join(this.folder, `${offsetName(baseOffset)}.${ending}`)
  }

  async #remove(info: SegmentInfo): Promise<void> {
    for (const ending of endings) await this.#disk.remove(this.#pathOf(info, ending))
    this.#copied.delete(info)
  }

  async #copySegment(files: SegmentFiles): Promise<boolean> {
    const { info } = files
    for (const ending of endings) {
      // A preallocated file is longer than its batches.
      const maxBytes = ending === 'log' ? info.sizeBytes : Number.POSITIVE_INFINITY
      const sizeBytes = await this.#copy(files.path(ending), this.#pathOf(info, ending), maxBytes)
      if (ending === 'log' && sizeBytes !== maxBytes) return false
    }
    await this.#disk.setModified?.(this.#pathOf(info, 'log'), info.changedMs)
    return true
  }

  /** Resolves to the number of copied bytes; null if there is no such file. */
  async #copy(source: string, target: string, maxBytes: number): Promise<number | null> {
    const from = await this.#disk.open(source, 'read').catch(nullIfMissing)
    if (from === null) return null
    try {
      const to = await this.#disk.open(target, 'append-or-create')
      try {
        await to.truncate(0)
        const sizeBytes = await this.#copyBytes(from, to, Math.min(maxBytes, await from.size()))
        await to.sync()
        return sizeBytes
      } finally {
        await to.close()
      }
    } finally {
      await from.close()
    }
  }

  async #copyBytes(from: DiskFile, to: DiskFile, sizeBytes: number): Promise<number> {
    const buffer = Buffer.allocUnsafe(Math.min(chunkBytes, sizeBytes))
    let position = 0
    while (position < sizeBytes) {
      const count = await from.read(buffer.subarray(0, sizeBytes - position), position)
      if (count === 0) break
      await to.write([buffer.subarray(0, count)], position)
      position += count
      await this.#throttle(count)
    }
    return position
  }
}
