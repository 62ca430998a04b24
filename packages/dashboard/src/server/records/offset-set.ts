import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { partitionPoint } from '@vivarium/platform/internal/base'

/** The offsets from `first` up to `end`, which is exclusive. */
export type Range = readonly [first: number, end: number]

/** Far more than a text of the size of an offset's metadata can hold. */
const maxInflatedBytes = 4 * 1024 * 1024

/** An immutable set of offsets, kept as sorted ranges that do not touch. */
export class OffsetSet {
  readonly ranges: readonly Range[]

  constructor(ranges: readonly Range[] = []) {
    const joined: [number, number][] = []
    for (const [first, end] of ranges.toSorted((a, b) => a[0] - b[0])) {
      const last = joined.at(-1)
      if (last !== undefined && first <= last[1]) last[1] = Math.max(last[1], end)
      else joined.push([first, end])
    }
    this.ranges = joined
  }

  /** Reads the result of `encode`. Returns null for any other text. */
  static decode(text: string): OffsetSet | null {
    let steps: string[]
    try {
      steps = inflateRawSync(Buffer.from(text, 'base64'), { maxOutputLength: maxInflatedBytes })
        .toString()
        .split(',')
    } catch (error) {
      if ('code' in (error as Error)) return null
      throw error
    }
    if (steps.length % 2 !== 0 || !steps.every(step => /^\d{1,16}$/.test(step))) return null
    const ranges: Range[] = []
    for (let at = 0; at < steps.length; at += 2) {
      const first = (ranges.at(-1)?.[1] ?? 0) + Number(steps[at])
      ranges.push([first, first + Number(steps[at + 1])])
    }
    return new OffsetSet(ranges)
  }

  /** Encodes the lengths of the gaps and ranges, which compress well. */
  encode(): string {
    const steps = this.ranges.flatMap(([first, end], at) => [
      first - (this.ranges[at - 1]?.[1] ?? 0),
      end - first,
    ])
    return deflateRawSync(steps.join()).toString('base64')
  }

  rangeWith(offset: number): Range | undefined {
    const range = this.ranges[partitionPoint(this.ranges.length, at => this.ranges[at]![1] <= offset)]
    return range !== undefined && range[0] <= offset ? range : undefined
  }

  with(ranges: readonly Range[]): OffsetSet {
    return new OffsetSet([...this.ranges, ...ranges])
  }
}
