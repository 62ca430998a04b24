import { sortedKeys } from '../json-values.ts'
import {
  type Attributes,
  type AvroField,
  type AvroType,
  fullName,
  isNamed,
  type NamedType,
  primitives,
} from './model.ts'

type Entries = (readonly [name: string, value: unknown])[]

interface State {
  /** The types that have been defined. */
  readonly known: Set<NamedType>
  readonly sorted: boolean
}

/**
 * Writes a schema as Java's Avro does, so that Confluent's registry recognises it. Types of `known` are only named, because other
 * subjects define them. `sorted` orders custom attributes and aliases by name.
 */
export function avroText(type: AvroType, known: Iterable<NamedType> = [], { sorted = false } = {}): string {
  return JSON.stringify(written(type, '', { known: new Set(known), sorted }))
}

function written(type: AvroType, namespace: string, state: State): unknown {
  if (type.kind === 'union') return type.branches.map(branch => written(branch, namespace, state))
  if (type.kind === 'array' || type.kind === 'map') {
    const items = written(type.items, namespace, state)
    return asObject([
      ['type', type.kind],
      [type.kind === 'array' ? 'items' : 'values', items],
      ...ordered(type.attributes, state),
    ])
  }
  if (!isNamed(type))
    return type.attributes.length === 0
      ? type.kind
      : asObject([['type', type.kind], ...ordered(type.attributes, state)])
  if (state.known.has(type)) return nameWithin(type, namespace)
  state.known.add(type)
  const entries: Entries = [
    ['type', type.kind === 'record' && type.isError ? 'error' : type.kind],
    ['name', type.name],
  ]
  if (type.namespace !== namespace) entries.push(['namespace', type.namespace])
  if (type.doc !== undefined) entries.push(['doc', type.doc])
  if (type.kind === 'record')
    entries.push(['fields', type.fields.map(field => fieldText(field, type.namespace, state))])
  if (type.kind === 'enum') {
    entries.push(['symbols', type.symbols])
    if (type.default !== undefined) entries.push(['default', type.default])
  }
  if (type.kind === 'fixed') entries.push(['size', type.size])
  return asObject([...entries, ...ordered(type.attributes, state), ...aliasesOf(type, state)])
}

function fieldText(field: AvroField, namespace: string, state: State): unknown {
  const entries: Entries = [
    ['name', field.name],
    ['type', written(field.type, namespace, state)],
  ]
  if (field.doc !== undefined) entries.push(['doc', field.doc])
  if (field.default !== undefined) entries.push(['default', field.default])
  if (field.order !== undefined && String(field.order).toLowerCase() !== 'ascending')
    entries.push(['order', field.order])
  if (field.aliases.length > 0)
    entries.push(['aliases', state.sorted ? field.aliases.toSorted() : field.aliases])
  return asObject([...entries, ...ordered(field.attributes, state)])
}

function aliasesOf({ aliases, namespace }: NamedType, { sorted }: State): Attributes {
  const short = (alias: string) => {
    const dot = alias.lastIndexOf('.')
    return alias.slice(0, Math.max(0, dot)) === namespace ? alias.slice(dot + 1) : alias
  }
  return aliases.length === 0 ? [] : [['aliases', (sorted ? aliases.toSorted() : aliases).map(short)]]
}

function nameWithin(type: NamedType, namespace: string): string {
  const isClear = type.namespace === namespace && !primitives.some(one => one === type.name)
  return isClear ? type.name : fullName(type)
}

function asObject(entries: Entries | Attributes): object {
  return Object.fromEntries(entries)
}

function ordered(attributes: Attributes, { sorted }: State): Attributes {
  return sorted && attributes.length > 0
    ? Object.entries(sortedKeys(asObject(attributes)) as object)
    : attributes
}
