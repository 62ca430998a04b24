import { create, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError, type ParsedSchema, type Schema } from '../schema.ts'
import { protoIncompatibilities } from './comparison.ts'
import { eachMessage, type File } from './descriptors.ts'
import { isDescriptor, type Linked, link } from './linker.ts'
import { parseFile } from './parser.ts'
import { keptEntryComment, printFile } from './printer.ts'
import { defectsOf } from './validation.ts'

/** A `.proto` file, given as text or as its descriptor in base64. */
export class ProtobufSchema implements Schema {
  readonly type = 'PROTOBUF'
  readonly text: string
  readonly defects: readonly string[]
  readonly #linked: Linked
  #identity: string | undefined
  #meaning: string | undefined

  /** `references` are the schemas that it may import, by file name. */
  constructor(source: string, references: ReadonlyMap<string, string>) {
    this.#linked = link(source, references)
    this.defects = [...this.#linked.defects, ...defectsOf(this.#linked.file)]
    this.text = isDescriptor(source) ? checked(printFile(this.#linked) ?? this.#serialized()) : source
  }

  /** The number of messages and fields. */
  get size(): number {
    let size = 0
    eachMessage(this.#linked.file, ({ field }) => {
      size += 1 + field.length
    })
    return size
  }

  /** Clients write the same file in several ways: as text, with or without comments, or as a descriptor. */
  isIdentical(other: Schema): boolean {
    return this.#printed === (other as ProtobufSchema).#printed
  }

  get #printed(): string {
    this.#identity ??= printFile(this.#linked, { order: 'oneofs last' }) ?? this.#serialized()
    return this.#identity
  }

  get meaning(): string {
    this.#meaning ??= printFile(this.#linked, { order: 'sorted' }) ?? this.#serialized()
    return this.#meaning
  }

  /**
   * The normalized text for a client. With `normalize.schemas`, Java's serializer sends text that declares
   * the entry types of maps, but does not count these types in its records' message indexes. Other clients
   * send descriptors, and do count the entry types.
   */
  get normalizedForClient(): string {
    if (this.text.includes(keptEntryComment)) return this.meaning
    return printFile(this.#linked, { order: 'sorted', foldsMaps: true }) ?? this.meaning
  }

  formatted(format: string): string {
    return format === 'serialized' ? this.#serialized() : this.text
  }

  hasField(name: string): boolean {
    return this.#linked.file.messageType.some(({ field }) => field.some(member => member.name === name))
  }

  whyUnreadable(writer: ParsedSchema) {
    return protoIncompatibilities(this.#linked, (writer as ProtobufSchema).#linked)
  }

  #serialized(): string {
    const file = named(this.#linked.file, 'default')
    return Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64')
  }
}

/** Returns a FileDescriptorSet with the imports of a schema, and the schema's own file last. */
export function descriptorSetOf(source: string, references: ReadonlyMap<string, string>): Uint8Array {
  const { file, imports } = link(source, references)
  const files = [...imports, ['default', file] as const].map(([name, descriptor]) => named(descriptor, name))
  return toBinary(FileDescriptorSetSchema, create(FileDescriptorSetSchema, { file: files }))
}

function named(file: File, name: string): File {
  return Object.assign(create(FileDescriptorProtoSchema), file, { name })
}

/**
 * Verifies the text that was printed from a descriptor. A descriptor can contain things that the `.proto`
 * language forbids, such as a name with a space, and such text must never be stored.
 */
function checked(text: string): string {
  try {
    if (!isDescriptor(text)) parseFile(text)
    return text
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    throw new InvalidSchemaError(`the descriptor does not describe a valid .proto file: ${error.message}`)
  }
}
