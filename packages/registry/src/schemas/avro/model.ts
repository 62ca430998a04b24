import { InvalidSchemaError } from '../schema.ts'

export const primitives = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

/**
 * Attributes that Avro's parser does not interpret, such as `logicalType`, in the order in which they were
 * written.
 */
export type Attributes = readonly (readonly [name: string, value: unknown])[]

interface Named {
  readonly name: string
  /** Empty: the type is in no namespace. */
  readonly namespace: string
  readonly doc?: unknown
  /** Full names, including the namespace. */
  readonly aliases: readonly string[]
  readonly attributes: Attributes
}

export interface AvroField {
  readonly name: string
  readonly type: AvroType
  readonly doc?: unknown
  /** If absent, a reader needs the field to be in the data. */
  readonly default?: unknown
  readonly order?: unknown
  readonly aliases: readonly string[]
  readonly attributes: Attributes
}

export interface AvroRecord extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: readonly AvroField[]
}

export interface AvroEnum extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly default?: unknown
}

export interface AvroFixed extends Named {
  readonly kind: 'fixed'
  readonly size: number
}

/**
 * A type of an Avro schema. Each use of a named type refers to the same object, so schemas may be recursive.
 */
export type AvroType =
  | { readonly kind: (typeof primitives)[number]; readonly attributes: Attributes }
  | { readonly kind: 'array' | 'map'; readonly items: AvroType; readonly attributes: Attributes }
  | { readonly kind: 'union'; readonly branches: readonly AvroType[] }
  | AvroRecord
  | AvroEnum
  | AvroFixed

export type NamedType = AvroRecord | AvroEnum | AvroFixed

export function isNamed(type: AvroType): type is NamedType {
  return type.kind === 'record' || type.kind === 'enum' || type.kind === 'fixed'
}

export function fullName({ name, namespace }: Pick<Named, 'name' | 'namespace'>): string {
  return namespace === '' ? name : `${namespace}.${name}`
}

/** Maximum nesting depth of types. */
const maxDepth = 200
/**
 * Maximum length of a full name. A schema can state a namespace once, yet the full name of every type repeats
 * it. Without a limit, a short schema with a long namespace could use a huge amount of memory.
 */
const maxNameLength = 2_000
const word = /^[\p{L}_][\p{L}\p{N}_]*$/u

type Json = Readonly<Record<string, unknown>>

/** Reads schemas as parsed JSON. Types of earlier calls are known in later ones. */
export class AvroReader {
  readonly #types = new Map<string, NamedType>()
  /** Problems that do not prevent a compatibility check. */
  readonly defects: string[] = []
  #depth = 0

  /** All named types that have been read. */
  get types(): readonly NamedType[] {
    return [...this.#types.values()]
  }

  read(node: unknown, namespace = ''): AvroType {
    if (++this.#depth > maxDepth) throw new InvalidSchemaError(`types are nested more than ${maxDepth} deep`)
    try {
      if (typeof node === 'string') return this.#named(node, namespace)
      if (Array.isArray(node)) return this.#union(node, namespace)
      if (typeof node !== 'object' || node === null)
        throw new InvalidSchemaError(`${JSON.stringify(node) ?? 'nothing'} is not a type`)
      return this.#object(node as Json, namespace)
    } finally {
      this.#depth--
    }
  }

  #named(name: string, namespace: string): AvroType {
    const primitive = primitives.find(candidate => candidate === name)
    if (primitive !== undefined) return { kind: primitive, attributes: [] }
    const found =
      (name.includes('.') ? undefined : this.#types.get(fullName({ name, namespace }))) ??
      this.#types.get(name)
    if (found === undefined) throw new InvalidSchemaError(`the type ${name} is not defined`)
    return found
  }

  #union(nodes: readonly unknown[], namespace: string): AvroType {
    const branches = nodes.map(node => this.read(node, namespace))
    const seen = new Set<string>()
    for (const branch of branches) {
      if (branch.kind === 'union') throw new InvalidSchemaError('a union directly contains another union')
      const name = isNamed(branch) ? fullName(branch) : branch.kind
      if (seen.has(name)) throw new InvalidSchemaError(`a union contains the type ${name} twice`)
      seen.add(name)
    }
    return { kind: 'union', branches }
  }

  #object(node: Json, namespace: string): AvroType {
    const { type } = node
    if (type === undefined) throw new InvalidSchemaError(`${shown(node)} has no type`)
    if (type === 'array' || type === 'map') {
      const part = type === 'array' ? 'items' : 'values'
      if (node[part] === undefined) throw new InvalidSchemaError(`${shown(node)} has no ${part}`)
      return { kind: type, items: this.read(node[part], namespace), attributes: rest(node, ['type', part]) }
    }
    if (type === 'record' || type === 'error') return this.#record(node, namespace)
    if (type === 'enum') return this.#enum(node, namespace)
    if (type === 'fixed') return this.#fixed(node, namespace)
    const inner = this.read(type, namespace)
    return 'attributes' in inner && !isNamed(inner) && typeof type === 'string'
      ? { ...inner, attributes: rest(node, ['type']) }
      : inner
  }

