import { fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError } from '../schema.ts'
import { builtInFile } from './built-in.ts'
import { eachMessage, type Field, type File, type Message, scopeOf, Type } from './descriptors.ts'
import { type OptionOwner, Options } from './options.ts'
import { parseFile, type Unlinked } from './parser.ts'
import { Symbols } from './symbols.ts'

/** A file whose type names are full names, and whose options are encoded. */
export interface Linked {
  readonly file: File
  /** The files that it imports, directly or transitively, by name and in dependency order. */
  readonly imports: ReadonlyMap<string, File>
  readonly symbols: Symbols
  /** The types that it uses but no file defines. */
  readonly defects: readonly string[]
}

/** Whether a schema is a descriptor in base64, which most clients other than Java's send. */
export function isDescriptor(schema: string): boolean {
  return /^[A-Za-z0-9+/=\s]+$/.test(schema)
}

/** Reads a schema with its imports. `references` are the schemas that it may import, by file name. */
export function link(schema: string, references: ReadonlyMap<string, string>): Linked {
  const main = read(schema)
  const imports = new Map<string, Unlinked>()
  const [seen, missing] = [new Set<string>(), new Set<string>()]
  const include = (names: readonly string[]) => {
    for (const name of names) {
      if (seen.has(name)) continue
      seen.add(name)
      const source = references.get(name) ?? builtInFile(name)
      if (source === undefined) {
        missing.add(name)
        continue
      }
      const unlinked =
        typeof source === 'string' ? readImport(name, source) : { file: source, options: new Map() }
      include(importsOf(unlinked.file))
      imports.set(name, unlinked)
    }
  }
  // descriptor.proto defines the standard options, which need no import.
  include(['google/protobuf/descriptor.proto', ...importsOf(main.file)])
  const all = [...imports.values(), main]
  const symbols = new Symbols(all.map(({ file }) => file))
  const unresolved = all.map(({ file }) => resolveTypes(file, symbols)).at(-1)!
  const options = new Options(symbols)
  for (const target of all) setOptions(target, options)
  const hint = missing.size === 0 ? '' : `; no reference is named ${[...missing].slice(0, 5).join(' or ')}`
  return {
    file: main.file,
    imports: new Map(imports.entries().map(([name, { file }]) => [name, file])),
    symbols,
    defects: [...unresolved].map(name => `the type ${name} is not defined${hint}`),
  }
}

function importsOf({ dependency, optionDependency }: File): string[] {
  return [...dependency, ...optionDependency]
}

function read(schema: string): Unlinked {
  if (!isDescriptor(schema)) return parseFile(schema)
  const invalid = (reason: string) =>
    new InvalidSchemaError(`it is neither a .proto file nor a descriptor in base64: ${reason}`)
  let file: File
  try {
    file = fromBinary(FileDescriptorProtoSchema, Buffer.from(schema, 'base64'))
  } catch (error) {
    throw invalid((error as Error).message)
  }
  if (file.name === '' && file.messageType.length + file.enumType.length === 0)
    throw invalid('it declares nothing')
  // Comments, and what build tools such as buf note about the file, are not part of the schema.
  delete file.sourceCodeInfo
  delete file.$unknown
  return { file, options: new Map() }
}

function readImport(name: string, schema: string): Unlinked {
  try {
    return read(schema)
  } catch (error) {
    throw error instanceof InvalidSchemaError ? new InvalidSchemaError(`${name}: ${error.message}`) : error
  }
}

/** Replaces type names by full names. Returns those that it cannot resolve. */
function resolveTypes(file: File, symbols: Symbols): Set<string> {
  const unresolved = new Set<string>()
  const resolve = (name: string, scope: string) => {
    const fullName = symbols.resolveType(name, scope)
    if (fullName === undefined) unresolved.add(name)
    return fullName ?? name
  }
  const resolveFields = (fields: readonly Field[], scope: string) => {
    for (const field of fields) {
      if (field.extendee !== '') field.extendee = resolve(field.extendee, scope)
      if (field.typeName === '') continue
      field.typeName = resolve(field.typeName, scope)
      if (!Object.hasOwn(field, 'type'))
        field.type = symbols.enums.has(field.typeName) ? Type.ENUM : Type.MESSAGE
    }
  }
  resolveFields(file.extension, scopeOf(file))
  eachMessage(file, ({ field, extension }, fullName) => resolveFields([...field, ...extension], fullName))
  for (const method of file.service.flatMap(service => service.method)) {
    method.inputType = resolve(method.inputType, scopeOf(file))
    method.outputType = resolve(method.outputType, scopeOf(file))
  }
  return unresolved
}

function setOptions({ file, options: written }: Unlinked, options: Options): void {
  if (written.size === 0) return
  const set = (owners: readonly OptionOwner[], scope: string) => {
    for (const owner of owners) if (written.has(owner)) options.set(owner, written.get(owner)!, scope)
  }
  const shared = (parent: File | Message) => [
    parent,
    ...parent.extension,
    ...parent.enumType.flatMap(type => [type, ...type.value]),
  ]
  set([...shared(file), ...file.service.flatMap(service => [service, ...service.method])], scopeOf(file))
  eachMessage(file, (message, fullName) =>
    set([...shared(message), ...message.field, ...message.oneofDecl, ...message.extensionRange], fullName),
  )
}
