import { parseSchemaJson, sortedKeys } from '../json-values.ts'
import { InvalidSchemaError, type ParsedSchema, type Schema } from '../schema.ts'
import { jsonIncompatibilities } from './comparison.ts'
import { compile } from './compile.ts'
import { conjunctionOf, typedSchemas } from './constraints.ts'
import { isSchema } from './keywords.ts'
import type { Subschema } from './subschema.ts'
import { Validator } from './validation.ts'

export class JsonSchema implements Schema {
  readonly type = 'JSON'
  readonly text: string
  readonly defects: readonly string[]
  readonly #root: Subschema
  #meaning: string | undefined
  #validator: Validator | undefined

  /** `references` are the texts of the schemas that it references, by reference name. */
  constructor(source: string, references: ReadonlyMap<string, string>) {
    const document = documentOf(source)
    const { root, defects } = compile(
      document,
      new Map(references.entries().map(([name, text]) => [name, documentOf(text)])),
    )
    this.text = JSON.stringify(document)
    this.defects = defects
    this.#root = root
  }

  get size(): number {
    return this.text.length
  }

  isIdentical(other: Schema): boolean {
    return this.text === other.text
  }

  get meaning(): string {
    this.#meaning ??= JSON.stringify(sortedKeys(parseSchemaJson(this.text)))
    return this.#meaning
  }

  get normalizedForClient(): string {
    return this.meaning
  }

  formatted(): string {
    return this.text
  }

  hasField(name: string): boolean {
    return typedSchemas(conjunctionOf(this.#root)).some(schema => schema.map('properties').has(name))
  }

  /** Returns the reason why this schema does not allow a value, or null. Throws a SyntaxError for invalid JSON. */
  whyInvalid(json: string): string | null {
    this.#validator ??= new Validator(this.#root)
    return this.#validator.problemOf(parseSchemaJson(json), json.length)
  }

  whyUnreadable(writer: ParsedSchema, isLenient = false) {
    return jsonIncompatibilities(this.#root, (writer as JsonSchema).#root, isLenient)
  }
}

function documentOf(text: string): unknown {
  let document: unknown
  try {
    document = parseSchemaJson(text)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new InvalidSchemaError(`it is not valid JSON: ${error.message}`)
  }
  if (isSchema(document)) return document
  throw new InvalidSchemaError('it is neither an object nor a boolean')
}
