import {
  ChannelClient,
  type FeedRequest,
  type FeedResponses,
  type FileState,
  feedHeartbeatMs,
  isSameContent,
  type LogFile,
  type LogFiles,
  type LogKind,
} from '@vivarium/log-feed'
import { type Address, type Clock, type Network, sleep } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { CachedTail, maxTailBytes } from './cached-tail.ts'
import { ReadAhead } from './read-ahead.ts'

/**
 * The number of rotated spool files whose last bytes are also cached. A spool is the set of files in which a
 * server buffers its log for monitors. Several files are cached because a server in a crash loop creates a
 * new spool file at every start.
 */
const keptFiles = 8
const keptBytes = 2 ** 19
/** The delay between polls, so that lines written in quick succession arrive in a single response. */
const batchMs = 20
/**
 * The interval between connection attempts. A server that fails at startup waits only briefly for a monitor
 * to fetch its log, so this interval must be much shorter than that wait.
 */
const reconnectMs = 500
const timeoutMs = feedHeartbeatMs + 3_000
/** The free disk space that a source has reported is considered current for this long. */
const diskKnownMs = 60_000

/** A remote log file, with the parts of its content that are cached in memory. */
interface Known {
  inode: string
  sizeBytes: number
  head: Buffer
  gapAfter: string | undefined
  tail: CachedTail
}

/**
 * The current log file. `modifiedMs` is the time at which the file last grew, on the monitor's wall clock.
 */
type Current = Known & { modifiedMs: number }

type News = { value: FeedResponses['follow']; bytes: Buffer }

type Asked<Ask> = Omit<FeedRequest & { ask: Ask }, 'log'>

/**
 * The files of a log on another machine, served by the server itself or by an agent. A long poll delivers new
 * lines as they are written, and older lines are fetched on demand. A reader that falls behind therefore
 * needs no buffer: the lines wait on the source's disk.
 */
export class RemoteLog implements LogFiles {
  isSpool = false
  problem: string | null = 'it has not responded yet'
  readonly #path: string
  readonly #kind: LogKind
  readonly #clock: Clock
  readonly #client: ChannelClient
  #current: Current | null = null
  /**
   * Set when the cached current file is known to have been replaced, until the source reports the new file.
   */
  #replaced: Current | null = null
  #version: Asked<'follow'>['after'] = null
  /** The rotated files, oldest first, keyed by the paths that `rotated` returns. */
  #rotated = new Map<string, Known>()
  #disk: { size: FeedResponses['follow']['disk']; atMs: number } | null = null
  /** The sequence number of the latest `follow` request. */
  #requestNumber = 0
  /** The sequence number of the `follow` request whose response is in the cache. */
  #cachedRequestNumber = 0
  /** Abandons the pending `follow` request, and sends a new request that the source answers at once. */
  #repeatRequest = () => {}

  constructor(path: string, address: Address, kind: LogKind, world: { network: Network; clock: Clock }) {
    this.#path = path
    this.#kind = kind
    this.#clock = world.clock
    this.#client = new ChannelClient(address, world)
  }

