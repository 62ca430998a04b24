import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { RocksDatabase } from '@harperfast/rocksdb-js'
import { directoryMode } from '@vivarium/platform/internal/base'
import { type Changes, type Commit, clearedOrigin, type Engine, type Mark } from '../state/engine.ts'
import type { Id } from '../state/ids.ts'
import { storageError, writingTo } from './folder-error.ts'
import {
  entriesOf,
  keyEncoder,
  keyOf,
  keysBetween,
  metadataKey,
  packValue,
  unpackValue,
} from './rocksdb-keys.ts'

const mebibyte = 1024 * 1024
/** Number of entries that `clear` deletes before it yields to the event loop. */
const clearBatchSize = 10_000

RocksDatabase.config({
  // One limit for the memtables of all tasks and threads of the process.
  writeBufferManagerSize: 96 * mebibyte,
  // Flush the largest memtable of any database. RocksDB's default policy would repeatedly flush the database
  // that is being written, while idle databases keep their memory.
  writeBufferManagerFlushPolicy: 'largestAcrossDBs',
  // We use no RocksDB transactions, so avoid the default validation policy, which allocates 2.5 MB of locks
  // for each database.
  occValidation: 'serial',
})

const options = {
  encoding: 'binary',
  keyEncoder,
  writeBufferSize: 32 * mebibyte,
  maxWriteBufferNumber: 3,
  // One for flushes, one for compactions.
  parallelismThreads: 2,
  maxLogFileSize: mebibyte,
} as const

/**
 * State on disk, in one RocksDB database for each task.
 *
 * Writes go through the write-ahead log without fsync, so a crash or a power failure may lose the most recent
 * writes. This is safe even without RocksDB transactions: an entry is written only after it is committed to
 * its changelog, and a checkpoint (`Mark`) only after its entries. Restoring from the checkpoint therefore
 * overwrites whatever part of a commit has survived.
 */
export class RocksDbEngine implements Engine {
  readonly #folder: string
  readonly #db: RocksDatabase
  /**
   * A second handle to the same database. Writes through this handle bypass the write-ahead log, so that a
   * long restore does not write every entry twice.
   */
  readonly #unlogged: RocksDatabase
  /** Stores with unlogged writes since the last flush. */
  readonly #unflushed = new Set<string>()
  readonly #onClosed: () => void
  /**
   * A lower bound on the ids in each store. Range scans start at this bound, because RocksDB would otherwise
   * step over the tombstones of deleted ids one by one.
   */
  readonly #floors = new Map<string, Id>()

  /** The caller must hold the folder's lock until `onClosed` is called. */
  constructor(folder: string, onClosed: () => void = () => {}) {
    this.#folder = folder
    this.#onClosed = onClosed
    this.#db = RocksDatabase.open(folder, options)
    this.#unlogged = RocksDatabase.open(folder, { ...options, disableWAL: true })
  }

  get(store: string, id: Id): Buffer | null {
    const packed = this.#read(keyOf(store, id))
    return packed === undefined ? null : unpackValue(id, packed)
  }

  #read(key: string): Buffer | undefined {
    try {
      return this.#db.getSync(key)
    } catch (error) {
      throw storageError(`read state from ${this.#folder}`, error as Error)
    }
  }

  *range(store: string, from: Id, to: Id): Generator<readonly [Id, Buffer]> {
    const floor = this.#floors.get(store) ?? ''
    const start = from > floor ? from : floor
    if (start >= to) return
    try {
      const rows = this.#db.getRange({ ...keysBetween(store, start, to), fillCache: true, asyncIO: false })
      for (const entry of entriesOf(store, rows)) if (entry[0] >= start && entry[0] < to) yield entry
    } catch (error) {
      throw storageError(`read state from ${this.#folder}`, error as Error)
    }
  }

  commit({ changes, expired, marks, isBulk = false }: Commit): void {
    writingTo(this.#folder, () => {
      const stores = [...changes.keys(), ...marks.keys()]
      if (isBulk) for (const store of stores) this.#unflushed.add(store)
      else if (stores.some(store => this.#unflushed.has(store))) this.#flushUnlogged()
      const db = isBulk ? this.#unlogged : this.#db
      for (const [store, entries] of changes) this.#write(db, store, entries)
      for (const [store, before] of expired) this.#expire(store, before)
      for (const mark of marks.values())
        db.putSync(metadataKey('mark', mark.changelog), Buffer.from(JSON.stringify(mark)))
    })
  }

  /**
   * Flushes the entries that bypassed the write-ahead log. Otherwise, a crash could lose these entries but
   * keep a later checkpoint that covers them.
   */
  #flushUnlogged(): void {
    this.#db.flushSync()
    this.#unflushed.clear()
  }

  #write(db: RocksDatabase, store: string, entries: Changes): void {
    let floor = this.#floors.get(store) ?? ''
    for (const [id, value] of entries) {
      if (id < floor) floor = id
      if (value === null) db.removeSync(keyOf(store, id))
      else db.putSync(keyOf(store, id), packValue(id, value))
    }
    this.#floors.set(store, floor)
  }

  #expire(store: string, before: Id): void {
    if (before <= (this.#floors.get(store) ?? '')) return
    for (const [id] of this.range(store, '', before)) this.#db.removeSync(keyOf(store, id))
    this.#floors.set(store, before)
  }

  markOf(changelog: string): Mark {
    const text = this.#metadata('mark', changelog)
    return text === null ? { changelog, offset: 0, epoch: 0, atMs: 0 } : (JSON.parse(text) as Mark)
  }

  originOf(changelog: string): string | null {
    return this.#metadata('origin', changelog)
  }

  setOrigin(changelog: string, origin: string): void {
    writingTo(this.#folder, () => this.#db.putSync(metadataKey('origin', changelog), Buffer.from(origin)))
  }

  #metadata(kind: 'mark' | 'origin', changelog: string): string | null {
    return this.#read(metadataKey(kind, changelog))?.toString() ?? null
  }

  async clear(store: string, changelog: string): Promise<void> {
    this.setOrigin(changelog, clearedOrigin)
    writingTo(this.#folder, () => this.#db.removeSync(metadataKey('mark', changelog)))
    let count = 0
    for (const key of this.#db.getKeys(keysBetween(store, '', '\u{ffff}'))) {
      writingTo(this.#folder, () => this.#db.removeSync(key as string))
      if (++count % clearBatchSize === 0) await setImmediate()
    }
  }

  async close(): Promise<void> {
    try {
      this.#unlogged.close()
      // Flush asynchronously first, because the flush in `close` blocks the event loop. Errors can be ignored
      // here, because `close` reports a failed flush.
      await Promise.allSettled([this.#db.flush()])
      if (existsSync(join(this.#folder, 'CURRENT'))) return writingTo(this.#folder, () => this.#db.close())
      // A temporary-file cleaner has deleted the database. The next owner restores the state.
      mkdirSync(this.#folder, { recursive: true, mode: directoryMode })
      this.#db.destroy()
    } finally {
      this.#onClosed()
    }
  }
}
