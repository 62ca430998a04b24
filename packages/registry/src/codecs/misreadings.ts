/**
 * Finds the changes of a schema that pass a compatibility check, but make readers get other values than were written.
 *
 * Like Confluent's, the registry checks only whether the bytes can be decoded. It ignores Avro's logical types, and
 * takes the types of Protocol Buffers for equal if they have the same encoding.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { nestedTypes } from '@bufbuild/protobuf/reflect'
import type { RegistryClient, StoredSchema } from '@vivarium/kafka-client/formats'
import { getOrInsert, reportIfBug } from '@vivarium/platform/internal/base'
import { avroTypeOf } from '../schemas/avro/avro.ts'
import { type AvroType, isNamed } from '../schemas/avro/model.ts'
import { compileProto } from './protobuf.ts'
import { referencesOf } from './references.ts'

type Source = Pick<StoredSchema, 'schema' | 'schemaType' | 'references'>

/** Returns a sentence for each field that is misread between two versions, in either direction. */
export async function misreadingsBetween(
  registry: RegistryClient,
  earlier: Source,
  later: Source,
): Promise<string[]> {
  const type = earlier.schemaType ?? 'AVRO'
  if (type !== (later.schemaType ?? 'AVRO') || type === 'JSON') return []
  const load = async (source: Source) => [source.schema, await referencesOf(registry, source)] as const
  const sources = await Promise.all([load(earlier), load(later)])
  if (type === 'PROTOBUF') {
    const [before = [], after = []] = sources.map(source => messagesIn(...source))
    return before.flatMap(message =>
      protobufMisreadings(
        message,
        after.find(({ typeName }) => typeName === message.typeName),
      ),
    )
  }
  const [before, after] = sources.map(([text, references]) => avroTypeOf(text, [...references.values()]))
  return [...new Set(avroMisreadings(before!, after!, '', new Map()))]
}

function* avroMisreadings(
  before: AvroType,
  after: AvroType,
  path: string,
  seen: Map<AvroType, Set<AvroType>>,
): Generator<string> {
  const partners = getOrInsert(seen, before, () => new Set())
  if (partners.has(after)) return
  partners.add(after)
  if (before.kind === 'union' || after.kind === 'union') {
    const [olds, news] = [before, after].map(type => (type.kind === 'union' ? type.branches : [type]))
    for (const old of olds!) {
      const partner =
        news!.find(type => nameOf(type) === nameOf(old)) ?? news!.find(type => arePromoted(old, type))
      if (partner !== undefined) yield* avroMisreadings(old, partner, path, seen)
    }
  } else if (before.kind === 'record' && after.kind === 'record') {
    const byName = new Map(before.fields.map(field => [field.name, field]))
    for (const { name, aliases, type } of after.fields) {
      const old = [name, ...aliases].map(known => byName.get(known)).find(Boolean)
      if (old !== undefined)
        yield* avroMisreadings(old.type, type, path === '' ? name : `${path}.${name}`, seen)
    }
  } else if ('items' in before && 'items' in after)
    yield* avroMisreadings(before.items, after.items, path, seen)
  else if (before.kind === after.kind || arePromoted(before, after)) {
    const [from, to] = [meaningOf(before), meaningOf(after)]
    // A plain number or string that gets or loses a logical type keeps its value. A decimal does not.
    const isPlain = (from === null || to === null) && !`${from} ${to}`.includes('decimal')
    if (from !== to && !isPlain)
      yield `${path || 'the value'} changes from ${from ?? before.kind} to ${to ?? after.kind}`
  }
}

function nameOf(type: AvroType): string {
  return isNamed(type) ? type.name : type.kind
}

function arePromoted(a: AvroType, b: AvroType): boolean {
  const families = [
    ['int', 'long', 'float', 'double'],
    ['bytes', 'string'],
  ]
  return families.some(kinds => kinds.includes(a.kind) && kinds.includes(b.kind))
}

/** Describes how the stored value is interpreted; null without a logical type. */
function meaningOf(type: Exclude<AvroType, { kind: 'union' }>): string | null {
  const { logicalType, scale = 0 } = Object.fromEntries(type.attributes)
  if (typeof logicalType !== 'string') return null
  return logicalType === 'decimal' ? `a decimal with scale ${JSON.stringify(scale)}` : logicalType
}

function messagesIn(text: string, references: ReadonlyMap<string, string>): DescMessage[] {
  try {
    return [...nestedTypes(compileProto(text, references).file)].filter(nested => nested.kind === 'message')
  } catch (error) {
    // A schema whose imports are missing can be stored and compared, but not compiled.
    reportIfBug(error)
    return []
  }
}

function protobufMisreadings(before: DescMessage, after: DescMessage | undefined): string[] {
  return before.fields.flatMap(old => {
    const field = after?.fields.find(({ number }) => number === old.number)
    if (field === undefined) return []
    const place = `${before.name}.${old.name}`
    // A field whose two names both occur only once has just been renamed.
    const isMoved =
      after!.fields.some(({ name }) => name === old.name) ||
      before.fields.some(({ name }) => name === field.name)
    if (field.name !== old.name && isMoved)
      return `${place} has the number ${old.number}, which now belongs to ${field.name}`
    const [from, to] = [scalarOf(old), scalarOf(field)]
    // Widening keeps every value that fitted before.
    const isWidened = from === to?.replace('64', '32')
    return from === null || to === null || from === to || isWidened
      ? []
      : `${place} changes from ${from} to ${to}`
  })
}

function scalarOf({ scalar }: DescField): string | null {
  return scalar === undefined ? null : ScalarType[scalar].toLowerCase()
}
