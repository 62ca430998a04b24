import { createHash } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { MalformedBytesError } from '@vivarium/bytes'
import {
  MissingObjectError,
  type ObjectStore,
  type RemotePartition,
  type SegmentName,
  withPrefix,
} from '@vivarium/log-storage'
import { contentOf, objectEndings, objectName, readIndexes } from '@vivarium/log-storage/internal'
import type { z } from 'zod'
import { BackupError } from '../backup-error.ts'
import { inParallel, type Reporter } from '../common.ts'
import {
  type Backup,
  backupSchema,
  markerSchema,
  partitionsOf,
  type SavedSegment,
  type SavedTopic,
  type SavedZnode,
  sizeOf,
  znodesSchema,
} from './format.ts'

const version = 1
const markerName = 'vivarium-backup.json'
const backupName = (id: string) => `backups/${id}.json.gz`
const znodesName = (id: string) => `znodes/${id}.json.gz`
const maxJsonBytes = 500_000_000

/** Objects are named after their content, so a name is also a checksum. */
export function digestOf(...pieces: readonly Buffer[]): string {
  const hash = createHash('sha256')
  for (const piece of pieces) hash.update(piece)
  return hash.digest().toString('base64url', 0, 16)
}

export const objectsOf = (segment: SegmentName): string[] =>
  objectEndings.map(end => objectName(segment, end))

function packed(value: object): Buffer {
  const json = Buffer.from(JSON.stringify({ version, ...value }))
  if (json.length > maxJsonBytes)
    throw new BackupError('The metadata exceeds 500 MB. Fix: use --exclude-znode')
  return gzipSync(json)
}

/** The backups of one cluster in an object store. They share the objects that have not changed. */
export class Repository {
  readonly address: string
  /** Has the layout of tiered storage. */
  readonly segments: ObjectStore
  readonly #store: ObjectStore

  constructor(store: ObjectStore) {
    this.address = store.address
    this.#store = store
    this.segments = withPrefix(store, 'segments/')
  }

