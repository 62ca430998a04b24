// Earlier releases kept the state of a task in an LMDB environment: one database for each store, and two for
// bookkeeping.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { type Database, open, type Transaction } from 'lmdb'
import type { Engine } from '../state/engine.ts'
import type { Id } from '../state/ids.ts'

const offsetsName = ' offsets'
const longKeysName = ' long keys'
const binary = { keyEncoding: 'binary', encoding: 'binary' } as const
/** Bytes to copy before yielding to the event loop. */
const batchBytes = 1024 * 1024

/**
 * Whether the LMDB environment can be trusted. It was written without fsync, so a power failure may have
 * damaged it.
 */
export function isIntact(folder: string): boolean {
  const [bootIdFile, marker] = ['/proc/sys/kernel/random/boot_id', join(folder, 'written-since')]
  // Systems without a boot id synced every commit.
  if (!existsSync(bootIdFile)) return true
  const writtenSince = existsSync(marker) ? readFileSync(marker, 'utf8') : ''
  return writtenSince === 'on disk' || writtenSince.startsWith(readFileSync(bootIdFile, 'utf8'))
}

/** Copies all entries, and then their checkpoints, into an empty engine. */
export async function migrate(folder: string, engine: Engine): Promise<void> {
  const root = open<Buffer, Buffer>({ path: folder, ...binary, maxDbs: 201, readOnly: true })
  try {
    const names = Array.from(root.getKeys(), key => key.toString().replace(/\0$/, ''))
    const databases = new Map(names.map(name => [name, root.openDB<Buffer, Buffer>({ name, ...binary })]))
    // One snapshot, because an instance of the earlier release may still be writing.
    const transaction = root.useReadTransaction()
    try {
      for (const [name, database] of databases)
        if (name !== offsetsName) await copyEntries(name, rowsOf(database, transaction), engine)
      const offsets = databases.get(offsetsName)
      if (offsets !== undefined) copyMarks(rowsOf(offsets, transaction), engine)
    } finally {
      transaction.done()
    }
  } finally {
    await root.close()
  }
}

type Row = readonly [key: Id, value: Buffer]

/** Keys begin with an extra byte, because LMDB has no empty ones. */
function* rowsOf(database: Database<Buffer, Buffer>, transaction: Transaction): Generator<Row> {
  for (const { key, value } of database.getRange({ transaction })) yield [key.toString('latin1', 1), value]
}

async function copyEntries(name: string, rows: Iterable<Row>, engine: Engine): Promise<void> {
  let bytes = 0
  for (const [key, value] of rows) {
    const [store, id, stored] = name === longKeysName ? longEntry(key, value) : [name, key, value]
    engine.commit({ changes: new Map([[store, new Map([[id, stored]])]]), expired: none, marks: none })
    bytes += key.length + value.length
    if (bytes < batchBytes) continue
    bytes = 0
    await setImmediate()
  }
}

/**
 * Decodes an entry with a long id. The entry's key begins with the store's name and a space. The entry's
 * value begins with the length of the id, followed by the id.
 */
function longEntry(key: Id, value: Buffer): [store: string, id: Id, stored: Buffer] {
  const idEnd = 4 + value.readUInt32BE(0)
  return [key.slice(0, key.indexOf(' ')), value.toString('latin1', 4, idEnd), value.subarray(idEnd)]
}

/**
 * Copies the changelog checkpoints from LMDB to `engine`. In LMDB, the key of a checkpoint's offset is the
 * changelog's name, and the key of each other field is that name plus a suffix.
 */
function copyMarks(rows: Iterable<Row>, engine: Engine): void {
  const facts = new Map(Array.from(rows, ([key, value]) => [key, value.toString()]))
  for (const [key, text] of facts)
    if (key.endsWith(' origin')) engine.setOrigin(key.slice(0, -' origin'.length), text)
  for (const changelog of facts.keys().filter(key => !key.includes(' '))) {
    const number = (suffix: string) => Number(facts.get(changelog + suffix) ?? 0)
    const mark = { changelog, offset: number(''), epoch: number(' epoch'), atMs: number(' time') }
    engine.commit({ changes: none, expired: none, marks: new Map([[changelog, mark]]) })
  }
}

const none: ReadonlyMap<string, never> = new Map<string, never>()
