import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { open as openFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Database, open, type RootDatabase } from 'lmdb'
import type { Changes, Commit, Engine, Mark } from './engine.ts'
import { writingTo } from './folder-error.ts'
import type { Id } from './ids.ts'
import { keyOf, keysBetween, LongEntries, longestId } from './lmdb-keys.ts'

const offsetsName = ' offsets'
const longName = ' long keys'
const onDisk = 'on disk'

/** Identifies the present run of the machine. Only Linux has this file. */
const bootIdFile = '/proc/sys/kernel/random/boot_id'
const bootId = existsSync(bootIdFile) ? readFileSync(bootIdFile, 'utf8') : null
/** Entries in one transaction of a restore. LMDB keeps all pages that a transaction changes in memory. */
const loadedAtOnce = 8_192
const append = { append: true }
/** The numbers of a mark, and the text after the changelog's name in their keys. Names of topics have no spaces. */
const markKeys = { offset: '', epoch: ' epoch', atMs: ' time' } as const
type MarkPart = keyof typeof markKeys
const markParts = Object.keys(markKeys) as MarkPart[]

/**
 * State on disk, in one LMDB environment for each task. A commit is one transaction over all stores and the changelog offsets.
 * It does not wait for the disk: the state survives a crash of the process and a clean shutdown of the machine. After a power
 * failure, it is restored from its changelog.
 */
export class LmdbEngine implements Engine {
  readonly #root: RootDatabase<Buffer, Buffer>
  readonly #stores = new Map<string, Database<Buffer, Buffer>>()
  readonly #long: LongEntries
  readonly #folder: string
  /** File that contains the run of the machine since which the data may not be on the disk, or a note that it is. */
  readonly #marker: string
  /** The text that this engine has written there. */
  readonly #signature = `${bootId}${randomUUID()}`
  /** By changelog: the offset that this engine has last read or written. */
  readonly #knownOffsets = new Map<string, number>()

  constructor(folder: string) {
    this.#folder = folder
    this.#marker = join(folder, 'written-since')
    const writtenSince = existsSync(this.#marker) ? readFileSync(this.#marker, 'utf8') : null
    if (bootId !== null && writtenSince !== onDisk && !writtenSince?.startsWith(bootId))
      rmSync(folder, { recursive: true, force: true })
    mkdirSync(folder, { recursive: true })
    if (bootId !== null) writeFileSync(this.#marker, this.#signature, { flush: true })
    this.#root = open<Buffer, Buffer>({
      path: folder,
      keyEncoding: 'binary',
      encoding: 'binary',
      maxDbs: 201,
      noSync: bootId !== null,
    })
    this.#long = new LongEntries(this.#open(longName))
  }

  get(store: string, id: Id): Buffer | null {
    if (id.length > longestId) return this.#long.get(store, id)
    return this.#open(store).get(keyOf(id)) ?? null
  }

  *range(store: string, from: Id, to: Id): Generator<readonly [Id, Buffer]> {
    const long = this.#long.range(store, from, to).reverse()
    for (const { key, value } of this.#open(store).getRange(keysBetween(from, to))) {
      const id = key.toString('latin1', 1)
      while (long.length > 0 && long.at(-1)![0] < id) yield long.pop()!
      if (id >= from) yield [id, value]
    }
    yield* long.reverse()
  }

  commit({ changes, expired, marks }: Commit): void {
    for (const name of [offsetsName, ...changes.keys(), ...expired.keys()]) this.#open(name)
    this.#inTransaction(() => {
      const overtaken = new Set([...marks].flatMap(([name, mark]) => (this.#isOvertaken(mark) ? [name] : [])))
      for (const [name, entries] of changes)
        if (!overtaken.has(name)) this.#write(name, [...entries.keys()].sort(), entries)
      for (const [name, before] of expired) {
        const store = this.#open(name)
        for (const key of store.getKeys(keysBetween('', before))) store.removeSync(key)
        this.#long.removeBefore(name, before)
      }
      for (const [name, mark] of marks) if (!overtaken.has(name)) this.#setMark(mark)
    })
  }

  load(name: string, entries: Changes, mark: Mark): void {
    for (const one of [offsetsName, name]) this.#open(one)
    const ids = [...entries.keys()].sort()
    for (let from = 0; from <= ids.length; from += loadedAtOnce)
      this.#inTransaction(() => {
        if (this.#isOvertaken(mark)) return
        this.#write(name, ids.slice(from, from + loadedAtOnce), entries)
        if (from + loadedAtOnce > ids.length) this.#setMark(mark)
      })
  }

