import { constants, createGunzip, type Gunzip, gunzipSync } from 'node:zlib'

/** Reads the compressed bytes, as `LogFile.read` does. */
type ReadAt = (into: Buffer, position: number) => Promise<number>

/**
 * The state of one sequential read through the gzip file. `bytes` is the most recently decompressed chunk,
 * and `position` is that chunk's offset in the uncompressed content.
 */
interface Cursor {
  stream: Gunzip
  parts: AsyncIterator<Buffer>
  position: number
  bytes: Buffer
}

/**
 * Four cursors are enough for two monitors that each read the log twice: once to evaluate rules, and once to
 * publish the lines.
 */
const maxCursors = 4
const partBytes = 64 * 1024

/**
 * Decompresses the first bytes of a gzip file, which need not be complete. Returns null if the bytes are not
 * gzip data.
 */
export function gunzipHead(compressed: Buffer): Buffer | null {
  try {
    return gunzipSync(compressed, { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    // The bytes are not valid gzip data. Return null, so that the caller reports the file as unreadable.
    return null
  }
}

/**
 * Reads the content of a gzip file by position. gzip can only be read from its start, so each reader gets a
 * cursor that continues where its last read ended. A sequential reader thus decompresses the file once.
 */
export class GzipContent {
  /**
   * The uncompressed size; null until the file has been read to its end. The size in the gzip trailer cannot
   * be used, because it wraps at 4 GiB.
   */
  sizeBytes: number | null = null
  /** The decompression error if the file is corrupt or truncated; null if no error has occurred so far. */
  damage: string | null = null
  readonly #readAt: ReadAt
  /** The open cursors, ordered from least to most recently used. */
  #cursors: Cursor[] = []
  #reading: Promise<unknown> = Promise.resolve()

  constructor(readAt: ReadAt) {
    this.#readAt = readAt
  }

  read(into: Buffer, position: number): Promise<number> {
    const reading = this.#reading.then(() => this.#read(into, position))
    this.#reading = reading.catch(() => {})
    return reading
  }

  /** Frees all decompression cursors. A later read creates a new cursor. */
  release(): void {
    for (const { stream } of this.#cursors.splice(0)) stream.destroy()
  }

  async #read(into: Buffer, position: number): Promise<number> {
    if (position >= (this.sizeBytes ?? Number.POSITIVE_INFINITY)) return 0
    const cursor = this.#cursorFor(position)
    let count = 0
    while (count < into.length) {
      const skipped = position + count - cursor.position
      if (skipped < cursor.bytes.length) count += cursor.bytes.copy(into, count, skipped)
      else if (!(await this.#advance(cursor))) break
    }
    return count
  }

  /** Decompresses the cursor's next chunk. Returns false at the end of the file. */
  async #advance(cursor: Cursor): Promise<boolean> {
    cursor.position += cursor.bytes.length
    cursor.bytes = Buffer.alloc(0)
    try {
      const { done, value } = await cursor.parts.next()
      if (!done) {
        cursor.bytes = value
        return true
      }
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      this.#cursors = this.#cursors.filter(other => other !== cursor)
      // A disk error may be temporary, so only a zlib error marks the end of the content.
      if (!code?.startsWith('Z_')) throw error
      this.damage = message
    }
    this.sizeBytes = cursor.position
    return false
  }

  #cursorFor(position: number): Cursor {
    const [nearest] = this.#cursors
      .filter(candidate => candidate.position <= position)
      .sort((a, b) => b.position - a.position)
    const cursor = nearest ?? this.#newCursor()
    this.#cursors = [...this.#cursors.filter(other => other !== cursor), cursor]
    if (this.#cursors.length > maxCursors) this.#cursors.shift()!.stream.destroy()
    return cursor
  }

  #newCursor(): Cursor {
    const stream = createGunzip({ chunkSize: partBytes })
    this.#feed(stream).catch(error => stream.destroy(error))
    return { stream, parts: stream[Symbol.asyncIterator](), position: 0, bytes: Buffer.alloc(0) }
  }

  /**
   * Feeds the compressed file into the gunzip stream. Each write waits until its decompressed output has been
   * consumed, which bounds the memory use.
   */
  async #feed(stream: Gunzip): Promise<void> {
    for (let position = 0; !stream.destroyed; ) {
      const part = Buffer.allocUnsafe(partBytes)
      const count = await this.#readAt(part, position)
      if (count === 0) return void stream.end()
      position += count
      await new Promise(written => stream.write(part.subarray(0, count), written))
    }
  }
}
