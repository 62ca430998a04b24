// The metadata and rules of a data contract. The registry stores them; serializers apply them.

import { isJsonObject, type JsonObject } from '@vivarium/platform/internal/base'
import { sortedKeys } from '../schemas/json-values.ts'

/** Stored values may come from other registries, so nothing about their shape is assumed. */
export interface Contract {
  readonly metadata?: JsonObject | undefined
  readonly ruleSet?: JsonObject | undefined
}

export const rulePhases = ['migrationRules', 'domainRules', 'encodingRules'] as const
const versionProperty = 'confluent:version'

export function objectIn(value: unknown): JsonObject {
  return isJsonObject(value) ? value : {}
}

export function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

export function propertyOf({ metadata }: Contract, name: string): string | undefined {
  const properties = objectIn(metadata?.properties)
  return Object.hasOwn(properties, name) ? String(properties[name]) : undefined
}

export function rulesOf({ ruleSet }: Contract): JsonObject[] {
  return rulePhases.flatMap(phase => listIn(ruleSet?.[phase]).map(objectIn))
}

/** Merges contracts. Later ones replace tags, properties and rules of the same name. */
export function merged(...contracts: readonly Contract[]): Contract {
  const all = (part: keyof Contract) => contracts.map(contract => contract[part]).filter(isJsonObject)
  const [metadata, ruleSets] = [all('metadata'), all('ruleSet')]
  return {
    ...(metadata.length > 0 && { metadata: metadata.reduce(mergedMetadata) }),
    ...(ruleSets.length > 0 && { ruleSet: ruleSets.reduce(mergedRuleSet) }),
  }
}

function mergedMetadata(old: JsonObject, now: JsonObject): JsonObject {
  return withoutEmpty({
    tags: { ...objectIn(old.tags), ...objectIn(now.tags) },
    properties: { ...objectIn(old.properties), ...objectIn(now.properties) },
    sensitive: [...new Set([...listIn(old.sensitive), ...listIn(now.sensitive)])],
  })
}

function mergedRuleSet(old: JsonObject, now: JsonObject): JsonObject {
  const phases = rulePhases.map(phase => {
    const replaced = new Set(listIn(now[phase]).map(rule => objectIn(rule).name))
    return [
      phase,
      [...listIn(old[phase]).filter(rule => !replaced.has(objectIn(rule).name)), ...listIn(now[phase])],
    ]
  })
  return withoutEmpty({ ...Object.fromEntries(phases), enableAt: now.enableAt ?? old.enableAt })
}

export function hasVersion(contract: Contract): boolean {
  return propertyOf(contract, versionProperty) !== undefined
}

/** Sets the property `confluent:version`, which gives a schema a new id even if nothing else has changed. */
export function withVersion<T extends Contract>(contract: T, version: number): T {
  const properties = { ...objectIn(contract.metadata?.properties), [versionProperty]: String(version) }
  return { ...contract, metadata: { ...contract.metadata, properties } }
}

/**
 * Returns a data contract (metadata and rule set) in canonical form, which depends neither on the order of
 * its keys nor on whether the client has spelled out default values.
 */
export function canonicalContract({ metadata, ruleSet }: Contract): Contract {
  const sorted = (list: unknown) => [...new Set(listIn(list))].sort()
  const tags = Object.entries(objectIn(metadata?.tags)).map(([path, names]) => [path, sorted(names)])
  const phases = rulePhases.map(phase => [
    phase,
    listIn(ruleSet?.[phase])
      .map(objectIn)
      .map(rule => ({
        kind: 'TRANSFORM',
        mode: 'WRITEREAD',
        ...withoutEmpty({ ...rule, tags: sorted(rule.tags), disabled: rule.disabled || null }),
      })),
  ])
  return sortedKeys({
    ...(metadata != null && {
      metadata: withoutEmpty({
        ...metadata,
        tags: Object.fromEntries(tags),
        sensitive: sorted(metadata.sensitive),
      }),
    }),
    ...(ruleSet != null && { ruleSet: withoutEmpty({ ...ruleSet, ...Object.fromEntries(phases) }) }),
  }) as Contract
}

/**
 * Whether a client's data contract equals the contract of a stored version. If the client's contract lacks
 * the property `confluent:version`, that property is ignored. If only the stored contract lacks the property,
 * the stored version's number is used as its value.
 */
export function isSameContract(given: Contract, stored: Contract & { readonly version: number }): boolean {
  const { version } = stored
  const pair: Contract[] = [given, stored]
  if (hasVersion(stored) && !hasVersion(given))
    pair[0] = withVersion(given, Number(propertyOf(stored, versionProperty)))
  else if (hasVersion(given) && !hasVersion(stored)) pair[1] = withVersion(stored, version)
  const [a, b] = pair.map(contract => JSON.stringify(canonicalContract(contract)))
  return a === b
}

function withoutEmpty(object: JsonObject): JsonObject {
  const isEmpty = (value: unknown) =>
    value == null || (typeof value === 'object' && Object.keys(value).length === 0)
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)))
}
