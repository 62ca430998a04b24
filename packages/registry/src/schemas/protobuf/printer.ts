import { Edition, type ServiceDescriptorProto, SymbolVisibility } from '@bufbuild/protobuf/wkt'
import {
  defaultJsonName,
  type Enum,
  entryName,
  type Field,
  type File,
  isMapEntry,
  keywordOf,
  Label,
  type Message,
  maxEnumNumber,
  maxFieldNumber,
  oneofIndexOf,
  scopeOf,
  Type,
} from './descriptors.ts'
import type { Linked } from './linker.ts'
import { UnknownOptionError } from './option-values.ts'
import { type OptionOwner, Options } from './options.ts'
import { floatOf, floatText, quoted, unescaped } from './tokens.ts'

/** Marks the entry type of a map that counts in the message indexes of records. */
export const keptEntryComment = '// Declared, so that the messages after it keep their indexes.'

export interface PrintStyle {
  /**
   * The order of fields. `oneofs last` is the order in which Confluent's registry stores fields; `sorted`
   * orders fields by number, and imports by name. Messages always keep their order, because a record
   * identifies its message type by index.
   */
  readonly order?: 'oneofs last' | 'sorted'
  /** Writes every map as `map<…>`, even if that shifts the indexes of the messages after its entry type. */
  readonly foldsMaps?: boolean
}

/**
 * Writes a file as text that parses to the same descriptor. Returns null for the rare descriptor that no text
 * can express.
 */
export function printFile(linked: Linked, style: PrintStyle = {}): string | null {
  try {
    return new Printer(linked, style).print()
  } catch (error) {
    if (error instanceof UnknownOptionError || error instanceof MisplacedGroupError) return null
    throw error
  }
}

/**
 * Thrown if a declared message comes after a group's message, because printing the file would shift that
 * message's index.
 */
class MisplacedGroupError extends Error {}

/**
 * The scope in which fields are printed: its full name, and the messages that are printed inline as a map
 * field or group.
 */
interface Scope {
  readonly name: string
  readonly inlined: ReadonlyMap<string, Message>
}

class Printer {
  readonly #linked: Linked
  readonly #style: PrintStyle
  readonly #options: Options
  readonly #lines: string[] = []
  #indent = ''

  constructor(linked: Linked, style: PrintStyle) {
    this.#linked = linked
    this.#style = style
    this.#options = new Options(linked.symbols)
  }

  print(): string {
    const { file } = this.#linked
    const scope = this.#scope(scopeOf(file), file.messageType, file.extension)
    const sections = [
      () => this.#header(file),
      () => this.#imports(file),
      () => this.#optionLines(file, scope.name),
      () => this.#declarations(file, file.messageType, scope),
      () => this.#each(file.service, service => this.#service(service, scope.name)),
    ]
    for (const section of sections) {
      section()
      if (this.#lines.at(-1) !== '') this.#lines.push('')
    }
    return this.#lines.join('\n')
  }

  #header({ syntax, edition, package: name }: File): void {
    if (syntax === 'editions') this.#line(`edition = "${Edition[edition]?.replace('EDITION_', '')}";`)
    else this.#line(`syntax = ${quoted(syntax || 'proto2')};`)
    if (name !== '') this.#line(`package ${name};`)
  }

