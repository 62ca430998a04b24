import { create } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { pushTo } from '@vivarium/platform/internal/base'
import {
  defaultJsonName,
  type Enum,
  entryName,
  type Field,
  type File,
  Label,
  type Message,
  maxEnumNumber,
  maxFieldNumber,
  scalars,
  Type,
} from './descriptors.ts'
import { isEntries, type OptionValue, readOption, type WrittenOption } from './option-syntax.ts'
import { floatOf, floatText, integerOf, quoted, Tokens } from './tokens.ts'

/** A file whose type names and options have not been resolved yet. */
export interface Unlinked {
  readonly file: File
  /** The options of the file and of its parts. */
  readonly options: ReadonlyMap<object, readonly WrittenOption[]>
}

/**
 * Parses a `.proto` file. Map fields and groups imply generated messages. Unlike protoc, this parser puts
 * those messages after the declared messages, because Confluent's deserializers count only declared messages
 * when they resolve a record's message indexes.
 */
export function parseFile(text: string): Unlinked {
  return new Parser(text).parse()
}

/** The lists to which the statements of a file or message add. */
interface Container {
  readonly messages: Message[]
  readonly implied: Message[]
  readonly enums: Enum[]
  readonly extensions: Field[]
}

const labels: ReadonlyMap<string, Label> = new Map([
  ['optional', Label.OPTIONAL],
  ['required', Label.REQUIRED],
  ['repeated', Label.REPEATED],
])

const editions: ReadonlyMap<string, wkt.Edition> = new Map([
  ['2023', wkt.Edition.EDITION_2023],
  ['2024', wkt.Edition.EDITION_2024],
])

const visibilities: ReadonlyMap<string, wkt.SymbolVisibility> = new Map([
  ['export', wkt.SymbolVisibility.VISIBILITY_EXPORT],
  ['local', wkt.SymbolVisibility.VISIBILITY_LOCAL],
])

class Parser {
  readonly #tokens: Tokens
  readonly #file = create(wkt.FileDescriptorProtoSchema)
  readonly #options = new Map<object, WrittenOption[]>()

  constructor(text: string) {
    this.#tokens = new Tokens(text)
  }

