import type { Address, Clock, Listener, Network } from '@vivarium/platform'
import { sleep } from '@vivarium/platform'
import { type Reply, serveChannel } from './channel.ts'
import { type LogFile, type LogFiles, nameByInode, type TrackedLog } from './log-files.ts'

/**
 * The kind of server that writes a log. The kind identifies the log in requests, because a port serves at
 * most one log of each kind.
 */
export type LogKind = 'zookeeper' | 'broker'

export interface FedLog {
  path: string
  files: LogFiles
  /**
   * Returns the reason why new lines may be missing from the log files, or null if the files are complete.
   */
  problem?(): string | null
}

/** Describes one log file. `head` holds the first bytes of the file, encoded as Base64. */
export interface FileState {
  inode: string
  sizeBytes: number
  head: string
  /** The reason why lines may be missing between this file and the next file. */
  gapAfter?: string | undefined
}

/**
 * Identifies a version of a file. The modification time reveals a file that was rewritten to the same size.
 */
type FileVersion = Pick<FileState, 'inode' | 'sizeBytes'> & { modifiedMs: number | null }

export type FeedRequest = { log: LogKind } & (
  | { ask: 'follow'; after: FileVersion | null; waits: boolean }
  | { ask: 'list' }
  | { ask: 'read'; inode: string; position: number; length: number }
)

export interface FeedResponses {
  /**
   * The response to a `follow` request. The binary payload holds the bytes of the current log file that the
   * monitor has not seen. If they exceed a size limit, the payload holds only the newest of them.
   */
  follow: {
    current: FileState | null
    /**
     * `modifiedMs` is the modification time of the current log file, and `ageMs` is the time that has passed
     * since then. Both are measured by the clock of the machine that serves the log.
     */
    modifiedMs: number | null
    ageMs: number
    disk: { totalBytes: number; freeBytes: number } | null
    isSpool: boolean
    problem: string | null
  }
  /** The rotated files, oldest first. */
  list: FileState[]
  /**
   * The response to a `read` request. The binary payload holds the requested bytes. `sizeBytes` is 0 if the
   * file no longer exists. `head` holds the file's first bytes, so that the monitor can check that the inode
   * still has the expected content. A sender may leave `head` out.
   */
  read: { sizeBytes: number; head?: string }
}

/** A `follow` request is answered after this time, even if the log has not changed. */
export const feedHeartbeatMs = 5_000
/**
 * The interval for polling the log, which is needed because network file systems send no change
 * notifications.
 */
const pollMs = 1_000
const maxReadBytes = 2 ** 20
const headBytes = 256
const maxRotated = 1_000
/**
 * Maximum number of attempts to list the log files. A listing is retried if a rotation happens while it runs.
 */
const maxListings = 5

/**
 * Serves log files to monitors. Each monitor keeps its own read position, so any number of monitors can read
 * independently. A request names a kind of log and an inode, never a path, so a client cannot read any other
 * file.
 */
export class LogFeed {
  readonly #logs: ReadonlyMap<string, FedLog>
  readonly #tracked = new Map<string, TrackedLog>()
  readonly #world: { network: Network; clock: Clock }
  /**
   * The most recent `follow` request of each connected monitor. The request shows how far that monitor has
   * read.
   */
  readonly #followers = new Map<AbortSignal, FeedRequest & { ask: 'follow' }>()

  constructor(logs: ReadonlyMap<LogKind, FedLog>, world: { network: Network; clock: Clock }) {
    this.#logs = logs
    this.#world = world
  }

