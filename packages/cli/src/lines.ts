import { PassThrough } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { splitLines } from '@vivarium/platform'

/** Turns the chunks of a stream into text, as Node's StringDecoder does. */
export interface Decoder {
  write(chunk: Buffer): string
  end(): string
  /** Set if the input cannot be decoded beyond the text that has been returned. */
  readonly failure?: Error | null
}

/**
 * Splits a stream into lines. As in Java, a line ends at LF, CR or CRLF. Node's readline is not used, because
 * it also ends a line at U+2028, which may occur inside JSON.
 */
export class Lines implements AsyncIterable<string> {
  readonly #input: NodeJS.ReadableStream
  readonly #bytes = new PassThrough()
  readonly #decoder: Decoder

  constructor(input: NodeJS.ReadableStream, decoder: Decoder = new StringDecoder('utf8')) {
    this.#decoder = decoder
    this.#input = input
    input.pipe(this.#bytes)
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<string> {
    const decoder = this.#decoder
    let begun = ''
    let isAfterCr = false
    for await (const chunk of this.#bytes) {
      const decoded = decoder.write(chunk as Buffer)
      if (decoded === '' && !decoder.failure) continue
      // This LF belongs to the CR at the end of the previous chunk.
      const text: string = isAfterCr && decoded[0] === '\n' ? decoded.slice(1) : decoded
      isAfterCr = text.endsWith('\r')
      const [first, ...lines] = splitLines(text)
      begun += first
      for (const line of lines) {
        yield begun
        begun = line
      }
      if (decoder.failure) throw decoder.failure
    }
    begun += decoder.end()
    if (decoder.failure) throw decoder.failure
    if (begun !== '') yield begun
  }

  /** Ends the lines, even while a caller waits for the next one. */
  close(): void {
    this.#input.unpipe(this.#bytes)
    this.#input.pause()
    this.#bytes.end()
  }
}
