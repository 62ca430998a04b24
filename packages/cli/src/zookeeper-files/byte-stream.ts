import { createReadStream } from 'node:fs'
import { createGunzip } from 'node:zlib'
import { ToolError } from '../tool/tool.ts'

/** The file ended before the wanted bytes. */
export class EndOfFile extends Error {
  override name = 'EndOfFile'
}

/** Maximum length that a file may claim for a field. Servers accept far less. */
const maxFieldBytes = 256 * 1024 * 1024

/**
 * Reads a transaction log from front to back. Allocates memory only for bytes that exist in the file, even if
 * a read asks for more.
 */
export class ByteStream implements AsyncDisposable {
  readonly #source: AsyncIterator<Buffer>
  #chunks: Buffer[] = []
  #available = 0

  private constructor(source: AsyncIterator<Buffer>) {
    this.#source = source
  }

  /** Opens a file. A `.gz` file is decompressed. */
  static open(path: string): ByteStream {
    const file = createReadStream(path, { highWaterMark: 256 * 1024 })
    const stream = path.endsWith('.gz') ? file.pipe(createGunzip()) : file
    if (stream !== file) file.on('error', error => stream.destroy(error))
    return new ByteStream(stream[Symbol.asyncIterator]())
  }

  async take(length: number): Promise<Buffer> {
    if (length < 0 || length > maxFieldBytes) throw new ToolError(`a field claims to have ${length} bytes`)
    while (this.#available < length) {
      const { done, value } = await this.#source.next()
      if (done === true) throw new EndOfFile()
      this.#chunks.push(value)
      this.#available += value.length
    }
    const all = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks)
    this.#chunks = length < all.length ? [all.subarray(length)] : []
    this.#available -= length
    return all.subarray(0, length)
  }

  async int(): Promise<number> {
    return (await this.take(4)).readInt32BE(0)
  }

  async long(): Promise<bigint> {
    return (await this.take(8)).readBigInt64BE(0)
  }

  /** Reads bytes that follow their length. A length of −1 means null. */
  async buffer(): Promise<Buffer | null> {
    const length = await this.int()
    return length === -1 ? null : this.take(length)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.()
  }
}
