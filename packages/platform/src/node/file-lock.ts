import { access, constants, readFile, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { type FileLock, FileLockedError } from '../disk.ts'
import { backoff, sleep } from '../retry.ts'
import { nodeClock } from './clock.ts'
import { nodeRandom } from './random.ts'

/** SQLITE_BUSY: somebody else has locked the file. */
const busy = 5
/**
 * The number of times to retry taking a lock. An attempt can fail even though no process ends up holding the
 * lock. SQLite takes a lock in several steps, so two simultaneous attempts can both fail. A concurrent
 * `isLocked` call also blocks an attempt for a moment.
 */
const retries = 3
const retrying = { initialMs: 20, maxMs: 100 }

/**
 * The SQLite databases whose locks this process holds. Without this reference, the garbage collector would
 * close a database and so release its lock.
 */
const held = new Set<DatabaseSync>()

/**
 * Locks a file with a record lock (`fcntl`), as Java's `FileChannel.tryLock` does, so that Apache Kafka's
 * brokers see the lock.
 *
 * Node has no API for record locks. But SQLite, which is part of Node, takes such locks on its databases, and
 * an empty file is a valid database. Nothing is ever written to the file. SQLite also works around two
 * weaknesses of plain record locks: they do not exclude a second holder in the same process, and they are
 * released when any descriptor of the file is closed.
 */
export async function lockFile(path: string): Promise<FileLock> {
  // Check first that the folder is writable, so that the caller gets the system's own error. SQLite would
  // report only that it cannot open the file.
  await access(dirname(path), constants.W_OK)
  const sqlite = loadSqlite()
  if (sqlite === undefined) {
    process.emitWarning(
      `${path} is not locked, because this Node.js was built without SQLite: make sure that no other server uses the directory`,
    )
    return { release: () => {} }
  }
  let database = tryLock(sqlite, path)
  for (let retry = 0; database === null; retry++) {
    if (retry === retries) throw new FileLockedError(path, await holderOf(path))
    await sleep(nodeClock, backoff(retrying, retry, nodeRandom))
    database = tryLock(sqlite, path)
  }
  held.add(database)
  return {
    release: () => {
      if (held.delete(database)) database.close()
    },
  }
}

function tryLock({ DatabaseSync }: typeof import('node:sqlite'), path: string): DatabaseSync | null {
  const database = new DatabaseSync(path)
  try {
    // The journal stays in memory: there must be no second file.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
    return database
  } catch (error) {
    database.close()
    if ((error as { errcode?: number }).errcode === busy) return null
    throw error
  }
}

/**
 * Whether some process has locked the file with `lockFile`. Returns null if the file is missing or
 * unreadable, because the answer is then unknown.
 */
export function isLocked(path: string): boolean | null {
  const sqlite = loadSqlite()
  if (sqlite === undefined) return null
  let database: DatabaseSync | undefined
  try {
    database = new sqlite.DatabaseSync(path, { readOnly: true })
    database.exec('PRAGMA schema_version')
    return false
  } catch (error) {
    return (error as { errcode?: number }).errcode === busy ? true : null
  } finally {
    database?.close()
  }
}

/** Loads SQLite at the first lock: commands that lock nothing start without it. */
function loadSqlite(): typeof import('node:sqlite') | undefined {
  const { emitWarning } = process
  // Node 24 warns that its SQLite is experimental. Locks do not depend on the parts that may change.
  process.emitWarning = () => {}
  try {
    return process.getBuiltinModule('node:sqlite')
  } finally {
    process.emitWarning = emitWarning
  }
}

/** The process that holds the lock. Known only on Linux. */
async function holderOf(path: string): Promise<string> {
  try {
    const { ino } = await stat(path)
    // 1: POSIX  ADVISORY  WRITE 4711 fe:00:1048602 0 EOF
    const holder = new RegExp(`POSIX +ADVISORY +WRITE (\\d+) \\w+:\\w+:${ino} `)
    const pid = Number(holder.exec(await readFile('/proc/locks', 'utf8'))?.[1])
    if (pid === process.pid) return 'this process'
    return pid > 0 ? `pid ${pid}` : 'pid unknown'
  } catch {
    return 'pid unknown'
  }
}
