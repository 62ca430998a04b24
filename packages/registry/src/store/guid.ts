import { md5 } from '../md5.ts'
import { canonicalContract, listIn, objectIn, rulesOf } from './contracts.ts'
import type { StoredSchema } from './records.ts'

type Hashed = Pick<StoredSchema, 'schema' | 'references' | 'metadata' | 'ruleSet' | 'md5'>

/**
 * Returns the schema GUID, which serializers can put into a record's header. It is the MD5 of the schema's
 * parts, in the same order as in Confluent's registry, so that records stay readable when schemas are
 * migrated between the two registries.
 */
export function guidOf(stored: Hashed): string {
  const [given] = /^[\da-f]{32}$/.exec(String(stored.md5).replaceAll('-', '').toLowerCase()) ?? []
  const hex = given ?? digestOf(stored)
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function digestOf(stored: Hashed): string {
  const hashed: (string | Uint8Array)[] = [stored.schema]
  const add = (...parts: unknown[]) => {
    for (const part of parts.flat(3)) if (part != null) hashed.push(String(part))
  }
  const entries = (value: unknown) => Object.entries(objectIn(value)).sort(([a], [b]) => (a < b ? -1 : 1))
  for (const { name, subject, version } of stored.references ?? []) {
    add(name, subject)
    hashed.push(Uint8Array.of(version >> 24, version >> 16, version >> 8, version))
  }
  if (stored.metadata == null && stored.ruleSet == null) return md5(hashed)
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
  return md5(hashed)
}
