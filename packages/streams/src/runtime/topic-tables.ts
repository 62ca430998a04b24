/**
 * Keeps the rows of a table that is read from a topic, also where its changelog does not have them yet.
 *
 * The topic cannot restore the table, because retention removes old rows, and compaction removes the version that was
 * current at the task's offset. So the table has a changelog. But release 0.6 and earlier ones wrote no such changelog,
 * so in the state that they have stored, it is empty or behind. The rows are then spread over three places, each of
 * which may have some that the others lack: the changelog, a state folder, and the topic.
 *
 * A task therefore commits a note with the offset of the topic that the changelog covers. Stored state of 0.6 has no note.
 * A folder has a checkpoint in the topic too, which that release wrote without `isLogged`.
 *
 * | note covers the offset | folder             | restore                                                              |
 * |------------------------|--------------------|----------------------------------------------------------------------|
 * | yes                    | logged, or empty   | from the changelog, like any store                                   |
 * | no                     | any                | merge the changelog into the folder, and read the rest from the topic |
 * | any                    | written by 0.6     | the same                                                             |
 *
 * After a merge, the task copies its rows to the changelog, some with each commit, and only then commits the note.
 *
 * Invariants:
 * - A note is committed only when the changelog alone restores the table at that offset.
 * - A folder has all records before its checkpoint in the topic, so a merge can continue from there.
 */
import { crc32 } from 'node:zlib'
import type { Cluster, PartitionOffset } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { commitOf, type Engine, type Mark } from '../state/engine.ts'
import type { Id } from '../state/ids.ts'
import { readTime } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import { notesOf } from './time/watermark-notes.ts'

/** A commit copies at most about this many rows or bytes, so that it stays short. */
const maxCopied = { rows: 10_000, bytes: 4 * 1024 * 1024 }

export type TableSpec = StoreSpec & { readonly source: StoreSpec }

export function isTopicTable(spec: StoreSpec): spec is TableSpec {
  return spec.source !== undefined
}

/** Identifies the cluster and the topic that a checkpoint belongs to. */
export async function originOf(cluster: Cluster, topic: string): Promise<string> {
  const { topicId } = await cluster.topic(topic)
  return `${cluster.clusterId} ${topicId}`
}

/** The name contains the changelog's id, so that a note is void for a changelog that was created again. */
export async function coverageNoteOf(cluster: Cluster, { changelog }: TableSpec): Promise<string> {
  const { topicId } = await cluster.topic(changelog)
  return `covered:${crc32(`${changelog} ${topicId}`).toString(36)}`
}

/**
 * Prepares the folder of a table for its restore. Returns whether the changelog suffices; otherwise, the caller must
 * read the topic too. `committed` are the offsets of the table's task.
 */
export async function openTable(
  cluster: Cluster,
  spec: TableSpec,
  engine: Engine,
  committed: readonly PartitionOffset[],
): Promise<boolean> {
  const { name, changelog, source } = spec
  const [note, ownOrigin, sourceOrigin] = await Promise.all([
    coverageNoteOf(cluster, spec),
    originOf(cluster, changelog),
    originOf(cluster, source.changelog),
  ])
  const start = committed.find(({ topic }) => topic === source.changelog)
  const mark = engine.markOf(source.changelog)
  const setMark = (next: Mark) => engine.commit(commitOf(name, new Map(), next))
  const isReset = start !== undefined && mark.offset > start.offset && (await isEmpty(cluster, spec, start))
  // Another changelog that already has rows comes from a backup, and the folder may be from a later time.
  const isOfOtherLog = mark.isLogged === true && (engine.originOf(changelog) ?? ownOrigin) !== ownOrigin
  const isRestored = start !== undefined && isOfOtherLog && !(await isEmpty(cluster, spec, start))
  const isUnused = isReset || isRestored || (!mark.isLogged && mark.offset === 0)
  if (isUnused) await clearTable(spec, engine)
  const isCovered = start === undefined || start.offset === 0 || notesOf(committed).get(note) === start.offset
  if (isCovered && (isUnused || mark.isLogged)) {
    if (engine.originOf(source.changelog) !== sourceOrigin) {
      setMark({ ...noMark(source), isLogged: true })
      engine.setOrigin(source.changelog, sourceOrigin)
    }
    return true
  }
  setMark({ ...engine.markOf(source.changelog), isLogged: false })
  // Neither the age of the checkpoint nor a new changelog may cost the folder its rows.
  const isSameLog = engine.originOf(changelog) === ownOrigin
  setMark({ ...noMark(spec), offset: isSameLog ? engine.markOf(changelog).offset : 0 })
  engine.setOrigin(changelog, ownOrigin)
  return false
}

