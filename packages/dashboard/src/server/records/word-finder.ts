import type { RecordCursor } from '@vivarium/kafka-client/internal'

/**
 * Matches runs of characters that can be compared byte by byte: their upper and lower case differ in at most
 * one bit, and no JSON encoder escapes them, as some do with `/`, `<` or `=`.
 */
const plainParts = /[\w .,:-]+/g

/**
 * A prefilter that finds the records that may contain all search words. It searches a whole buffer of records
 * at once, which is a hundred times as fast as testing each record. All other characters, and false matches that
 * span two fields, are left to the exact filter.
 */
export class WordFinder {
  readonly #words: readonly string[]
  #buffer: Buffer | null = null
  #text = ''
  /** Position of the next occurrence of each word; the length of the text if there is none. */
  #next: number[] = []
  #recordStart = 0

  constructor(words: readonly string[]) {
    this.#words = words.flatMap(word => {
      const parts = word.match(plainParts) ?? []
      const longest = parts.reduce((a, b) => (b.length > a.length ? b : a), '')
      return longest === '' ? [] : [longest.toLowerCase()]
    })
  }

  /** Whether the cursor's present record may contain all words. Call it for the records in order. */
  mayMatch({ buffer, end }: Pick<RecordCursor, 'buffer' | 'end'>): boolean {
    if (this.#words.length === 0) return true
    if (buffer !== this.#buffer) {
      this.#buffer = buffer
      this.#text = buffer.toString('latin1').toLowerCase()
      this.#next = this.#words.map(() => -1)
      this.#recordStart = 0
    }
    const start = this.#recordStart
    this.#recordStart = end
    for (let index = 0; index < this.#words.length; index++) {
      if (this.#next[index]! < start) {
        const at = this.#text.indexOf(this.#words[index]!, start)
        this.#next[index] = at < 0 ? this.#text.length : at
      }
      if (this.#next[index]! >= end) return false
    }
    return true
  }
}
