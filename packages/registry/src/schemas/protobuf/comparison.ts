import { FeatureSet_FieldPresence, FeatureSet_MessageEncoding } from '@bufbuild/protobuf/wkt'
import { type Incompatibility, maxReasons } from '../schema.ts'
import {
  type Field,
  type File,
  isMapEntry,
  keywordOf,
  Label,
  type Message,
  oneofIndexOf,
  scopeOf,
  Type,
} from './descriptors.ts'
import type { Linked } from './linker.ts'

/**
 * Each row lists types with the same wire encoding. A reader may use any type in the same row as the writer's
 * type.
 */
const sameEncoding = [
  [Type.INT32, Type.INT64, Type.UINT32, Type.UINT64, Type.BOOL, Type.ENUM],
  [Type.SINT32, Type.SINT64],
  [Type.STRING, Type.BYTES],
  [Type.FIXED32, Type.SFIXED32],
  [Type.FIXED64, Type.SFIXED64],
]

/**
 * Finds the reasons why a reader cannot read the writer's data, by the rules that Confluent documents for
 * Protocol Buffers.
 */
export function protoIncompatibilities(reader: Linked, writer: Linked): Incompatibility[] {
  return new Comparison(new Side(writer), new Side(reader)).run()
}

/** A message with its fields and extensions by number. */
interface Indexed {
  readonly message: Message
  readonly file: File
  readonly fullName: string
  readonly fields: ReadonlyMap<number, Field>
}

class Side {
  readonly linked: Linked
  readonly #extensions: ReadonlyMap<string, readonly Field[]>

  constructor(linked: Linked) {
    this.linked = linked
    const fields = linked.symbols.extensions.values().map(({ field }) => field)
    this.#extensions = Map.groupBy(fields, ({ extendee }) => extendee)
  }

  find(fullName: string) {
    return this.linked.symbols.messages.get(fullName)
  }