  parse(): Unlinked {
    const [tokens, file] = [this.#tokens, this.#file]
    const container = containerOf(file.messageType, file)
    while (tokens.next !== '') {
      if (tokens.accept(';') || this.#option(file) || this.#declaration(container)) continue
      if (tokens.accept('service')) this.#service()
      else this.#header()
    }
    for (const message of container.implied) file.messageType.push(message)
    return { file, options: this.#options }
  }

  #header(): void {
    const [tokens, file] = [this.#tokens, this.#file]
    if (tokens.next === 'syntax' || tokens.next === 'edition') this.#syntax()
    else if (file.package === '' && tokens.accept('package')) file.package = tokens.name()
    else if (tokens.accept('import')) {
      if (tokens.accept('public')) file.publicDependency.push(file.dependency.length)
      else if (tokens.accept('weak')) file.weakDependency.push(file.dependency.length)
      const imports = tokens.accept('option') ? file.optionDependency : file.dependency
      imports.push(tokens.bytes().toString())
    } else throw tokens.expected('a declaration such as "message"')
    tokens.expect(';')
  }

  #syntax(): void {
    const [tokens, file] = [this.#tokens, this.#file]
    const keyword = tokens.take()
    tokens.expect('=')
    const name = tokens.bytes().toString()
    const known = keyword === 'syntax' ? ['proto2', 'proto3'] : [...editions.keys()]
    if (!known.includes(name)) throw tokens.error(`the ${keyword} must be ${known.join(' or ')}`)
    if (name === 'proto3') file.syntax = name
    else if (keyword === 'edition') Object.assign(file, { syntax: 'editions', edition: editions.get(name) })
  }

  /** Reads a message, an enum or extensions, if one of them is next. */
  #declaration(container: Container): boolean {
    const tokens = this.#tokens
    const isPrefixed = visibilities.has(tokens.next) && tokens.peek(3) === '{'
    const visibility = isPrefixed ? { visibility: visibilities.get(tokens.take())! } : {}
    if (tokens.accept('message'))
      container.messages.push(Object.assign(this.#message(tokens.word()), visibility))
    else if (tokens.accept('enum')) container.enums.push(Object.assign(this.#enum(), visibility))
    else if (tokens.accept('extend')) {
      const extendee = tokens.name()
      tokens.block(() => container.extensions.push(Object.assign(this.#field(container), { extendee })))
    } else return false
    return true
  }

  #message(name: string): Message {
    const tokens = this.#tokens
    const message = create(wkt.DescriptorProtoSchema, { name })
    const container = containerOf(message.nestedType, message)
    tokens.block(() => {
      if (this.#option(message) || this.#declaration(container)) return
      if (tokens.accept('oneof')) this.#oneof(message, container)
      else if (tokens.accept('extensions')) this.#extensionRanges(message)
      else if (tokens.accept('reserved'))
        for (const [start, last] of this.#reserved(message.reservedName, maxFieldNumber))
          message.reservedRange.push(
            create(wkt.DescriptorProto_ReservedRangeSchema, { start, end: last + 1 }),
          )
      else message.field.push(this.#field(container))
    })
    for (const implied of container.implied) message.nestedType.push(implied)
    for (const field of message.field)
      if (field.proto3Optional)
        field.oneofIndex =
          message.oneofDecl.push(create(wkt.OneofDescriptorProtoSchema, { name: `_${field.name}` })) - 1
    return message
  }

  #oneof(message: Message, container: Container): void {
    const oneof = create(wkt.OneofDescriptorProtoSchema, { name: this.#tokens.word() })
    const oneofIndex = message.oneofDecl.push(oneof) - 1
    this.#tokens.block(() => {
      if (labels.has(this.#tokens.next)) throw this.#tokens.error('a field of a oneof cannot have a label')
      if (!this.#option(oneof)) message.field.push(Object.assign(this.#field(container), { oneofIndex }))
    })
  }

  #field(container: Container): Field {
    const tokens = this.#tokens
    const label = labels.has(tokens.next) ? labels.get(tokens.take()) : undefined
    const type = tokens.name()
    const mapTypes = type === 'map' && tokens.accept('<') ? this.#mapTypes() : null
    const name = tokens.word()
    tokens.expect('=')
    const isGroup = type === 'group' && this.#file.syntax === ''
    const field = fieldOf(isGroup ? name.toLowerCase() : name, tokens.int32(), type, label)
    if (label === Label.OPTIONAL && this.#file.syntax === 'proto3') field.proto3Optional = true
    for (const option of this.#bracketedOptions()) {
      const optionName = option.path.join('.')
      if (optionName === 'default') field.defaultValue = this.#defaultOf(field, option.value)
      else if (optionName === 'json_name') field.jsonName = option.value.toString()
      else this.#add(field, [option])
    }
    if (isGroup && tokens.next === '{') {
      container.implied.push(this.#message(name))
      return Object.assign(field, { type: Type.GROUP, typeName: name })
    }
    tokens.expect(';')
    if (mapTypes === null) return field
    const entry = { name: entryName(name), field: mapTypes, options: { mapEntry: true } }
    container.implied.push(create(wkt.DescriptorProtoSchema, entry))
    return Object.assign(field, { label: Label.REPEATED, typeName: entry.name })
  }

  #mapTypes(): Field[] {
    const tokens = this.#tokens
    if (!scalars.has(tokens.next) || /^(float|double|bytes)$/.test(tokens.next))
      throw tokens.expected('an integer type, bool or string as the key of a map')
    const key = fieldOf('key', 1, tokens.take())
    tokens.expect(',')
    const value = fieldOf('value', 2, tokens.name())
    tokens.expect('>')
    return [key, value]
  }

  /** Returns a default value as descriptors spell it. */
  #defaultOf(field: Field, value: OptionValue): string {
    const isText = field.type === Type.STRING || field.type === Type.BYTES
    const wrong = () => this.#tokens.error(`the default of ${field.name} does not match its type`)
    if (isEntries(value) || isText === (typeof value === 'string')) throw wrong()
    if (typeof value !== 'string')
      return field.type === Type.STRING ? value.toString() : quoted(value, 'latin1').slice(1, -1)
    if (field.typeName !== '' || field.type === Type.BOOL) return value
    const number = field.type === Type.FLOAT || field.type === Type.DOUBLE ? floatOf(value) : integerOf(value)
    if (number === null) throw wrong()
    return typeof number === 'number' ? floatText(number) : String(number)
  }

  #extensionRanges(message: Message): void {
    const ranges = this.#ranges(maxFieldNumber)
    const options = this.#bracketedOptions()
    this.#tokens.expect(';')
    for (const [start, last] of ranges) {
      const range = create(wkt.DescriptorProto_ExtensionRangeSchema, { start, end: last + 1 })
      message.extensionRange.push(range)
      this.#add(range, options)
    }
  }

  /** Adds reserved names to `names`, or returns reserved numbers. */
  #reserved(names: string[], max: number): [first: number, last: number][] {
    const tokens = this.#tokens
    const ranges = tokens.isString || tokens.isWord ? [] : this.#ranges(max)
    if (ranges.length === 0)
      do names.push(tokens.isWord ? tokens.take() : tokens.bytes().toString())
      while (tokens.accept(','))
    tokens.expect(';')
    return ranges
  }

  #ranges(max: number): [first: number, last: number][] {
    const tokens = this.#tokens
    const ranges: [number, number][] = []
    do {
      const first = tokens.int32()
      const last = !tokens.accept('to') ? first : tokens.accept('max') ? max : tokens.int32()
      if (last > max) throw tokens.error(`a range must end at ${max} or below`)
      ranges.push([first, last])
    } while (tokens.accept(','))
    return ranges
  }

  #enum(): Enum {
    const tokens = this.#tokens
    const type = create(wkt.EnumDescriptorProtoSchema, { name: tokens.word() })
    tokens.block(() => {
      if (this.#option(type)) return
      const name = tokens.word()
      if (name === 'reserved' && tokens.next !== '=') {
        for (const [start, end] of this.#reserved(type.reservedName, maxEnumNumber))
          type.reservedRange.push(create(wkt.EnumDescriptorProto_EnumReservedRangeSchema, { start, end }))
        return
      }
      tokens.expect('=')
      const value = create(wkt.EnumValueDescriptorProtoSchema, { name, number: tokens.int32() })
      type.value.push(value)
      this.#add(value, this.#bracketedOptions())
      tokens.expect(';')
    })
    return type
  }

  #service(): void {
    const tokens = this.#tokens
    const service = create(wkt.ServiceDescriptorProtoSchema, { name: tokens.word() })
    this.#file.service.push(service)
    tokens.block(() => {
      if (this.#option(service)) return
      tokens.expect('rpc')
      const method = create(wkt.MethodDescriptorProtoSchema, { name: tokens.word() })
      service.method.push(method)
      tokens.expect('(')
      if (tokens.accept('stream')) method.clientStreaming = true
      method.inputType = tokens.name()
      for (const text of [')', 'returns', '(']) tokens.expect(text)
      if (tokens.accept('stream')) method.serverStreaming = true
      method.outputType = tokens.name()
      tokens.expect(')')
      if (!tokens.accept(';')) tokens.block(() => this.#option(method) || tokens.expect('}'))
    })
  }

  /** Reads an `option` statement, if one is next. */
  #option(owner: object): boolean {
    if (!this.#tokens.accept('option')) return false
    this.#add(owner, readOption(this.#tokens))
    this.#tokens.expect(';')
    return true
  }

  #bracketedOptions(): WrittenOption[] {
    const options: WrittenOption[][] = []
    if (this.#tokens.next === '[') this.#tokens.block(() => options.push(readOption(this.#tokens)), '[', ']')
    return options.flat()
  }

  #add(owner: object, options: readonly WrittenOption[]): void {
    for (const option of options) pushTo(this.#options, owner, option)
  }
}

function containerOf(messages: Message[], { enumType, extension }: File | Message): Container {
  return { messages, implied: [], enums: enumType, extensions: extension }
}

function fieldOf(name: string, number: number, typeName: string, label = Label.OPTIONAL): Field {
  const field = create(wkt.FieldDescriptorProtoSchema)
  const type = scalars.get(typeName)
  Object.assign(field, { name, number, label, jsonName: defaultJsonName(name) })
  return Object.assign(field, type === undefined ? { typeName } : { type })
}
