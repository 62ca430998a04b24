import { gunzipSync, gzipSync } from 'node:zlib'
import { MissingObjectError, type ObjectStore, type RemotePartition } from '@vivarium/log-storage'
import { ArchivedObjectError, contentOf } from '@vivarium/log-storage/internal'
import type { z } from 'zod'
import { BackupError, DamagedObjectError } from '../backup-error.ts'
import {
  type Backup,
  backupSchema,
  formatVersion,
  markerSchema,
  pageSchema,
  type SavedPage,
  type SavedSegment,
  type SavedZnode,
  type SegmentList,
  znodesSchema,
} from './format.ts'
import {
  digestOf,
  manifestName,
  markerName,
  objectFolders,
  pageName,
  segmentName,
  znodesName,
} from './object-names.ts'

/**
 * The version of the repository's marker file. It stays at 1 when the repository format changes, because
 * readers detect a newer format from the version in the manifests.
 */
const markerVersion = 1
const maxJsonBytes = 500_000_000

/** Encodes a manifest, a page or a list of znodes. */
export function packJson(value: object): Buffer {
  const json = Buffer.from(JSON.stringify({ version: formatVersion, ...value }))
  if (json.length > maxJsonBytes)
    throw new BackupError('The metadata exceeds 500 MB. Fix: use --exclude-znode')
  return gzipSync(json)
}

function markerOf(clusterId: string): string {
  return JSON.stringify({ format: 'vivarium-backup', version: markerVersion, clusterId })
}

/**
 * The backups of one cluster in an object store. Consecutive backups share the objects that have not changed.
 */
export class Repository {
  readonly address: string
  readonly store: ObjectStore

  constructor(store: ObjectStore) {
    this.address = store.address
    this.store = store
  }

  async has(name: string): Promise<boolean> {
    return (await this.store.list(name)).includes(name)
  }

  /** Lists the objects that a new backup may reuse, which excludes archived objects. */
  async listReadable(prefix: string): Promise<string[]> {
    const archived = new Set<string>()
    const names = await this.store.list(prefix, name => archived.add(name))
    return names.filter(name => !archived.has(name))
  }

  /** Returns the id of the cluster that owns the repository, or null if the repository has no backups. */
  async clusterId(): Promise<string | null> {
    if (!(await this.has(markerName))) {
      await this.#adviseOnMarker(`${this.address} has files in backups/, but no ${markerName}`)
      return null
    }
    try {
      return (await this.#readJson(markerName, markerSchema)).clusterId
    } catch (error) {
      if (error instanceof DamagedObjectError) await this.#adviseOnMarker(error.finding)
      throw error
    }
  }

  /**
   * If the repository has backups but no valid marker file, rejects with instructions for recreating that
   * file.
   */
  async #adviseOnMarker(problem: string): Promise<void> {
    const newestId = (await this.#manifestIds()).findLast(id => /^\d{8}T\d{9}Z$/.test(id))
    if (newestId === undefined) return
    const { clusterId } = await this.#readJson(manifestName(newestId), backupSchema)
    throw new BackupError(
      `${problem}. Fix: create ${markerName} again with the content ${markerOf(clusterId)}`,
    )
  }

  /**
   * Reserves the repository for one cluster. Without this check, backups of a new, empty cluster could prune
   * the backups of the cluster that it replaces.
   */
  async claim(clusterId: string): Promise<void> {
    const owner = await this.clusterId()
    if (owner === clusterId) return
    const fix = 'Fix: give --backup an empty directory or prefix'
    if (owner !== null)
      throw new BackupError(
        `${this.address} has the backups of cluster ${owner}, and this is ${clusterId}. ${fix}`,
      )
    for (const folder of ['backups/', ...objectFolders])
      if ((await this.store.list(folder)).length > 0)
        throw new BackupError(`${this.address} has files in ${folder}, but no ${markerName}. ${fix}`)
    await this.store.put(markerName, contentOf(Buffer.from(markerOf(clusterId))))
  }

  /** Returns the ids of the complete backups, oldest first. */
  async ids(): Promise<string[]> {
    if ((await this.clusterId()) === null)
      throw new BackupError(`${this.address} is not a Vivarium backup: it has no ${markerName}`)
    return this.#manifestIds()
  }

  async #manifestIds(): Promise<string[]> {
    const names = await this.store.list('backups/')
    return names.flatMap(name => /^backups\/(\w+)\.json\.gz$/.exec(name)?.[1] ?? []).sort()
  }

