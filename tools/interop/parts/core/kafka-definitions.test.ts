// Compares our declarations of Kafka's protocol with the definitions inside Apache's jars.
import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import {
  apis,
  errorCode,
  type Fields,
  retriableErrors,
} from '../../../../packages/kafka-protocol/src/index.ts'
import type { Field } from '../../../../packages/kafka-protocol/src/schema.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'

interface FieldDefinition {
  name: string
  type: string
  versions: string
  nullableVersions?: string
  taggedVersions?: string
  tag?: number | string
  default?: unknown
  fields?: FieldDefinition[]
}

interface Message {
  name: string
  apiKey?: number
  listeners?: string[]
  validVersions: string
  flexibleVersions: string
  fields: FieldDefinition[]
  commonStructs?: { name: string; fields: FieldDefinition[] }[]
}

interface Release {
  messages: Message[]
  errors: { name: string; code: number; retriable: boolean }[]
}

/**
 * Kafka 4 dropped old versions and the requests between brokers and their controller, so no single release
 * has all that we declare.
 */
const peers = ['apache-3.9', 'apache-4.4'] as const
const skip = without(...peers)
const releases: Release[] = []

before(async () => {
  if (skip) return
  for (const peer of peers)
    releases.push(JSON.parse(linesOf(await java(peer, pathOf('programs/Definitions.java'), ['kafka']))[0]!))
})

test('every message has Kafka’s fields, types, nulls, tags and defaults, in the same order, in every version', {
  skip,
}, () => {
  for (const api of apis.values())
    for (const [name, fields] of [
      [`${api.name}Request`, api.request],
      [`${api.name}Response`, api.response],
    ] as const)
      for (let version = api.versions[0]; version <= api.versions[1]; version++) {
        const ours = {
          isFlexible: version >= (api.flexibleFrom ?? Infinity),
          fields: declaredLines(fields, version),
        }
        const theirs = releases
          .flatMap(({ messages }) =>
            messages.filter(one => one.name === name && isIn(one.validVersions, version)),
          )
          .map(one => ({
            isFlexible: isIn(one.flexibleVersions, version),
            fields: definedLines(one, one.fields, version),
          }))
        // Releases differ in the names of a few fields.
        assert.deepEqual(
          { name, version, ...ours },
          { name, version, ...(theirs.find(one => isDeepStrictEqual(one, ours)) ?? theirs.at(-1)) },
        )
      }
})

test('all requests of a broker in ZooKeeper mode are declared in all versions', { skip }, () => {
  const served = releases[0]!.messages.filter(({ listeners }) => listeners?.includes('zkBroker'))
  assert.notEqual(served.length, 0)
  for (const { apiKey, name, validVersions } of served) {
    const api = apis.get(apiKey!)
    assert.ok(api, `${name} (${apiKey}) is declared`)
    assert.equal(`${api.name}Request`, name)
    const [first, last] = validVersions.split('-').map(Number)
    assert.ok(api.versions[0] <= first! && api.versions[1] >= (last ?? first!), `${name} ${api.versions}`)
  }
})

test('error codes are Kafka’s, and the same ones are retriable', { skip }, () => {
  const { errors } = releases.at(-1)!
  assert.notEqual(errors.length, 0)
  for (const { code, name, retriable } of errors) {
    assert.equal(errorCode[name as keyof typeof errorCode], code, name)
    assert.equal(retriableErrors.has(code), retriable, `${name} is retriable`)
  }
})

/** Whether `version` is in a range such as `3`, `1-4`, `2+` or `none`. */
function isIn(range: string | undefined, version: number): boolean {
  const [, first, more, last] = /^(\d+)(\+|-(\d+))?$/.exec(range ?? 'none') ?? []
  return version >= Number(first) && (more === '+' || version <= Number(last ?? first))
}

/** Describes a field in one line. A default that is the zero of its type is omitted. */
function line(path: string, type: string, isNullable: boolean, tag: unknown, byDefault: unknown): string {
  const hasDefault = byDefault !== undefined && !['0', 'false', ''].includes(String(byDefault))
  return `${path} ${type}${isNullable ? ' or null' : ''}${tag === null ? '' : ` tag ${tag}`}${hasDefault ? ` = ${byDefault}` : ''}`
}

function declaredLines(fields: Fields, version: number, path = ''): string[] {
  return (Object.entries(fields) as [string, Field<unknown>][]).flatMap(([name, field]) => {
    const { since = 0, until = Infinity, tag, taggedSince = Infinity } = field.options
    // Tags from 20,000 on are Vivarium's additions, which Apache's readers skip.
    if (version < since || version > until || (tag ?? 0) >= 20_000) return []
    const { nullableSince = Infinity, nullableUntil = Infinity } = field.options
    const inner = field.kind === 'array' ? field.element! : field
    const type = (inner === field ? '' : '[]') + inner.kind
    const isNullable = version >= nullableSince && version <= nullableUntil
    return [
      line(path + name, type, isNullable, version >= taggedSince ? tag : null, field.options.default),
      ...(inner.kind === 'struct' ? declaredLines(inner.fields!, version, `${path}${name}.`) : []),
    ]
  })
}

function definedLines(
  message: Message,
  fields: readonly FieldDefinition[],
  version: number,
  path = '',
): string[] {
  return fields
    .filter(({ versions }) => isIn(versions, version))
    .flatMap(field => {
      const name = path + field.name[0]!.toLowerCase() + field.name.slice(1)
      const base = field.type.replace('[]', '')
      const inner = field.fields ?? message.commonStructs?.find(struct => struct.name === base)?.fields
      const type = inner === undefined ? field.type : field.type.replace(base, 'struct')
      const tag = isIn(field.taggedVersions, version) ? field.tag : null
      // Kafka writes some defaults in hexadecimal. Our declarations limit 64-bit defaults to 2⁵³.
      const isNumber = field.default !== undefined && /^(int|float)/.test(type)
      const byDefault = isNumber ? Math.min(Number(field.default), Number.MAX_SAFE_INTEGER) : field.default
      return [
        line(name, type, isIn(field.nullableVersions, version), tag, byDefault),
        ...definedLines(message, inner ?? [], version, `${name}.`),
      ]
    })
}