  /** Follows the log until the signal is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#client.close())
    for (let waits = false; !signal.aborted; await sleep(this.#clock, waits ? batchMs : reconnectMs, signal))
      try {
        const { value, bytes } = await this.#askForNews(waits)
        // A server that is about to exit stays up only until our next `follow` request acknowledges its last
        // lines. So fetch the last bytes of its rotated files now, before sending that request.
        if (value.isSpool && (!waits || !this.#isCurrent(value.current))) await this.#list(true)
        this.#apply(value, bytes)
        this.#cachedRequestNumber = this.#requestNumber
        waits = true
      } catch (error) {
        reportIfBug(error)
        // Node's error has an empty message if every address of a host name refuses the connection, so fall
        // back to the error code.
        const { message, code } = error as NodeJS.ErrnoException
        this.problem = message || `no connection: ${code}`
        waits = false
      }
  }

  async open(path: string): Promise<LogFile | null> {
    const opened = path === this.#path ? this.#current : this.#rotated.get(path)
    if (opened == null || opened === this.#replaced) return null
    const { inode } = opened
    // Use cached data for a rotated file only if the source is a spool. Other rotated files can still change.
    const known = () =>
      this.#current?.inode === inode
        ? this.#current
        : this.isSpool
          ? this.#rotated.get(this.#pathOf(inode))
          : undefined
    let seenTail = opened.tail
    const ahead = new ReadAhead(
      async (position, length) => (await this.#fetch(opened, position, length)).bytes,
    )
    return {
      inode,
      gapAfter: opened.gapAfter,
      size: async () => known()?.sizeBytes ?? (await this.#fetch(opened, 0, 0)).sizeBytes,
      read: async (into, position) => {
        const file = known()
        const count =
          file === undefined ? copyHead(opened.head, into, position) : copyKnown(file, into, position)
        if (count !== null) {
          // The reader has caught up, unless it merely checks the head of the file.
          if (position > 0) ahead.clear()
          return count
        }
        if (file === undefined) return (await this.#fetch(opened, position, into.length)).bytes.copy(into)
        // A new tail means that the file may have been shortened, and then continued with other lines.
        if (file.tail !== seenTail) ahead.clear()
        seenTail = file.tail
        // Do not read beyond the cached size, although the file may have grown. Otherwise `size` would return
        // less than the reader's position, and the reader would conclude that the file was truncated.
        return ahead.read(into, position, file.sizeBytes)
      },
      close: async () => {},
    }
  }

  async rotated(): Promise<string[]> {
    if (!this.isSpool && this.#disk !== null) {
      await this.#list(false)
      // The file that we have cached as the current file may just have been rotated. If so, mark it as
      // replaced. Otherwise a reader would get the same lines twice: from the cache, and from the rotated
      // copy in the new list.
      await this.#markCurrentIfReplaced()
    }
    return [...this.#rotated.keys()]
  }

  refresh(): () => boolean {
    const outdated = this.#requestNumber
    this.#repeatRequest()
    return () => this.#cachedRequestNumber > outdated
  }

  stat(): Current | null {
    return this.#current
  }

  async disk(): ReturnType<LogFiles['disk']> {
    const disk = this.#disk
    return disk !== null && this.#clock.monotonicMs() - disk.atMs < diskKnownMs ? disk.size : null
  }

  #ask<Ask extends keyof FeedResponses>(request: Asked<Ask>) {
    return this.#client.ask<FeedResponses[Ask]>({ ...request, log: this.#kind }, timeoutMs)
  }

  /**
   * Asks the source for the state of the current file. If `#repeatRequest` is called before the response
   * arrives, this method ignores that response and asks again, to get a newer state.
   */
  async #askForNews(waits: boolean): Promise<News> {
    const interruption = Promise.withResolvers<null>()
    this.#repeatRequest = () => interruption.resolve(null)
    this.#requestNumber++
    const news = await Promise.race([interruption.promise, this.#fetchNews(waits)])
    return news ?? this.#askForNews(false)
  }

  /** Returns the state of the current file, with all of its new bytes if they fit into the cache. */
  async #fetchNews(waits: boolean): Promise<News> {
    const cached = this.#current
    const news = await this.#ask<'follow'>({ ask: 'follow', after: this.#version, waits })
    const { current } = news.value
    if (cached === null || current === null || cached !== this.#current || !this.#isCurrent(current))
      return news
    if (current.sizeBytes - cached.sizeBytes > maxTailBytes) return news
    // After a burst of lines, the response holds only the newest bytes, so fetch the bytes before them.
    const missing: Buffer[] = []
    const end = current.sizeBytes - news.bytes.length
    for (let position = cached.sizeBytes; position < end; ) {
      const { bytes } = await this.#fetch(knownOf(current), position, end - position)
      if (bytes.length === 0) return news
      missing.push(bytes)
      position += bytes.length
    }
    return missing.length === 0 ? news : { ...news, bytes: Buffer.concat([...missing, news.bytes]) }
  }

  async #markCurrentIfReplaced(): Promise<void> {
    const current = this.#current
    if (current === null || current === this.#replaced || current.sizeBytes === 0) return
    if ((await this.#fetch(current, 0, 0)).sizeBytes > 0) return
    this.#replaced = current
    this.#repeatRequest()
    // A `follow` response may have updated the cache during the check, and may be outdated too.
    return this.#markCurrentIfReplaced()
  }

  #pathOf(inode: string): string {
    return `${this.#path}.${inode}`
  }

  /**
   * Whether the source's current file is the file that we have cached. The content is compared too, because a
   * new file can reuse a deleted file's inode.
   */
  #isCurrent(state: FileState | null): boolean {
    const known = this.#current
    if (known === null || state === null) return known === state
    return known.inode === state.inode && isSameContent(known.head.toString('base64'), state.head)
  }

  /**
   * Reads a range of a remote file, identified by its inode. If the file's first bytes no longer match
   * `head`, the file was rewritten or its inode was reused, and the result is empty with size 0.
   */
  async #fetch({ inode, head }: Known, position: number, length: number) {
    const { value, bytes } = await this.#ask<'read'>({ ask: 'read', inode, position, length })
    const isReplaced = value.head !== undefined && !isSameContent(head.toString('base64'), value.head)
    if (value.sizeBytes > 0 && !isReplaced) return { sizeBytes: value.sizeBytes, bytes }
    const path = this.#pathOf(inode)
    if (this.#rotated.get(path)?.head.equals(head)) this.#rotated.delete(path)
    return { sizeBytes: 0, bytes: Buffer.alloc(0) }
  }

  async #list(keepsEnds: boolean): Promise<void> {
    const { value: files } = await this.#ask<'list'>({ ask: 'list' })
    const rotated = new Map<string, Known>()
    for (const [index, state] of files.entries()) {
      const path = this.#pathOf(state.inode)
      const isKept = keepsEnds && index >= files.length - keptFiles
      const file = knownOf(state)
      const before = this.#current?.inode === file.inode ? this.#current : this.#rotated.get(path)
      const isKnown =
        keepsEnds && before !== undefined && isSameContent(state.head, before.head.toString('base64'))
      // If a power loss has shortened the file, the cache holds the only copy of the file's last lines.
      const isShortened = isKnown && before.sizeBytes > file.sizeBytes
      if (isShortened && isKept && before.tail.start <= file.sizeBytes) {
        rotated.set(path, before)
        continue
      }
      if (isKnown) file.gapAfter ??= isShortened ? 'the log file was truncated' : before.gapAfter
      if (isKept) {
        const isCached = isKnown && before !== this.#current && before.sizeBytes === file.sizeBytes
        file.tail =
          isCached && before.tail.start < before.tail.end ? before.tail : await this.#fetchTail(file)
      }
      rotated.set(path, file)
    }
    this.#rotated = rotated
  }

