import type { ByteWriter } from '@vivarium/bytes'
import { UsageError } from '../../../tool/options.ts'
import { append, type PrintableRecord, type Printer } from './record-printer.ts'

type Piece = (record: PrintableRecord) => Buffer | string

/** The letters of kcat's option -f, and %v, which rpk has for the value. */
const pieces: Readonly<Record<string, Piece>> = {
  t: ({ topic }) => topic,
  p: ({ partition }) => String(partition),
  o: ({ offset }) => String(offset),
  k: ({ key }) => key ?? '',
  s: ({ value }) => value ?? '',
  v: ({ value }) => value ?? '',
  K: ({ key }) => String(key?.length ?? -1),
  S: ({ value }) => String(value?.length ?? -1),
  T: ({ timestampMs }) => String(timestampMs),
  h: ({ headers }) => headers.map(([name, value]) => `${name}=${value ?? 'NULL'}`).join(','),
  '%': () => '%',
}
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\\': '\\' }

/**
 * Prints records in the format of a template such as `%o %k: %s\n`. Throws a UsageError if an unknown letter
 * follows a `%`.
 */
export class RecordTemplate implements Printer {
  readonly #pieces: readonly Piece[]

  constructor(template: string) {
    this.#pieces = [...template.matchAll(/%(.?)|\\([nrt\\])|[^%\\]+|\\/gsu)].map(
      ([text, letter, escaped]) => {
        if (escaped !== undefined) return () => escapes[escaped]!
        if (letter === undefined) return () => text
        if (Object.hasOwn(pieces, letter)) return pieces[letter]!
        const known = Object.keys(pieces).map(name => `%${name}`)
        throw new UsageError(`--format does not support ${text}. It supports ${known.join(' ')}`)
      },
    )
  }

  print(record: PrintableRecord, output: ByteWriter): void {
    for (const piece of this.#pieces) append(output, piece(record))
  }
}