async function isEmpty(cluster: Cluster, { changelog }: TableSpec, { partition }: PartitionOffset) {
  const [end] = await offsetsOf(cluster, [{ topic: changelog, partition }], 'latest')
  return end!.offset === 0
}

/** Removes the rows of a table with both of their checkpoints. The changelog lacks no row of an empty store. */
export async function clearTable({ name, changelog, source }: TableSpec, engine: Engine): Promise<void> {
  engine.commit(commitOf(name, new Map(), { ...noMark(source), isLogged: true }))
  await engine.clear(name, changelog)
}

function noMark({ changelog }: StoreSpec): Mark {
  return { changelog, offset: 0, epoch: 0, atMs: 0 }
}

/** Decides which records of a changelog apply to a folder that has rows of its own. */
export class Merge {
  /** The rows that the folder has had from the changelog, and has deleted since. */
  readonly deleted = new Set<Id>()
  readonly #taken = new Set<Id>()
  readonly #rowOf: (id: Id) => Buffer | null
  readonly #knownUntil: number

  /** The folder has already applied the records before `knownUntil`. */
  constructor({ name }: StoreSpec, engine: Engine, knownUntil: number) {
    this.#rowOf = id => engine.get(name, id)
    this.#knownUntil = knownUntil
  }

  takes(id: Id, offset: number, timestampMs: number): boolean {
    if (this.#taken.has(id)) return true
    const row = this.#rowOf(id)
    if (offset < this.#knownUntil) {
      if (row === null) this.deleted.add(id)
      return false
    }
    if (row !== null && readTime(row) > timestampMs) return false
    this.#taken.add(id)
    return true
  }
}

/** Brings the changelog of a running task's table up to date, and says in the task's note when it is. */
export class TableCoverage {
  readonly spec: TableSpec
  readonly #store: StateStore
  readonly #note: { value: number }
  /** The first row that the changelog may lack; null if it has all. */
  #uncopied: Id | null

  constructor(store: StateStore, note: { value: number }, isComplete: boolean, offset: number) {
    this.spec = store.spec as TableSpec
    this.#store = store
    this.#note = note
    this.#uncopied = isComplete ? null : ''
    note.value = isComplete ? offset : -1
  }

  get isComplete(): boolean {
    return this.#uncopied === null
  }

  /** Call it before each commit, once the task is flushed. `offset` is the task's position in the table's topic. */
  prepareCommit(offset: number): void {
    if (this.#uncopied !== null) this.#uncopied = this.#copyFrom(this.#uncopied)
    if (this.isComplete) this.#note.value = offset
  }

  /** Writes some rows again, so that the commit logs them. Returns the next row; null after the last. */
  #copyFrom(first: Id): Id | null {
    const rows: (readonly [Id, Buffer])[] = []
    let bytes = 0
    let next: Id | null = null
    for (const row of this.#store.scan(first, '\u{ffff}')) {
      if (rows.length >= maxCopied.rows || bytes >= maxCopied.bytes) {
        next = row[0]
        break
      }
      rows.push(row)
      bytes += row[1].length
    }
    for (const [id, stored] of rows) this.#store.put(id, stored)
    return next
  }

  /** The table's checkpoint in its topic, after a commit. */
  markAt(offset: number, atMs: number): Mark {
    return { changelog: this.spec.source.changelog, offset, epoch: 0, atMs, isLogged: this.isComplete }
  }
}