  #record(node: Json, around: string): AvroRecord {
    const fields: AvroField[] = []
    const record: AvroRecord = {
      kind: 'record',
      isError: node.type === 'error',
      ...this.#heading(node, around, ['fields']),
      fields,
    }
    // Known before its fields are read, because they may refer to it.
    this.#define(record)
    if (!Array.isArray(node.fields))
      throw new InvalidSchemaError(`the record ${fullName(record)} has no fields`)
    const names = new Set<string>()
    for (const fieldNode of node.fields as Json[]) {
      const name = nameIn(fieldNode, `a field of ${fullName(record)}`)
      const label = `${fullName(record)}.${name}`
      if (!word.test(name)) this.defects.push(`${label} is not a valid name`)
      if (names.size === names.add(name).size) throw new InvalidSchemaError(`${label} is defined twice`)
      if (fieldNode.type === undefined) throw new InvalidSchemaError(`${label} has no type`)
      fields.push({
        name,
        type: this.read(fieldNode.type, record.namespace),
        aliases: textsIn(fieldNode, 'aliases', label),
        attributes: rest(fieldNode, ['name', 'type', 'doc', 'default', 'order', 'aliases']),
        ...picked(fieldNode, ['doc', 'default', 'order']),
      })
    }
    return record
  }

  #enum(node: Json, around: string): AvroEnum {
    const heading = this.#heading(node, around, ['symbols', 'default'])
    const symbols = textsIn(node, 'symbols', fullName(heading))
    if (node.symbols === undefined)
      throw new InvalidSchemaError(`the enum ${fullName(heading)} has no symbols`)
    const seen = new Set<string>()
    const odd = symbols.find(symbol => !word.test(symbol) || seen.size === seen.add(symbol).size)
    if (odd !== undefined)
      this.defects.push(`the symbol ${odd} of ${fullName(heading)} is invalid or repeated`)
    if (node.default !== undefined && !symbols.includes(node.default as string))
      throw new InvalidSchemaError(`the default of the enum ${fullName(heading)} is not one of its symbols`)
    return this.#define({ kind: 'enum', ...heading, symbols, ...picked(node, ['default']) })
  }

  #fixed(node: Json, around: string): AvroFixed {
    const heading = this.#heading(node, around, ['size'])
    const { size } = node
    if (!Number.isInteger(size) || (size as number) < 0)
      throw new InvalidSchemaError(
        `the size of ${fullName(heading)} is ${shown(size)}, not a number of bytes`,
      )
    return this.#define({ kind: 'fixed', ...heading, size: size as number })
  }

  /** Reads the parts that all named types have. `own` are the additional keys of this kind. */
  #heading(node: Json, around: string, own: readonly string[]): Named {
    const given = nameIn(node, `a type of kind ${String(node.type)}`)
    const dot = given.lastIndexOf('.')
    const namespace =
      dot >= 0 ? given.slice(0, dot) : typeof node.namespace === 'string' ? node.namespace : around
    const name = given.slice(dot + 1)
    if (name.length + namespace.length > maxNameLength)
      throw new InvalidSchemaError(`the name ${shown(given)} is longer than ${maxNameLength} characters`)
    if (!word.test(name) || !namespace.split('.').every(part => namespace === '' || word.test(part)))
      this.defects.push(`${shown(fullName({ name, namespace }))} is not a valid name`)
    return {
      name,
      namespace,
      aliases: textsIn(node, 'aliases', given).map(alias =>
        alias.includes('.') ? alias : fullName({ name: alias, namespace }),
      ),
      attributes: rest(node, ['type', 'name', 'namespace', 'doc', 'aliases', ...own]),
      ...picked(node, ['doc']),
    }
  }

  #define<T extends NamedType>(type: T): T {
    const name = fullName(type)
    if (this.#types.has(name)) throw new InvalidSchemaError(`the type ${name} is defined twice`)
    if (primitives.some(primitive => primitive === type.name))
      throw new InvalidSchemaError(`${type.name} is a built-in Avro type, so its name is reserved`)
    this.#types.set(name, type)
    return type
  }
}

function nameIn(node: Json, what: string): string {
  if (typeof node !== 'object' || node === null || typeof node.name !== 'string')
    throw new InvalidSchemaError(`${what} has no name`)
  return node.name
}

function textsIn(node: Json, key: string, label: string): string[] {
  const list = node[key] ?? []
  if (!Array.isArray(list) || list.some(item => typeof item !== 'string'))
    throw new InvalidSchemaError(`the ${key} of ${label} are not a list of names`)
  return list
}

function picked(node: Json, keys: readonly string[]): Json {
  return Object.fromEntries(keys.filter(key => node[key] !== undefined).map(key => [key, node[key]]))
}

function rest(node: Json, known: readonly string[]): Attributes {
  return Object.entries(node).filter(([key]) => !known.includes(key))
}

export function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing'
  return text.length > 100 ? `${text.slice(0, 100)}…` : text
}