  /** Whether an instance with the same folder has stored a later state. This one may have stood still while it lost the task. */
  #isOvertaken({ changelog, offset }: Mark): boolean {
    const stored = this.#numberOf(changelog, 'offset')
    return stored > offset && stored !== this.#knownOffsets.get(changelog)
  }

  #write(name: string, sorted: readonly Id[], entries: Changes): void {
    const store = this.#open(name)
    const last = [...store.getKeys({ reverse: true, limit: 1 })][0]
    // Sorted keys share pages. Keys after the last one fill their pages, others leave them half empty.
    for (const id of sorted) {
      const value = entries.get(id)!
      const key = keyOf(id)
      if (id.length > longestId) this.#long.set(name, id, value)
      else if (value === null) store.removeSync(key)
      else if (last === undefined || key.compare(last) > 0) store.putSync(key, value, append)
      else store.putSync(key, value)
    }
  }

  markOf(changelog: string): Mark {
    const read = (part: MarkPart) => this.#numberOf(changelog, part)
    const mark = { changelog, offset: read('offset'), epoch: read('epoch'), atMs: read('atMs') }
    this.#knownOffsets.set(changelog, mark.offset)
    return mark
  }

  #numberOf(changelog: string, part: MarkPart): number {
    return Number(this.#open(offsetsName).get(keyOf(changelog + markKeys[part])) ?? 0)
  }

  #setMark(mark: Mark): void {
    for (const part of markParts)
      this.#open(offsetsName).putSync(keyOf(mark.changelog + markKeys[part]), Buffer.from(`${mark[part]}`))
    this.#knownOffsets.set(mark.changelog, mark.offset)
  }

  originOf(changelog: string): string | null {
    return this.#open(offsetsName).get(originKey(changelog))?.toString() ?? null
  }

  setOrigin(changelog: string, origin: string): void {
    const offsets = this.#open(offsetsName)
    this.#inTransaction(() => void offsets.putSync(originKey(changelog), Buffer.from(origin)))
  }

  clear(store: string, changelog: string): void {
    this.#knownOffsets.delete(changelog)
    const [entries, offsets] = [this.#open(store), this.#open(offsetsName)]
    this.#inTransaction(() => {
      entries.clearSync()
      this.#long.removeBefore(store, '\u{ffff}')
      for (const part of markParts) offsets.removeSync(keyOf(changelog + markKeys[part]))
    })
  }

  async close(): Promise<void> {
    await this.#root.close()
    const dataFile = join(this.#folder, 'data.mdb')
    // Programs that clean up temporary files may have deleted these. The next owner then restores the state.
    if (bootId === null || ![dataFile, this.#marker].every(file => existsSync(file))) return
    const data = await openFile(dataFile, 'r+')
    await data.sync()
    await data.close()
    // The next owner of the task may share the folder, and be writing already.
    if (readFileSync(this.#marker, 'utf8') === this.#signature) writeFileSync(this.#marker, onDisk)
  }

  #inTransaction(write: () => void): void {
    writingTo(this.#folder, () => this.#root.transactionSync(write))
  }

  #open(name: string): Database<Buffer, Buffer> {
    let store = this.#stores.get(name)
    if (store === undefined) {
      const options = { name, keyEncoding: 'binary', encoding: 'binary' } as const
      store = writingTo(this.#folder, () => this.#root.openDB<Buffer, Buffer>(options))
      this.#stores.set(name, store)
    }
    return store
  }
}

function originKey(changelog: string): Buffer {
  return keyOf(`${changelog} origin`)
}