  /** Returns `wanted` if that backup exists. Without `wanted`, returns the id of the newest backup. */
  async resolveId(wanted: string | null): Promise<string> {
    const id = (await this.ids()).findLast(id => wanted === null || id === wanted)
    if (id !== undefined) return id
    const problem = wanted === null ? 'only an incomplete backup' : `no complete backup ${wanted}`
    throw new BackupError(`${this.address} has ${problem}. vivarium backup list shows the complete ones`)
  }

  async read(id: string): Promise<Backup> {
    const backup = await this.#readJson(manifestName(id), backupSchema)
    if (backup.id === id && backup.clusterId === (await this.clusterId())) return backup
    throw this.damaged(
      manifestName(id),
      `it is the foreign backup ${backup.id} of cluster ${backup.clusterId}`,
    )
  }

  /**
   * Writes the manifest, which marks the backup as complete. All objects that the manifest refers to must
   * already be stored.
   */
  commit(backup: Backup): Promise<void> {
    return this.store.put(manifestName(backup.id), contentOf(packJson(backupSchema.parse(backup))))
  }

  async znodesOf({ znodes }: Backup): Promise<SavedZnode[]> {
    return (await this.#readJson(znodesName(znodes), znodesSchema, znodes.id)).znodes
  }

  async readPage(page: SavedPage): Promise<SavedSegment[]> {
    return (await this.#readJson(pageName(page), pageSchema, page.id)).segments
  }

  /** Returns all segments of a partition in the order of their offsets. */
  async segmentsOf({ pages, segments }: SegmentList): Promise<SavedSegment[]> {
    const paged: SavedSegment[] = []
    for (const page of pages) paged.push(...(await this.readPage(page)))
    return [...paged, ...segments]
  }

  batchesOf(partition: RemotePartition, segment: SavedSegment): Promise<Buffer> {
    return this.#get(segmentName(partition, segment), segment.sizeBytes + 1, segment.id)
  }

  /** Lists the segments, pages and znodes of all backups. The cost grows with the size of the repository. */
  async listObjects(onArchived?: (name: string) => void): Promise<Set<string>> {
    return new Set(
      (await Promise.all(objectFolders.map(folder => this.store.list(folder, onArchived)))).flat(),
    )
  }

  async #get(name: string, maxBytes: number, digest?: string): Promise<Buffer> {
    // If the checksum does not match, download the object once more, in case it was only corrupted in
    // transit.
    for (let downloads = 0; downloads < 2; downloads++) {
      const bytes = await this.store.get(name, 0, maxBytes).catch(error => {
        if (error instanceof ArchivedObjectError) throw new BackupError(error.message, { cause: error })
        throw error instanceof MissingObjectError ? this.damaged(name, 'it is missing or empty') : error
      })
      if (digest === undefined || digestOf([bytes]) === digest) return bytes
    }
    throw this.damaged(name, 'its checksum does not match')
  }

  async #readJson<T>(name: string, schema: z.ZodType<T>, digest?: string): Promise<T> {
    const bytes = await this.#get(name, maxJsonBytes, digest)
    let json: { version?: unknown } | null
    try {
      json = JSON.parse(
        String(name.endsWith('.gz') ? gunzipSync(bytes, { maxOutputLength: maxJsonBytes }) : bytes),
      )
    } catch (error) {
      throw this.damaged(name, (error as Error).message)
    }
    const newest = name === markerName ? markerVersion : formatVersion
    if (json?.version !== 1 && json?.version !== newest)
      throw new BackupError(
        `${name} in ${this.address} has format version ${json?.version}, but this release reads versions up to ${newest}`,
      )
    const { data, error } = schema.safeParse(json)
    if (error !== undefined) throw this.damaged(name, `it has no valid ${error.issues[0]!.path.join('.')}`)
    return data
  }

  damaged(name: string, problem: string): DamagedObjectError {
    return new DamagedObjectError(
      `${name} in ${this.address} is damaged: ${problem}`,
      'choose another backup with --backup-id, or delete this object and back up again with --check-objects',
    )
  }
}