  #imports({ dependency, publicDependency, weakDependency, optionDependency }: File): void {
    const [isPublic, isWeak] = [new Set(publicDependency), new Set(weakDependency)]
    const kindAt = (at: number) => (isPublic.has(at) ? 'public ' : isWeak.has(at) ? 'weak ' : '')
    const imports = dependency.map((name, at) => `import ${kindAt(at)}${quoted(name)};`)
    this.#each(this.#style.order === 'sorted' ? imports.sort() : imports, line => this.#line(line))
    this.#each(optionDependency, name => this.#line(`import option ${quoted(name)};`))
  }

  /**
   * Decides which messages to print inline as a map field or group. The parser puts such implied messages
   * last, so only messages at the end of the list can be inlined without changing a message index.
   */
  #scope(name: string, messages: readonly Message[], fields: readonly Field[]): Scope {
    const users = Map.groupBy(fields, ({ typeName }) => typeName)
    const inlined = new Map<string, Message>()
    let isLast = true
    for (const message of messages.toReversed()) {
      const fullName = `${name}.${message.name}`
      const [field, ...others] = users.get(fullName) ?? []
      const isGroup = field?.type === Type.GROUP && field.name === message.name.toLowerCase()
      const isMap = others.length === 0 && field !== undefined && isPlainMap(field, message)
      if (isGroup && !isLast) throw new MisplacedGroupError()
      if (isGroup || (isMap && (isLast || this.#style.foldsMaps))) inlined.set(fullName, message)
      else isLast = false
    }
    return { name, inlined }
  }

  #declarations({ enumType, extension }: File | Message, messages: readonly Message[], scope: Scope): void {
    for (const message of messages) {
      const fullName = `${scope.name}.${message.name}`
      if (scope.inlined.has(fullName)) continue
      if (isMapEntry(message)) this.#line(keptEntryComment)
      this.#message(`${visibilityOf(message)}message ${message.name}`, message, fullName)
    }
    this.#each(enumType, type => this.#enum(type, scope.name))
    for (const run of runsOf(extension, ({ extendee }) => extendee))
      this.#block(`extend ${this.#name(run[0]!.extendee, scope.name)}`, () =>
        this.#each(run, field => this.#field(field, scope)),
      )
  }

  #message(head: string, message: Message, fullName: string): void {
    const { field, extension, nestedType, oneofDecl, extensionRange } = message
    const scope = this.#scope(fullName, nestedType, [...field, ...extension])
    const { order } = this.#style
    const rank = (field: Field) => (order === 'sorted' ? field.number : (oneofIndexOf(field) ?? -1))
    const fields = order === undefined ? field : field.toSorted((a, b) => rank(a) - rank(b))
    this.#block(head, () => {
      this.#reserved(message, 1, maxFieldNumber)
      this.#optionLines(message, fullName)
      for (const [key, members] of Map.groupBy(fields, field => oneofIndexOf(field) ?? field)) {
        if (typeof key !== 'number') this.#field(key, scope)
        else
          this.#block(`oneof ${oneofDecl[key]?.name ?? ''}`, () => {
            if (key in oneofDecl) this.#optionLines(oneofDecl[key]!, fullName)
            this.#each(members, member => this.#field(member, scope))
          })
      }
      for (const range of extensionRange) {
        const numbers = rangeText(range.start, range.end - 1, maxFieldNumber)
        this.#line(`extensions ${numbers}${bracketed(this.#options.texts(range, fullName))};`)
      }
      this.#declarations(message, nestedType, scope)
    })
  }

  #field(field: Field, scope: Scope): void {
    const { name, number, jsonName } = field
    const options = [
      ...(Object.hasOwn(field, 'defaultValue') ? [`default = ${defaultText(field)}`] : []),
      ...(jsonName === '' || jsonName === defaultJsonName(name) ? [] : [`json_name = ${quoted(jsonName)}`]),
      ...this.#options.texts(field, scope.name),
    ]
    const tail = `= ${number}${bracketed(options)}`
    const inlined = scope.inlined.get(field.typeName)
    if (inlined !== undefined && field.type === Type.GROUP)
      this.#message(`${this.#label(field)}group ${inlined.name} ${tail}`, inlined, field.typeName)
    else if (field.type === Type.GROUP) throw new MisplacedGroupError()
    else if (inlined !== undefined && isMapEntry(inlined))
      this.#line(
        `map<${inlined.field.map(entryField => this.#type(entryField, scope)).join(', ')}> ${name} ${tail};`,
      )
    else this.#line(`${this.#label(field)}${this.#type(field, scope)} ${name} ${tail};`)
  }

  #label(field: Field): string {
    if (field.label === Label.REPEATED) return 'repeated '
    if (field.label === Label.REQUIRED) return 'required '
    const isProto2 = ['', 'proto2'].includes(this.#linked.file.syntax)
    return field.proto3Optional || (isProto2 && oneofIndexOf(field) === undefined) ? 'optional ' : ''
  }

  #type({ type, typeName }: Field, scope: Scope): string {
    return typeName === '' ? keywordOf(type) : this.#name(typeName, scope.name)
  }

  #name(fullName: string, scope: string): string {
    return this.#linked.symbols.shortName(fullName, scope, scopeOf(this.#linked.file))
  }

  #enum(type: Enum, scope: string): void {
    this.#block(`${visibilityOf(type)}enum ${type.name}`, () => {
      this.#reserved(type, 0, maxEnumNumber)
      this.#optionLines(type, scope)
      for (const value of type.value)
        this.#line(`${value.name} = ${value.number}${bracketed(this.#options.texts(value, scope))};`)
    })
  }

  /** `overhang` is 1 for messages, whose ranges exclude their end. */
  #reserved({ reservedRange, reservedName }: Message | Enum, overhang: number, max: number): void {
    const ranges = reservedRange.map(({ start, end }) => rangeText(start, end - overhang, max))
    const names =
      this.#linked.file.syntax === 'editions' ? reservedName : reservedName.map(name => quoted(name))
    for (const list of [ranges, names]) if (list.length > 0) this.#line(`reserved ${list.join(', ')};`)
  }

  #service(service: ServiceDescriptorProto, scope: string): void {
    const type = (name: string, isStream: boolean) =>
      `(${isStream ? 'stream ' : ''}${this.#name(name, scope)})`
    this.#block(`service ${service.name}`, () => {
      this.#optionLines(service, scope)
      for (const method of service.method) {
        const { name, inputType, outputType, clientStreaming, serverStreaming } = method
        const head = `rpc ${name} ${type(inputType, clientStreaming)} returns ${type(outputType, serverStreaming)}`
        this.#block(head, () => this.#optionLines(method, scope), ';')
      }
    })
  }

  #optionLines(owner: OptionOwner, scope: string): void {
    this.#each(this.#options.texts(owner, scope), text => this.#line(`option ${text};`))
  }

  #block(head: string, body: () => void, ifEmpty = ' {}'): void {
    const outer = this.#indent
    const length = this.#lines.push(`${outer}${head} {`)
    this.#indent += '  '
    body()
    this.#indent = outer
    if (this.#lines.length === length) this.#lines[length - 1] = `${outer}${head}${ifEmpty}`
    else this.#line('}')
  }

  #each<T>(items: readonly T[], print: (item: T) => void): void {
    for (const item of items) print(item)
  }

  #line(text: string): void {
    this.#lines.push(`${this.#indent}${text}`)
  }
}

