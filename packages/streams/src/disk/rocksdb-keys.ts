// All stores of a task share one key space: the store's name, a zero byte, and the id. Like ids, keys are
// latin1 strings.
import { createHash } from 'node:crypto'
import type { Id } from '../state/ids.ts'

/**
 * Ids longer than this are stored by hash. The RocksDB binding allows 4,096 bytes in total for the two bounds
 * of a range, and each bound includes a store name of up to 200 bytes.
 */
export const maxPlainId = 1_800

/** Sorts after every id that has the preceding characters as its prefix. */
const afterPrefix = '\u{ffff}'

export const keyEncoder = {
  writeKey: (key: unknown, target: Buffer, start: number) =>
    start + target.write(key as string, start, 'latin1'),
  readKey: (source: Buffer, start: number, end?: number) => source.toString('latin1', start, end),
}

/** The key of a changelog's metadata. It cannot collide, because no store has an empty name. */
export function metadataKey(kind: 'mark' | 'origin', changelog: string): string {
  return `\0${kind} ${changelog}`
}

export function keyOf(store: string, id: Id): string {
  if (id.length <= maxPlainId) return `${store}\0${id}`
  const hash = createHash('sha256').update(id, 'latin1').digest('binary')
  return `${store}\0${id.slice(0, maxPlainId)}${hash}`
}

/** A hashed key does not contain the whole id, so the id is stored at the start of the value. */
export function packValue(id: Id, value: Buffer): Buffer {
  if (id.length <= maxPlainId) return value
  const head = Buffer.allocUnsafe(4 + id.length)
  head.write(id, head.writeUInt32BE(id.length), 'latin1')
  return Buffer.concat([head, value])
}

export function unpackValue(id: Id, packed: Buffer): Buffer {
  return id.length <= maxPlainId ? packed : packed.subarray(4 + id.length)
}

/** The keys of all ids from `from` up to `to`, exclusive. The range is wider if a bound is a long id. */
export function keysBetween(store: string, from: Id, to: Id): { start: string; end: string } {
  const bound = (id: Id, isEnd: boolean) => {
    const isOpen = id.endsWith(afterPrefix)
    const prefix = isOpen ? id.slice(0, -1) : id
    const key = `${store}\0${prefix.slice(0, maxPlainId)}`
    return (prefix.length > maxPlainId ? isEnd : isOpen) ? successor(key) : key
  }
  return { start: bound(from, false), end: bound(to, true) }
}

/** The first key after all keys with a prefix. */
function successor(prefix: string): string {
  let last = prefix.length - 1
  while (prefix[last] === '\xff') last--
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1)
}

/**
 * Decodes the rows of one store in id order. Long ids with a common prefix are stored in the order of their
 * hashes, so they are sorted here.
 */
export function* entriesOf(
  store: string,
  rows: Iterable<{ key: unknown; value: Buffer }>,
): Generator<readonly [Id, Buffer]> {
  let run: (readonly [Id, Buffer])[] = []
  const sorted = () => run.sort(([a], [b]) => (a < b ? -1 : 1))
  for (const { key, value } of rows) {
    const stored = (key as string).slice(store.length + 1)
    if (run.length > 0 && !stored.startsWith(run[0]![0].slice(0, maxPlainId))) {
      yield* sorted()
      run = []
    }
    if (stored.length <= maxPlainId) yield [stored, value]
    else {
      const id = value.toString('latin1', 4, 4 + value.readUInt32BE(0))
      run.push([id, unpackValue(id, value)])
    }
  }
  yield* sorted()
}
