import { PassThrough } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { splitLines } from '@vivarium/platform'
import { unreadableInput } from './standard-input.ts'

/** Turns the chunks of a stream into text, as Node's StringDecoder does. */
export interface Decoder {
  write(chunk: Buffer): string
  end(): string
  /** Set if the input cannot be decoded beyond the text that has been returned. */
  readonly failure?: Error | null
}

/**
 * Splits standard input into lines. As in Java, a line ends at LF, CR or CRLF. Node's readline is not used, because
 * it also ends a line at U+2028, which may occur inside JSON.
 */
export class Lines implements AsyncIterable<string> {
  readonly #input: NodeJS.ReadableStream
  readonly #bytes = new PassThrough()
  readonly #decoder: Decoder
  #isClosed = false
  #readError: Error | null = null

  constructor(input: NodeJS.ReadableStream, decoder: Decoder = new StringDecoder('utf8')) {
    this.#decoder = decoder
    this.#input = input
    input.pipe(this.#bytes)
    // A pipe does not pass errors on. The lines that have arrived before the error are still yielded.
    input.on('error', error => {
      this.#readError = error
      this.#bytes.end()
    })
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<string> {
    for await (const lines of this.chunks()) yield* lines
  }

  /** Yields the lines that have arrived together, which is much faster than one at a time. */
  async *chunks(): AsyncGenerator<string[]> {
    const decoder = this.#decoder
    let begun = ''
    let isAfterCr = false
    for await (const chunk of this.#bytes) {
      const decoded = decoder.write(chunk as Buffer)
      if (decoded === '' && !decoder.failure) continue
      // This LF belongs to the CR at the end of the previous chunk.
      const text: string = isAfterCr && decoded[0] === '\n' ? decoded.slice(1) : decoded
      isAfterCr = text.endsWith('\r')
      const lines = splitLines(text)
      lines[0] = begun + lines[0]
      begun = lines.pop()!
      if (lines.length > 0) yield lines
      if (decoder.failure) throw decoder.failure
    }
    // Ctrl-C also ends the program that writes to a pipe, and Node may see that end first. Two turns of the event loop
    // have a whole poll between them, which delivers the signal.
    await nextTurn()
    await nextTurn()
    if (this.#isClosed) return
    if (this.#readError !== null) throw unreadableInput(this.#readError)
    begun += decoder.end()
    if (decoder.failure) throw decoder.failure
    if (begun !== '') yield [begun]
  }

  /** Ends the lines, even while a caller waits for the next one. A line that has only partly arrived is dropped. */
  close(): void {
    this.#isClosed = true
    this.#input.unpipe(this.#bytes)
    this.#input.pause()
    this.#bytes.end()
  }
}