  /**
   * Starts serving the logs. Rotations are tracked until the listener is closed, even while no monitor is
   * connected.
   */
  async listen(address: Address): Promise<Listener> {
    const listener = await serveChannel(this.#world, address, 1024, closed => {
      closed.addEventListener('abort', () => this.#followers.delete(closed))
      return request => this.#answer(request as FeedRequest, closed)
    })
    for (const [kind, { path, files }] of this.#logs)
      if (files.track !== undefined) this.#tracked.set(kind, files.track(path))
    return {
      address: listener.address,
      close: () => {
        for (const tracked of this.#tracked.values()) tracked.close()
        this.#tracked.clear()
        return listener.close()
      },
    }
  }

  /**
   * Resolves when at least `minFollowers` monitors are connected, and every connected monitor has read to the
   * end of the log.
   */
  async untilDelivered(minFollowers: number): Promise<void> {
    const isDelivered = () =>
      this.#followers.size >= minFollowers &&
      this.#followers.values().every(({ log, after }) => !hasChanged(this.#logs.get(log)!, after))
    while (!isDelivered()) await sleep(this.#world.clock, 5)
  }

  async #answer(request: FeedRequest, closed: AbortSignal): Promise<Reply> {
    const log = this.#logs.get(request?.log)
    if (log === undefined)
      throw new Error(`this port serves only the log of ${[...this.#logs.keys()].join(' and ')}`)
    const tracked = this.#tracked.get(request.log)
    if (request.ask === 'list') return { value: await list(log.path, tracked ?? log.files) }
    if (request.ask === 'read') return read(log, tracked, request)
    if (request.ask !== 'follow')
      throw new Error('the server or agent does not know this request; upgrade it to the monitor’s release')
    this.#followers.set(closed, request)
    if (request.waits) await this.#untilChanged(log, request.after, closed)
    return this.#news(log, tracked ?? log.files, request.after)
  }

  async #untilChanged(log: FedLog, after: Seen, closed: AbortSignal): Promise<void> {
    const { clock } = this.#world
    const endMs = clock.monotonicMs() + feedHeartbeatMs
    let change = new AbortController()
    const unwatch = log.files.watch?.(log.path, () => change.abort())
    try {
      while (!closed.aborted && clock.monotonicMs() < endMs && !hasChanged(log, after)) {
        change = new AbortController()
        await sleep(clock, pollMs, change.signal)
      }
    } finally {
      unwatch?.()
    }
  }

  async #news(
    { path, files, problem }: FedLog,
    opener: Opener,
    after: Seen,
  ): Promise<Reply<FeedResponses['follow']>> {
    const now = this.#world.clock.wallMs()
    const modifiedMs = files.stat?.(path)?.modifiedMs ?? null
    const about = {
      modifiedMs,
      ageMs: Math.max(0, now - (modifiedMs ?? now)),
      disk: await files.disk(path),
      isSpool: files.isSpool === true,
      problem: problem?.() ?? null,
    }
    const news = await withFile(opener, path, async file => {
      const current = await stateOf(file)
      const { inode, sizeBytes } = current
      const seenBytes = after?.inode === inode && after.sizeBytes <= sizeBytes ? after.sizeBytes : 0
      const from = Math.max(0, seenBytes, sizeBytes - maxReadBytes)
      const bytes = await bytesOf(file, from, sizeBytes - from)
      // Discard the bytes if the file was truncated during the read, because they may come from the file's
      // new content.
      const now = await stateOf(file)
      if (!isSameContent(current.head, now.head)) return { value: { ...about, current: now } }
      return { value: { ...about, current: { ...current, sizeBytes: from + bytes.length } }, bytes }
    })
    return news ?? { value: { ...about, current: null } }
  }
}

type Seen = FileVersion | null
type Opener = Pick<LogFiles, 'open' | 'rotated'>

/**
 * Whether a file still has the same content, apart from appended data. `earlier` and `later` are the file's
 * first bytes at two points in time, encoded as Base64.
 */
export function isSameContent(earlier: string, later: string): boolean {
  const before = Buffer.from(earlier, 'base64')
  return before.equals(Buffer.from(later, 'base64').subarray(0, before.length))
}

function hasChanged({ path, files }: FedLog, after: Seen): boolean {
  const stat = files.stat?.(path)
  return (['inode', 'sizeBytes', 'modifiedMs'] as const).some(key => stat?.[key] !== after?.[key])
}

/**
 * Lists the rotated files of a log. If a file disappears during the listing, the listing starts again,
 * because the monitor would never read a file that is missing from the list.
 */
async function list(path: string, files: Opener): Promise<FeedResponses['list']> {
  for (let attempt = 0; attempt < maxListings; attempt++) {
    const states: (FileState | null)[] = []
    for (const name of (await files.rotated(path)).slice(-maxRotated))
      states.push(await withFile(files, name, stateOf))
    if (states.every(state => state !== null)) return states
  }
  throw new Error(`${path} is rotated faster than its files can be listed`)
}

async function read(
  { path, files }: FedLog,
  tracked: TrackedLog | undefined,
  { inode, position, length }: FeedRequest & { ask: 'read' },
): Promise<Reply<FeedResponses['read']>> {
  if (![position, length].every(number => Number.isSafeInteger(number) && number >= 0))
    throw new Error('position and length must be whole numbers')
  const readIf = (name: string) =>
    withFile(tracked ?? files, name, async file => {
      if (file.inode !== inode) return null
      const bytes = await bytesOf(file, position, Math.min(length, maxReadBytes))
      const { sizeBytes, head } = await stateOf(file)
      return { value: { sizeBytes, head }, bytes }
    })
  const gone = { value: { sizeBytes: 0 } }
  if (tracked !== undefined) return (await readIf(nameByInode(path, inode))) ?? gone
  let found = await readIf(path)
  // Search up to twice, because a rotation may rename the file during the first search.
  for (let search = 0; search < 2 && found === null; search++)
    for (const name of (await files.rotated(path)).toReversed()) found ??= await readIf(name)
  return found ?? gone
}

async function stateOf(file: LogFile): Promise<FileState> {
  const sizeBytes = await file.size()
  const head = await bytesOf(file, 0, Math.min(sizeBytes, headBytes))
  return { inode: file.inode, sizeBytes, head: head.toString('base64'), gapAfter: file.gapAfter }
}

async function bytesOf(file: LogFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length)
  return length === 0 ? bytes : bytes.subarray(0, await file.read(bytes, position))
}

async function withFile<T>(
  files: Opener,
  path: string,
  use: (file: LogFile) => Promise<T>,
): Promise<T | null> {
  const file = await files.open(path)
  try {
    return file === null ? null : await use(file)
  } finally {
    await file?.close()
  }
}
