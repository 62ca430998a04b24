import { isUtf8 } from 'node:buffer'
import { inspect } from 'node:util'

const maxLength = 80

/** Formats a value as one short line for the timeline. */
export function brief(value: unknown): string {
  const shown = Buffer.isBuffer(value) && isUtf8(value) ? `${value.subarray(0, 4 * maxLength)}` : value
  const options = {
    depth: 1,
    breakLength: Infinity,
    compact: true,
    maxArrayLength: 3,
    maxStringLength: maxLength,
  }
  const [text = ''] = inspect(shown, options).split('\n', 1)
  return text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text
}
