import { hasValidator } from '@vivarium/kafka-client/internal'
import type { Format } from '../formats.ts'
import { restoringTypes, validatedOnce } from './converted-json.ts'
import { describeChange, isPlainJson } from './json-values.ts'

/**
 * Derives the formats of an application's stores and internal topics from the formats that its user has
 * named. A derived format gives back the value that was written, or warns once that it cannot.
 */
export class InternalFormats {
  /** A running instance replaces this function, so that these warnings go where its other warnings go. */
  warn = (message: string): void => process.emitWarning(message)
  readonly #originals = new WeakMap<Format<unknown>, Format<unknown>>()
  readonly #ofSources = new WeakSet<Format<unknown>>()
  readonly #warnedSteps = new Set<string>()

  /** Notes that the values of this format are validated when a source reads them. */
  addSource(format: Format<unknown>): void {
    this.#ofSources.add(format)
  }

  /** The format from which `format` was derived, or else `format` itself. */
  originalOf(format: Format<unknown>): Format<unknown> {
    return this.#originals.get(format) ?? format
  }

  /** Keys keep their bytes, which determine their partition and their row. */
  forKeys(format: Format<unknown>, step: string): Format<unknown> {
    return this.#derive(this.originalOf(format), restoringTypes, step, 'key')
  }

  forValues(format: Format<unknown>, step: string): Format<unknown> {
    const original = this.originalOf(format)
    return this.#derive(
      original,
      this.#ofSources.has(original) ? validatedOnce : restoringTypes,
      step,
      'value',
    )
  }

  #derive(
    original: Format<unknown>,
    withoutConversion: (format: Format<unknown>) => Format<unknown>,
    step: string,
    part: 'key' | 'value',
  ): Format<unknown> {
    // The other formats refuse a value that they cannot hold, whereas JSON silently changes it.
    if (!/^json\b/.test(original.name)) return original
    const format = hasValidator(original) ? withoutConversion(original) : original
    // The first value is always read back, to find a user's own format that converts in one direction only.
    let isFirst = true
    const derived: Format<unknown> = {
      name: format.name,
      ...(format.placedBy && { placedBy: key => format.placedBy!(key) }),
      deserialize: (bytes, start, end) => format.deserialize(bytes, start, end),
      serialize: value => {
        const bytes = format.serialize(value)
        if ((isFirst || !isPlainJson(value)) && !this.#warnedSteps.has(step))
          this.#report(step, changeOnReading(format, value, Buffer.from(bytes), part))
        isFirst = false
        return bytes
      },
    }
    this.#originals.set(derived, original)
    return derived
  }

  #report(step: string, change: string | null): void {
    if (change === null) return
    this.#warnedSteps.add(step)
    this.warn(
      `step '${step}' keeps its data as JSON, where ${change}. Use plain JSON up to this step, such as milliseconds instead of a Date, or name a format that restores the type`,
    )
  }
}

function changeOnReading(
  format: Format<unknown>,
  value: unknown,
  bytes: Buffer,
  part: string,
): string | null {
  try {
    return describeChange(value, format.deserialize(bytes, 0, bytes.length), part)
  } catch (error) {
    return `a ${part} cannot be read back (${(error as Error).message})`
  }
}
