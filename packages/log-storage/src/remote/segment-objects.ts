import { MalformedBytesError } from '@vivarium/bytes'
import { crc32c } from '@vivarium/bytes/crc32c'
import {
  describedSegment,
  type IndexLocation,
  type IndexLocations,
  type IndexName,
  indexNames,
  readManifest,
  writeManifest,
} from './manifest.ts'
import { contentOf, MissingObjectError, type ObjectContent, type ObjectStore } from './object-store.ts'
import {
  objectEndings,
  objectName,
  type RemoteSegment,
  type SegmentName,
  segmentOfManifest,
} from './remote-segment.ts'
import { SegmentIndexes } from './segment-indexes.ts'

/** Maximum size of a manifest. They are under 2 KB unless there are very many leader epochs. */
const maxManifestBytes = 1024 * 1024
/** All indexes of a segment together cannot be larger: `segment.index.bytes` limits each. */
const maxIndexBytes = 512 * 1024 * 1024
const checksumBytes = 4

/** The content of a closed segment. `indexes` are null where there is none. */
export interface SegmentContent {
  readonly batches: ObjectContent
  readonly indexes: Readonly<Record<IndexName, Buffer | null>>
}

/**
 * Stores a segment as three objects. The manifest is stored last, so a segment with a manifest is complete.
 * After a failure, some of the objects may exist.
 *
 * The object with the indexes ends with two checksums, one of the manifest and one of the indexes. Aiven's
 * plugin reads only the ranges that the manifest names, and writes no checksums.
 */
export async function storeSegment(
  store: ObjectStore,
  segment: RemoteSegment,
  { batches, indexes }: SegmentContent,
  chunkBytes: number,
): Promise<void> {
  const locations: Partial<Record<IndexName, IndexLocation | null>> = {}
  let position = 0
  for (const name of indexNames) {
    const index = indexes[name]
    locations[name] = index === null ? null : { position, size: index.length }
    position += index?.length ?? 0
  }
  const manifest = Buffer.from(writeManifest(segment, locations as IndexLocations, chunkBytes))
  const parts = indexNames.flatMap(name => indexes[name] ?? [])
  await store.put(objectName(segment, 'log'), batches)
  await store.put(
    objectName(segment, 'indexes'),
    contentOf(...parts, checksumOf(manifest), checksumOf(...parts)),
  )
  await store.put(objectName(segment, 'rsm-manifest'), contentOf(manifest))
}

function checksumOf(...parts: readonly Buffer[]): Buffer {
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32BE(parts.reduce((crc, part) => crc32c(part, crc), 0))
  return checksum
}

/** Compares with a stored checksum, unless that is empty. */
function verify(bytes: Buffer, stored: Buffer, where: string): void {
  if (stored.length > 0 && !stored.equals(checksumOf(bytes)))
    throw new MalformedBytesError(`${where} is corrupt: its checksum does not match`)
}

async function downloadManifest(store: ObjectStore, segment: SegmentName) {
  const name = objectName(segment, 'rsm-manifest')
  const where = `${store.address}: ${name}`
  const manifest = await store.get(name, 0, maxManifestBytes)
  const locations = readManifest(manifest.toString('utf8'), where)
  const indexBytes = Math.max(
    ...indexNames.map(each => (locations[each]?.position ?? 0) + (locations[each]?.size ?? 0)),
  )
  if (indexBytes > maxIndexBytes)
    throw new MalformedBytesError(`${where} claims ${indexBytes} bytes of indexes`)
  return { manifest, where, locations, indexBytes }
}

/** Rejects with a MalformedBytesError if the manifest or the indexes are corrupt. */
export async function readIndexes(store: ObjectStore, segment: SegmentName): Promise<SegmentIndexes> {
  const { manifest, where, locations, indexBytes } = await downloadManifest(store, segment)
  const object = objectName(segment, 'indexes')
  const bytes = await store.get(object, 0, indexBytes + 2 * checksumBytes)
  if (bytes.length < indexBytes) throw new MissingObjectError(store.address, object)
  const checksums = bytes.subarray(indexBytes)
  verify(manifest, checksums.subarray(0, checksumBytes), where)
  verify(bytes.subarray(0, indexBytes), checksums.subarray(checksumBytes), `${store.address}: ${object}`)
  const parts = indexNames.map(each => {
    const { position, size } = locations[each] ?? { position: 0, size: 0 }
    return [each, bytes.subarray(position, position + size)]
  })
  return new SegmentIndexes(segment.startOffset, Object.fromEntries(parts))
}

/** Describes a segment from its manifest. Rejects with a MalformedBytesError if that is corrupt. */
export async function readSegment(store: ObjectStore, name: SegmentName): Promise<RemoteSegment> {
  const { manifest, where, indexBytes } = await downloadManifest(store, name)
  // The request begins in the last index, because there may be nothing after it.
  const end = await store.get(objectName(name, 'indexes'), Math.max(0, indexBytes - 1), 1 + checksumBytes)
  verify(manifest, end.subarray(1), where)
  return describedSegment(manifest.toString('utf8'), name, where)
}

/** Lists the segments whose three objects are there and have names that begin with `prefix`. */
export async function listSegments(store: ObjectStore, prefix: string): Promise<SegmentName[]> {
  const objects = new Set(await store.list(prefix))
  return [...objects]
    .flatMap(object => segmentOfManifest(object) ?? [])
    .filter(segment => objectEndings.every(ending => objects.has(objectName(segment, ending))))
}

/** Whether the store has a complete upload of the segment. */
export async function hasSegment(store: ObjectStore, segment: SegmentName): Promise<boolean> {
  try {
    await store.get(objectName(segment, 'rsm-manifest'), 0, 1)
    return true
  } catch (error) {
    if (error instanceof MissingObjectError) return false
    throw error
  }
}

/** Removes whatever exists of these segments. */
export function removeSegments(store: ObjectStore, segments: readonly RemoteSegment[]): Promise<void> {
  return store.remove(segments.flatMap(segment => objectEndings.map(ending => objectName(segment, ending))))
}