  indexed(fullName: string): Indexed {
    const found = this.find(fullName)!
    const fields = [...found.message.field, ...(this.#extensions.get(fullName) ?? [])]
    return { ...found, fullName, fields: new Map(fields.map(field => [field.number, field])) }
  }

  /** The message with key and value, if the field is a map. */
  entryOf({ typeName }: Field): Message | undefined {
    const message = this.find(typeName)?.message
    return message !== undefined && isMapEntry(message) ? message : undefined
  }

  /** The name of a message without its package. */
  localName(fullName: string): string {
    const found = this.find(fullName)
    return found === undefined ? fullName : fullName.slice(scopeOf(found.file).length + 1)
  }
}

class Comparison {
  readonly #writer: Side
  readonly #reader: Side
  readonly #found: Incompatibility[] = []
  /**
   * The work list of message pairs to compare, by full name. Pairs are added during iteration, so that long
   * chains of messages need no recursion.
   */
  readonly #pairs = new Map<string, readonly [writer: string, reader: string]>()

  constructor(writer: Side, reader: Side) {
    this.#writer = writer
    this.#reader = reader
  }

  run(): Incompatibility[] {
    const [before, after] = [this.#writer.linked.file, this.#reader.linked.file]
    if (before.package !== after.package)
      this.#report(
        'PACKAGE_CHANGED',
        '#',
        `the package changed from ${before.package || 'none'} to ${after.package || 'none'}`,
      )
    this.#declared(before.messageType, scopeOf(before), scopeOf(after))
    // If a file has no messages, compare the files that it imports publicly instead.
    if (before.messageType.length === 0)
      for (const at of before.publicDependency) {
        const file = this.#writer.linked.imports.get(before.dependency[at]!)
        if (file !== undefined) this.#declared(file.messageType, scopeOf(file), scopeOf(file))
      }
    for (const [writer, reader] of this.#pairs.values())
      this.#messages(this.#writer.indexed(writer), this.#reader.indexed(reader))
    return this.#found
  }

  #declared(messages: readonly Message[], writerScope: string, readerScope: string): void {
    for (const message of messages) {
      if (isMapEntry(message)) continue
      const [writer, reader] = [`${writerScope}.${message.name}`, `${readerScope}.${message.name}`]
      if (this.#reader.find(reader) === undefined)
        this.#report('MESSAGE_REMOVED', this.#path(writer), 'the message is missing')
      else this.#pairs.set(`${writer} ${reader}`, [writer, reader])
    }
  }

  #messages(writer: Indexed, reader: Indexed): void {
    const path = this.#path(writer.fullName)
    this.#oneofs(writer, reader, path)
    for (const [number, field] of writer.fields) {
      const now = reader.fields.get(number)
      if (now !== undefined) this.#fields(field, now, [writer.file, reader.file], `${path}/${number}`)
      else if (isRequired(field))
        this.#report(
          'REQUIRED_FIELD_REMOVED',
          `${path}/${number}`,
          `the required field ${field.name} is missing`,
        )
    }
    for (const [number, field] of reader.fields) {
      const old = writer.fields.get(number)
      if (!isRequired(field) || (old !== undefined && isRequired(old))) continue
      const change = old === undefined ? 'is new and required' : 'became required'
      this.#report('REQUIRED_FIELD_ADDED', `${path}/${number}`, `${field.name} ${change}`)
    }
    if (writer.file === this.#writer.linked.file)
      this.#declared(writer.message.nestedType, writer.fullName, reader.fullName)
  }

  #fields(writer: Field, reader: Field, files: readonly [File, File], path: string): void {
    const [oldEntry, newEntry] = [this.#writer.entryOf(writer), this.#reader.entryOf(reader)]
    const [before, after] = [kindOf(writer, oldEntry, files[0]), kindOf(reader, newEntry, files[1])]
    const changed = (type: string) =>
      this.#report(
        type,
        path,
        `${writer.name} changed from ${describe(writer, before)} to ${describe(reader, after)}`,
      )
    if (before !== after) changed('FIELD_KIND_CHANGED')
    else if (before === 'map') this.#pair(writer, reader)
    else if (before !== 'scalar') {
      // The messages may be in other packages, but must have the same name there.
      if (this.#writer.localName(writer.typeName) === this.#reader.localName(reader.typeName))
        this.#pair(writer, reader)
      else changed('FIELD_NAMED_TYPE_CHANGED')
    } else if (encodingOf(writer) !== encodingOf(reader)) changed('FIELD_SCALAR_KIND_CHANGED')
    else if (
      encodingOf(writer) !== Type.STRING &&
      (writer.label === Label.REPEATED) !== (reader.label === Label.REPEATED)
    )
      this.#report('FIELD_NUMERIC_LABEL_CHANGED', path, `${writer.name} is repeated in one schema only`)
  }

  #pair({ typeName: writer }: Field, { typeName: reader }: Field): void {
    if (this.#writer.find(writer) !== undefined && this.#reader.find(reader) !== undefined)
      this.#pairs.set(`${writer} ${reader}`, [writer, reader])
  }

  /**
   * Reports a oneof that now combines fields that could previously be set together, and a oneof that has lost
   * fields.
   */
  #oneofs(writer: Indexed, reader: Indexed, path: string): void {
    const [before, after] = [oneofsOf(writer.message), oneofsOf(reader.message)]
    for (const [name, members] of after) {
      const moved = members.flatMap(({ number }) => writer.fields.get(number) ?? [])
      if (new Set(moved.map(field => oneofIndexOf(field) ?? field)).size <= 1) continue
      if (moved.filter(field => oneofIndexOf(field) === undefined).length > 1)
        this.#report(
          'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
          `${path}/${name}`,
          'several fields moved into the oneof',
        )
      else
        this.#report(
          'FIELD_MOVED_TO_EXISTING_ONEOF',
          `${path}/${name}`,
          'a field moved into an existing oneof',
        )
    }
    for (const [name, members] of before) {
      const removed = members.filter(({ number }) => !reader.fields.has(number))
      if (removed.length < members.length || after.has(name))
        for (const field of removed)
          this.#report(
            'ONEOF_FIELD_REMOVED',
            `${path}/${field.number}`,
            `${field.name} was removed from its oneof`,
          )
    }
  }

  #path(fullName: string): string {
    return `#/${this.#writer.localName(fullName).replaceAll('.', '/')}`
  }

  #report(type: string, path: string, problem: string): void {
    if (this.#found.length < maxReasons) this.#found.push({ type, description: `${path}: ${problem}` })
  }
}

type Kind = 'scalar' | 'message' | 'group' | 'map'

function kindOf({ type, options }: Field, entry: Message | undefined, file: File): Kind {
  if (entry !== undefined) return 'map'
  if (type !== Type.MESSAGE) return type === Type.GROUP ? 'group' : 'scalar'
  const encoding = options?.features?.messageEncoding || file.options?.features?.messageEncoding
  return encoding === FeatureSet_MessageEncoding.DELIMITED ? 'group' : 'message'
}

function describe({ type, typeName }: Field, kind: Kind): string {
  if (kind === 'map') return 'a map'
  return `${kind === 'group' ? 'the group ' : ''}${typeName || keywordOf(type)}`
}

function encodingOf({ type }: Field): Type {
  return sameEncoding.find(row => row.includes(type))?.[0] ?? type
}

function isRequired({ label, options }: Field): boolean {
  return (
    label === Label.REQUIRED || options?.features?.fieldPresence === FeatureSet_FieldPresence.LEGACY_REQUIRED
  )
}

function oneofsOf({ field, oneofDecl }: Message): Map<string | undefined, Field[]> {
  const members = field.filter(member => oneofIndexOf(member) !== undefined)
  return Map.groupBy(members, ({ oneofIndex }) => oneofDecl[oneofIndex]?.name)
}
