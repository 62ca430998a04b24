import { int64 } from '../formats.ts'
import { bytesOf, type Id, idOf, timeId, timeOf } from './ids.ts'
import { bucketSizeMs } from './series.ts'
import type { StoreSpec } from './store-spec.ts'

// Changelogs have Kafka Streams' formats: the value is unchanged, and its time is the record's timestamp.
// Keys of windows are followed by the start and a sequence number, those of sessions by the end and the
// start. `runtime/epochs.ts` describes their header.

/** The key that an entry has in its changelog. */
export function changelogKey({ kind }: StoreSpec, id: Id): Buffer {
  switch (kind) {
    case 'key-value':
      return bytesOf(id)
    case 'window':
      return bytesOf(`${id.slice(8)}${id.slice(0, 8)}\0\0\0\0`)
    case 'series':
      return bytesOf(id.slice(8, -8) + id.slice(-4))
    case 'session':
      return bytesOf(id.slice(8))
  }
}

/** The id of the entry that a changelog record describes. */
export function idOfChangelogKey(spec: StoreSpec, key: Buffer): Id {
  const id = idOf(key)
  switch (spec.kind) {
    case 'key-value':
      return id
    case 'window':
      return id.slice(-12, -4) + id.slice(0, -12)
    case 'series':
      return (
        bucketId(spec, timeOf(id, id.length - 12)) +
        id.slice(0, -4) +
        idOf(int64.serialize(key.readUInt32BE(key.length - 4)))
      )
    case 'session':
      return bucketId(spec, timeOf(id, id.length - 16)) + id
  }
}

function bucketId({ retentionMs }: StoreSpec, timeMs: number): Id {
  const size = bucketSizeMs(retentionMs)
  return timeId(Math.floor(timeMs / size) * size)
}
