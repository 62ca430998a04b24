import type { Schemas } from '@vivarium/registry/internal/codecs'
import type { CommandIo } from '../../../io.ts'
import type { ClientSecurity } from '../../../kafka-tools/client-security.ts'
import { findRegistry, noRegistry } from '../../../kafka-tools/find-registry.ts'
import type { Options } from '../../../tool/options.ts'
import { ToolError } from '../../../tool/tool.ts'
import type { PrintableRecord } from './record-printer.ts'

/** The length of the zero byte and the schema id with which Confluent's wire format begins. */
const headBytes = 5

type Part = 'key' | 'value'

/**
 * Converts the keys and values that have a schema to JSON, for `vivarium consume`.
 *
 * Piped output is decoded only on request, because scripts depend on the stored bytes. A value that cannot be
 * decoded is an error if decoding was requested. Otherwise it is printed as it is stored, with a warning.
 */
export class RecordDecoder {
  readonly #options: Options
  readonly #security: ClientSecurity
  readonly #io: CommandIo
  readonly #parts: readonly Part[]
  readonly #isRequested: boolean
  #schemas: Promise<Schemas> | undefined
  #hasWarned = false

  /** Only `parts` are decoded. */
  constructor(parts: readonly Part[], options: Options, security: ClientSecurity, io: CommandIo) {
    this.#parts = parts
    this.#options = options
    this.#security = security
    this.#io = io
    this.#isRequested = options.has('decode') || options.has('schema-registry')
  }

  /** A quick check, so that records without a schema cost nothing. */
  appliesTo(record: PrintableRecord): boolean {
    if (!this.#parts.some(part => hasSchemaId(record[part]))) return false
    if (this.#isRequested || this.#io.isTty) return true
    this.#warnOnce('These records seem to have a schema. Add --decode to print them as JSON.')
    return false
  }

  async decode(record: PrintableRecord): Promise<PrintableRecord> {
    const decoded = { ...record }
    for (const part of this.#parts.filter(name => hasSchemaId(record[name])))
      try {
        decoded[part] = await this.#toJson(record[part]!, `${record.topic}-${part}`)
      } catch (error) {
        if (!(error instanceof ToolError)) throw error
        const problem = `Cannot decode the ${part} at offset ${record.offset} of ${record.topic}-${record.partition}: ${error.message}`
        // A binary key, such as a large number, can look as if it had a schema id.
        if (this.#isRequested && part === 'value') throw new ToolError(problem)
        this.#warnOnce(`WARN ${problem}. Such records are printed as they are stored.`)
      }
    return decoded
  }

  async #toJson(bytes: Buffer, subject: string): Promise<Buffer> {
    this.#schemas ??= this.#connect()
    const schemas = await this.#schemas
    if (schemas.isNew(bytes, subject)) await schemas.learn(bytes, subject)
    const result = schemas.read(bytes, subject)
    if (result === null) throw new ToolError(`the registry has no schema ${bytes.readInt32BE(1)}`)
    if (result.bytes === bytes) throw new ToolError(`schema ${result.schema}`)
    return result.bytes
  }

  async #connect(): Promise<Schemas> {
    const registry = await findRegistry(this.#options, this.#security.tls)
    if (registry === null) throw noRegistry()
    const codecs = await import('@vivarium/registry/internal/codecs')
    return new codecs.Schemas(registry)
  }

  #warnOnce(text: string): void {
    if (!this.#hasWarned) this.#io.stderr.write(`${text}\n`)
    this.#hasWarned = true
  }
}

export function hasSchemaId(bytes: Buffer | null): boolean {
  return bytes !== null && bytes.length > headBytes && bytes[0] === 0 && bytes.readInt32BE(1) > 0
}
