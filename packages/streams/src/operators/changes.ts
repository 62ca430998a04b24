import type { Format } from '../formats.ts'
import type { Operator } from '../step.ts'
import { type Callback, checkedPair } from './stateless.ts'

/** A new row and the one that it replaces. */
export interface Change {
  readonly value: unknown
  readonly old: unknown
}

/**
 * The serde for table changes, in Kafka Streams' format (KIP-904). The last byte says what precedes it:
 * - 0: only the old value.
 * - 1: only the new value.
 * - 2: the length of the new value, the new value, and the old value.
 */
export function changeFormat(value: Format<unknown>): Format<Change> & Format<unknown> {
  const format: Format<Change> = {
    name: `change of ${value.name}`,
    serialize: ({ value: now, old }) => {
      const newBytes = now === null ? none : value.serialize(now)
      const oldBytes = old === null ? none : value.serialize(old)
      if (old === null) return Buffer.concat([newBytes, Buffer.from([1])])
      if (now === null) return Buffer.concat([oldBytes, Buffer.from([0])])
      return Buffer.concat([zigzag(newBytes.length), newBytes, oldBytes, Buffer.from([2])])
    },
    deserialize: (bytes, start, end) => {
      const last = end - 1
      if (bytes[last] === 1) return { value: value.deserialize(bytes, start, last), old: null }
      if (bytes[last] === 0) return { value: null, old: value.deserialize(bytes, start, last) }
      let at = start
      let length = 0
      for (let scale = 1; ; scale *= 128) {
        const byte = bytes[at++]!
        length += (byte & 0x7f) * scale
        if (byte < 0x80) break
      }
      const middle = at + length / 2
      if (bytes[last] !== 2 || middle > last) throw new RangeError('these bytes are not a valid table change')
      return { value: value.deserialize(bytes, at, middle), old: value.deserialize(bytes, middle, last) }
    },
  }
  return format as Format<Change> & Format<unknown>
}

const none = Buffer.alloc(0)

function zigzag(length: number): Buffer {
  const bytes: number[] = []
  let rest = length * 2
  for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes.push((rest & 0x7f) | 0x80)
  return Buffer.from([...bytes, rest])
}

/**
 * Gives table rows new keys. If an update leaves a row's new key unchanged, a single change is forwarded.
 * Otherwise the row is first deleted under its previous key, and then added under the new key.
 */
export function rekey(select: Callback, key: Format<unknown>): Operator {
  return {
    type: 'groupBy',
    build: ({ at }, next) => {
      const pairOf = (k: unknown, value: unknown): readonly [unknown, unknown] | null => {
        if (value === null) return null
        const [newKey, newValue] = checkedPair('groupBy of a table', select(value, k, at))
        return newKey === null || newKey === undefined || newValue === null ? null : [newKey, newValue]
      }
      return [
        (k, value, old) => {
          const now = pairOf(k, value)
          const before = pairOf(k, old)
          if (now !== null && before !== null && isSame(key.serialize(now[0]), key.serialize(before[0])))
            return next(now[0], now[1], before[1])
          if (before !== null) next(before[0], null, before[1])
          if (now !== null) next(now[0], now[1], null)
        },
      ]
    },
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i])
}

export function writeChanges(topic: string, key: Format<unknown>, value: Format<unknown>): Operator {
  const change = changeFormat(value)
  return {
    type: 'repartition',
    build: task => [
      (k, now, old) => task.send(topic, key.serialize(k), change.serialize({ value: now, old })),
    ],
  }
}
