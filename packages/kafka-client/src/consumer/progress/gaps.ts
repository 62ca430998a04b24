/**
 * Remembers which records beyond a partition's committed offset are processed.
 *
 * With `orderBy: 'key'`, records finish out of order, but the offset must stay at the first unfinished one. A consumer
 * that resumed there would repeat everything that had overtaken that record. So the commit's metadata also names the
 * end of the processed range, and the gaps in that range:
 *
 *     offset      10   11   12   13   14   15   16
 *     processed    ✓    ·    ✓    ✓    ·    ✓    ·       committed offset 11, end 16, gaps 11 and 14
 *
 * A reader that ignores the metadata repeats records, and loses none.
 *
 * Invariants:
 * - Each record before `end` is processed or a gap, because records are received in the order of their offsets.
 * - The metadata counts only beside the offset for which it was written. A tool may have moved that offset.
 * - A record from a later leader epoch than the last processed one is never skipped, because the log was truncated.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib'

/** The brokers' default limit of metadata is 4,096 characters, and `beginnings.ts` needs some too. */
const maxTextLength = 4_000
const maxInflatedBytes = 1024 * 1024
const text = /(?:^|; )processed from (\d{1,16}) to (\d{1,16}) in epoch (-?\d{1,10}) except ([\w-]+)$/

export class Gaps {
  /** The offset after the last processed record. */
  #end = 0
  /** The leader epoch of that record. */
  #epoch = -1
  /** The offsets of unprocessed records, also of those beyond `#end`. */
  readonly #offsets = new Set<number>()

  /** Reads the metadata of a committed offset. Returns null if that names no processed records. */
  static decode(metadata: string, committed: number): Gaps | null {
    const [, from, end, epoch, distances] = text.exec(metadata) ?? []
    if (Number(from) !== committed) return null
    const steps = inflated(distances!)
    if (steps === null) return null
    const gaps = new Gaps()
    gaps.#end = Number(end)
    gaps.#epoch = Number(epoch)
    let offset = committed
    for (const step of steps) {
      offset += step
      gaps.#offsets.add(offset)
    }
    return gaps
  }

  /** Notes a fetched record, which has this leader epoch. Returns false if it is processed already. */
  receive(offset: number, epoch: number): boolean {
    if (offset < this.#end && epoch > this.#epoch) this.#end = offset
    if (offset < this.#end) return this.#offsets.has(offset)
    this.#offsets.add(offset)
    return true
  }

  finish(offset: number, epoch: number): void {
    this.#offsets.delete(offset)
    if (offset < this.#end) return
    this.#end = offset + 1
    this.#epoch = epoch
  }

  /** Returns the text to commit with an offset; an empty one if no later record is processed. */
  encode(committed: number): string {
    if (this.#end <= committed) return ''
    const offsets = [...this.#offsets]
      .filter(offset => offset >= committed && offset < this.#end)
      .sort((a, b) => a - b)
    for (let end = this.#end; end > committed; ) {
      const steps = offsets.map((offset, i) => offset - (offsets[i - 1] ?? committed))
      const distances = deflateRawSync(steps.join(' ')).toString('base64url')
      const encoded = `processed from ${committed} to ${end} in epoch ${this.#epoch} except ${distances}`
      if (encoded.length <= maxTextLength) return encoded
      // The range is shortened, so its later records would be repeated.
      end = offsets.splice(Math.floor(offsets.length * 0.75))[0]!
    }
    return ''
  }
}

/** Returns the part of a commit's metadata that `Gaps.encode` has written. */
export function gapsTextIn(metadata = ''): string {
  return text.exec(metadata)?.[0].replace(/^; /, '') ?? ''
}

/** Returns null for damaged metadata, which any client of the group could have written. */
function inflated(distances: string): number[] | null {
  try {
    const steps = inflateRawSync(Buffer.from(distances, 'base64url'), { maxOutputLength: maxInflatedBytes })
    return /^[\d ]*$/.test(`${steps}`) ? (`${steps}`.match(/\d+/g) ?? []).map(Number) : null
  } catch {
    return null
  }
}
