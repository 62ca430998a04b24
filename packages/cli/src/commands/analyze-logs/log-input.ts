import { type FileHandle, open } from 'node:fs/promises'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { getBOMEncoding } from '@exodus/bytes/encoding.js'
import { ToolError } from '../../tool/tool.ts'

export interface LogInput {
  modifiedMs: number
  /** The content of the log, in UTF-8. Iteration throws a ToolError if the log cannot be read to the end. */
  chunks: AsyncIterable<Buffer>
}

/** The number of leading bytes that are needed to detect the file type. */
const headBytes = 4
/**
 * The first bytes of file types that users may mistake for a text log, each with a message that says how to
 * read such a file.
 */
const otherFiles: readonly (readonly [hex: string, problem: string])[] = [
  ['5a4b4c47', 'is a transaction log of ZooKeeper; print it with vivarium zkTxnLogToolkit'],
  ['5a4b534e', 'is a snapshot of ZooKeeper; print it with vivarium zkSnapShotToolkit'],
  ['28b52ffd', 'is compressed with zstd; pipe it through zstdcat'],
  ['fd377a58', 'is compressed with xz; pipe it through xzcat'],
  ['425a68', 'is compressed with bzip2; pipe it through bzcat'],
  ['504b0304', 'is a zip archive; pipe it through unzip -p'],
  ['4c504b53', 'is a journal of systemd; pipe in the output of journalctl --file'],
]

/**
 * Opens a log file, or standard input if the path is `-`. The input may be compressed with gzip and may be
 * encoded in UTF-16, as PowerShell's output is.
 */
export async function openLog(path: string, stdin: NodeJS.ReadableStream): Promise<LogInput> {
  if (path === '-') return { modifiedMs: Date.now(), chunks: textOf('Standard input', stdin) }
  try {
    const file = await open(path)
    const stats = await file.stat()
    if (!stats.isDirectory()) return { modifiedMs: stats.mtimeMs, chunks: textOfFile(path, file) }
    await file.close()
  } catch (error) {
    throw new ToolError(`${path} cannot be read: ${(error as Error).message}`)
  }
  throw new ToolError(`${path} is a directory; name the log files in it`)
}

/**
 * Yields the text of a file. Always closes the file, even if its type is rejected or the caller stops reading
 * early.
 */
async function* textOfFile(path: string, file: FileHandle): AsyncGenerator<Buffer> {
  try {
    yield* textOf(path, file.createReadStream())
  } finally {
    await file.close()
  }
}

async function* textOf(name: string, stream: AsyncIterable<string | Buffer>): AsyncGenerator<Buffer> {
  try {
    const { head, chunks } = await peek(stream)
    const hex = head.toString('hex')
    const marked = getBOMEncoding(head)
    const [, problem] = otherFiles.find(([start]) => hex.startsWith(start)) ?? []
    if (problem !== undefined) throw new ToolError(`${name} ${problem}`)
    // The pipeline's callback can ignore errors, because they also reach the gunzip stream that `textOf`
    // reads.
    if (hex.startsWith('1f8b'))
      yield* textOf(
        name,
        pipeline(Readable.from(chunks), createGunzip(), () => {}),
      )
    else if (marked !== null) {
      const decoder = new TextDecoder(marked)
      for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }))
    } else yield* chunks
  } catch (error) {
    throw error instanceof ToolError
      ? error
      : new ToolError(`${name} cannot be read: ${(error as Error).message}`)
  }
}

/**
 * Returns the first bytes of a stream, and an iterator over the whole stream, including those first bytes.
 */
async function peek(stream: AsyncIterable<string | Buffer>) {
  const iterator = stream[Symbol.asyncIterator]()
  let first = Buffer.alloc(0)
  while (first.length < headBytes) {
    const { value, done } = await iterator.next()
    if (done === true) break
    first = Buffer.concat([first, Buffer.from(value)])
  }
  async function* chunks(): AsyncGenerator<Buffer> {
    yield first
    for await (const chunk of { [Symbol.asyncIterator]: () => iterator })
      yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk
  }
  return { head: first.subarray(0, headBytes), chunks: chunks() }
}