  async #clusterId(): Promise<string | null> {
    if (!(await this.#store.list(markerName)).includes(markerName)) return null
    return (await this.#readJson(markerName, markerSchema)).clusterId
  }

  /** Reserves the place for one cluster. Otherwise the backups of a new, empty cluster could prune those of the lost one. */
  async claim(clusterId: string): Promise<void> {
    const owner = await this.#clusterId()
    if (owner === clusterId) return
    const fix = 'Fix: give --backup an empty directory or prefix'
    if (owner !== null)
      throw new BackupError(
        `${this.address} has the backups of cluster ${owner}, and this is ${clusterId}. ${fix}`,
      )
    for (const folder of ['backups/', 'segments/', 'znodes/'])
      if ((await this.#store.list(folder)).length > 0)
        throw new BackupError(`${this.address} has files in ${folder}, but no ${markerName}. ${fix}`)
    const marker = JSON.stringify({ format: 'vivarium-backup', version, clusterId })
    await this.#store.put(markerName, contentOf(Buffer.from(marker)))
  }

  /** The complete backups, oldest first. */
  async ids(): Promise<string[]> {
    if ((await this.#clusterId()) === null)
      throw new BackupError(`${this.address} is not a Vivarium backup: it has no ${markerName}`)
    const names = await this.#store.list('backups/')
    return names.flatMap(name => /^backups\/(\w+)\.json\.gz$/.exec(name)?.[1] ?? []).sort()
  }

  /** Reads the backup with this id, or the newest. */
  async find(wanted: string | null): Promise<Backup> {
    const id = (await this.ids()).findLast(id => wanted === null || id === wanted)
    if (id !== undefined) return this.read(id)
    const problem = wanted === null ? 'only an incomplete backup' : `no complete backup ${wanted}`
    throw new BackupError(`${this.address} has ${problem}. vivarium backup list shows the complete ones`)
  }

  async read(id: string): Promise<Backup> {
    const backup = await this.#readJson(backupName(id), backupSchema)
    if (backup.id === id && backup.clusterId === (await this.#clusterId())) return backup
    throw this.#damaged(
      backupName(id),
      `it is the foreign backup ${backup.id} of cluster ${backup.clusterId}`,
    )
  }

  /** Makes a backup complete. All its other objects must be stored. */
  commit(backup: Backup): Promise<void> {
    return this.#store.put(backupName(backup.id), contentOf(packed(backupSchema.parse(backup))))
  }

  async storeZnodes(znodes: readonly SavedZnode[]): Promise<string> {
    const bytes = packed({ znodes })
    const id = digestOf(bytes)
    const name = znodesName(id)
    if (!(await this.#store.list(name)).includes(name)) await this.#store.put(name, contentOf(bytes))
    return id
  }

  async znodesOf({ znodes: { id } }: Backup): Promise<SavedZnode[]> {
    return (await this.#readJson(znodesName(id), znodesSchema, id)).znodes
  }

  batchesOf(partition: RemotePartition, segment: SavedSegment): Promise<Buffer> {
    const name = `segments/${objectName({ ...partition, ...segment }, 'log')}`
    return this.#get(name, segment.sizeBytes + 1, segment.id)
  }

  /** Reads every byte of some topics of a backup, and of its znodes. Rejects with the name of the first damaged object. */
  async verify(backup: Backup, topics: readonly SavedTopic[], reporter: Reporter): Promise<void> {
    await this.znodesOf(backup)
    const partitions = partitionsOf(topics)
    const onBytes = reporter.progress('Verified', sizeOf(partitions))
    const segments = partitions.flatMap(partition =>
      partition.segments.map(one => ({ ...partition, ...one })),
    )
    await inParallel(segments, async segment => {
      onBytes((await this.batchesOf(segment, segment)).length)
      await readIndexes(this.segments, segment).catch(error => {
        if (!(error instanceof MalformedBytesError || error instanceof MissingObjectError)) throw error
        throw this.#damaged(`segments/${objectName(segment, 'indexes')}`, error.message)
      })
    })
  }

  /** The ids of the backups that `prune` would remove after one more backup. */
  async expiringNext(isExpired: (backup: Backup, newerCount: number) => boolean): Promise<string[]> {
    // The repository does not exist until the first backup creates it, so nothing can expire.
    if ((await this.#clusterId()) === null) return []
    const expired: string[] = []
    for (const [index, id] of (await this.ids()).reverse().entries())
      if (isExpired(await this.read(id), index + 1)) expired.push(id)
    return expired
  }

  /** Removes expired backups, then the objects that no other one needs. Returns their ids. `check` throws if that is no longer safe. */
  async prune(
    isExpired: (backup: Backup, newerCount: number) => boolean,
    check: () => Promise<void>,
  ): Promise<string[]> {
    const unused = new Set([...(await this.#store.list('segments/')), ...(await this.#store.list('znodes/'))])
    const expired: string[] = []
    for (const [newerCount, id] of (await this.ids()).reverse().entries()) {
      const backup = await this.read(id)
      if (newerCount > 0 && isExpired(backup, newerCount)) {
        expired.push(id)
        continue
      }
      unused.delete(znodesName(backup.znodes.id))
      for (const partition of partitionsOf(backup.topics))
        for (const segment of partition.segments)
          for (const name of objectsOf({ ...partition, ...segment })) unused.delete(`segments/${name}`)
    }
    await check()
    for (const names of [expired.map(backupName), unused])
      await inParallel(names, name => this.#store.remove([name]), 16)
    return expired
  }

  async #get(name: string, maxBytes: number, digest?: string): Promise<Buffer> {
    const bytes = await this.#store.get(name, 0, maxBytes).catch(error => {
      throw error instanceof MissingObjectError ? this.#damaged(name, 'it is missing or empty') : error
    })
    if (digest !== undefined && digestOf(bytes) !== digest)
      throw this.#damaged(name, 'its checksum does not match')
    return bytes
  }

  async #readJson<T>(name: string, schema: z.ZodType<T>, digest?: string): Promise<T> {
    const bytes = await this.#get(name, maxJsonBytes, digest)
    let json: { version?: unknown } | null
    try {
      json = JSON.parse(
        String(name.endsWith('.gz') ? gunzipSync(bytes, { maxOutputLength: maxJsonBytes }) : bytes),
      )
    } catch (error) {
      throw this.#damaged(name, (error as Error).message)
    }
    if (json?.version !== version)
      throw new BackupError(
        `${name} in ${this.address} has format version ${json?.version}, but this release reads version ${version}`,
      )
    const { data, error } = schema.safeParse(json)
    if (error !== undefined) throw this.#damaged(name, `it has no valid ${error.issues[0]!.path.join('.')}`)
    return data
  }

  #damaged(name: string, problem: string): BackupError {
    return new BackupError(
      `${name} in ${this.address} is damaged: ${problem}. Fix: choose another backup with --backup-id, or delete this object and back up again`,
    )
  }
}