function isPlainMap(field: Field, entry: Message): boolean {
  return (
    isMapEntry(entry) &&
    field.label === Label.REPEATED &&
    entry.name === entryName(field.name) &&
    entry.field.map(({ name, number }) => `${name}=${number}`).join() === 'key=1,value=2'
  )
}

function defaultText({ type, defaultValue }: Field): string {
  if (type === Type.STRING) return quoted(defaultValue)
  if (type === Type.BYTES) return quoted(unescaped(defaultValue), 'latin1')
  const float = type === Type.FLOAT || type === Type.DOUBLE ? floatOf(defaultValue) : null
  return float === null ? defaultValue : floatText(float)
}

function visibilityOf({ visibility }: Message | Enum): string {
  if (visibility === SymbolVisibility.VISIBILITY_UNSET) return ''
  return visibility === SymbolVisibility.VISIBILITY_LOCAL ? 'local ' : 'export '
}

function rangeText(first: number, last: number, max: number): string {
  return first === last ? String(first) : `${first} to ${last >= max ? 'max' : last}`
}

function bracketed(options: readonly string[]): string {
  return options.length === 0 ? '' : ` [${options.join(', ')}]`
}

/** Groups neighbours with the same key. */
function runsOf<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  const runs: T[][] = []
  for (const item of items) {
    const run = runs.at(-1)
    if (run !== undefined && keyOf(run[0]!) === keyOf(item)) run.push(item)
    else runs.push([item])
  }
  return runs
}