  async #fetchTail(file: Known): Promise<CachedTail> {
    const tail = new CachedTail(Math.max(0, file.sizeBytes - keptBytes))
    tail.append((await this.#fetch(file, tail.start, keptBytes)).bytes)
    return tail
  }

  #apply(
    { current, modifiedMs, ageMs, disk, isSpool, problem }: FeedResponses['follow'],
    bytes: Buffer,
  ): void {
    this.isSpool = isSpool
    this.problem = problem
    this.#version = current && { inode: current.inode, sizeBytes: current.sizeBytes, modifiedMs }
    this.#disk = { size: disk, atMs: this.#clock.monotonicMs() }
    const before = this.#current
    const file = current && knownOf(current)
    const isSameFile = current !== null && this.#isCurrent(current)
    this.#replaced = null
    if (isSameFile && before!.sizeBytes === file!.sizeBytes) return
    this.#current = file && { ...file, modifiedMs: this.#clock.wallMs() - ageMs }
    if (this.#current === null) return
    const position = this.#current.sizeBytes - bytes.length
    this.#current.tail =
      isSameFile && before!.sizeBytes === position ? before!.tail : new CachedTail(position)
    this.#current.tail.append(bytes)
  }
}

function knownOf({ inode, sizeBytes, head, gapAfter }: FileState): Known {
  return { inode, sizeBytes, head: Buffer.from(head, 'base64'), gapAfter, tail: new CachedTail(sizeBytes) }
}

/**
 * Copies the requested bytes from memory and returns their number. Returns null if they must be fetched from
 * the source.
 */
function copyKnown({ head, tail, sizeBytes }: Known, into: Buffer, position: number): number | null {
  if (position >= sizeBytes) return 0
  return tail.read(into, position) ?? copyHead(head, into.subarray(0, sizeBytes - position), position)
}

function copyHead(head: Buffer, into: Buffer, position: number): number | null {
  return position + into.length <= head.length ? head.copy(into, 0, position) : null
}
