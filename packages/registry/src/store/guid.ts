import { createHash } from 'node:crypto'
import { canonicalContract, listIn, objectIn, rulesOf } from './contracts.ts'
import type { StoredSchema } from './records.ts'

type Hashed = Pick<StoredSchema, 'schema' | 'references' | 'metadata' | 'ruleSet' | 'md5'>

/**
 * Returns the id that serializers can put into a record's header. It is the MD5 of the schema's parts in the order of Confluent's
 * registry, so records keep their meaning when the schemas move from one registry to the other.
 */
export function guidOf(stored: Hashed): string {
  const [given] = /^[\da-f]{32}$/.exec(String(stored.md5).replaceAll('-', '').toLowerCase()) ?? []
  const hex = given ?? digestOf(stored)
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function digestOf(stored: Hashed): string {
  const hash = createHash('md5').update(stored.schema)
  const add = (...parts: unknown[]) => {
    for (const part of parts.flat(3)) if (part != null) hash.update(String(part))
  }
  const entries = (value: unknown) => Object.entries(objectIn(value)).sort(([a], [b]) => (a < b ? -1 : 1))
  for (const { name, subject, version } of stored.references ?? []) {
    add(name, subject)
    hash.update(Buffer.from(Int32Array.of(version).buffer).reverse())
  }
  if (stored.metadata == null && stored.ruleSet == null) return hash.digest('hex')
  const { metadata, ruleSet } = canonicalContract(stored)
  if (metadata !== undefined)
    add('\x01', entries(metadata.tags), entries(metadata.properties), listIn(metadata.sensitive))
  if (ruleSet !== undefined) {
    add('\x01')
    for (const rule of rulesOf({ ruleSet })) {
      add(rule.name, rule.doc, rule.kind, rule.mode, rule.type, rule.tags, entries(rule.params))
      add(rule.expr, rule.onSuccess, rule.onFailure, rule.disabled === true ? '\x01' : null)
    }
    add(ruleSet.enableAt)
  }
  return hash.digest('hex')
}
