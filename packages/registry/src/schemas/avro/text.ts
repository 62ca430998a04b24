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

interface State {
  /** The types that have been defined. */
  readonly known: Set<NamedType>
  readonly sorted: boolean
}

/**
 * Serializes a schema exactly as Java's Avro library does, so that Confluent's registry recognises the text
 * as the same schema. The types in `known` are written by name only, because other subjects define them.
 * `sorted` orders custom attributes and aliases by name.
 */
export function avroText(type: AvroType, known: Iterable<NamedType> = [], { sorted = false } = {}): string {
  return JSON.stringify(written(type, '', { known: new Set(known), sorted }))
}

function written(type: AvroType, namespace: string, state: State): unknown {
  if (type.kind === 'union') return type.branches.map(branch => written(branch, namespace, state))
  if (isNamed(type))
    return state.known.has(type) ? nameWithin(type, namespace) : defined(type, namespace, state)
  const attributes = ordered(type.attributes, state)
  if (type.kind === 'array' || type.kind === 'map') {
    const items = written(type.items, namespace, state)
    return { type: type.kind, [type.kind === 'array' ? 'items' : 'values']: items, ...attributes }
  }
  return type.attributes.length === 0 ? type.kind : { type: type.kind, ...attributes }
}

/**
 * Returns the JSON definition of a named Avro type, with its keys in the order in which Java's Avro library
 * prints them. Keys with undefined values are omitted when the object is serialized.
 */
function defined(type: NamedType, namespace: string, state: State): unknown {
  state.known.add(type)
  return {
    type: type.kind === 'record' && type.isError ? 'error' : type.kind,
    name: type.name,
    namespace: type.namespace === namespace ? undefined : type.namespace,
    doc: type.doc,
    ...(type.kind === 'record' && {
      fields: type.fields.map(field => fieldText(field, type.namespace, state)),
    }),
    ...(type.kind === 'enum' && { symbols: type.symbols, default: type.default }),
    ...(type.kind === 'fixed' && { size: type.size }),
    ...ordered(type.attributes, state),
    aliases: aliasesOf(type, state),
  }
}

function fieldText(field: AvroField, namespace: string, state: State): unknown {
  return {
    name: field.name,
    type: written(field.type, namespace, state),
    doc: field.doc,
    default: field.default,
    order: String(field.order).toLowerCase() === 'ascending' ? undefined : field.order,
    ...(field.aliases.length > 0 && { aliases: state.sorted ? field.aliases.toSorted() : field.aliases }),
    ...ordered(field.attributes, state),
  }
}

function aliasesOf({ aliases, namespace }: NamedType, { sorted }: State): string[] | undefined {
  const short = (alias: string) => {
    const dot = alias.lastIndexOf('.')
    return alias.slice(0, Math.max(0, dot)) === namespace ? alias.slice(dot + 1) : alias
  }
  return aliases.length === 0 ? undefined : (sorted ? aliases.toSorted() : aliases).map(short)
}

function nameWithin(type: NamedType, namespace: string): string {
  const isClear = type.namespace === namespace && !primitives.some(primitive => primitive === type.name)
  return isClear ? type.name : fullName(type)
}

function ordered(attributes: Attributes, { sorted }: State): object {
  const object = Object.fromEntries(attributes)
  return sorted ? (sortedKeys(object) as object) : object
}
