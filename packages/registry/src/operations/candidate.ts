import { errors, RegistryError } from '../errors.ts'
import type { Reference, Schema } from '../schemas/schema.ts'
import { hasVersion, isSameContract, merged, withVersion } from '../store/contracts.ts'
import type { StoredSchema } from '../store/records.ts'
import type { SchemaContent } from '../store/state.ts'
import { referredFrom } from '../subjects.ts'
import { parseStored, type SchemaEnv, sizeOfStored } from './schema-env.ts'

/** A schema that a client sends. */
export interface GivenSchema extends SchemaContent {
  /** Only for schemas imported from another registry, in IMPORT mode. */
  readonly id?: number | undefined
  /** `latest` makes the schema the newest version, even if an older version has the same schema. */
  readonly version?: number | 'latest' | undefined
  /** Whether semantically equal schemas count as the same. */
  readonly normalize?: boolean | undefined
  /** Whether to skip the compatibility check. */
  readonly force?: boolean | undefined
}

/** A client's schema, parsed and in the form in which it would be stored. */
export interface Candidate {
  readonly subject: string
  readonly content: SchemaContent
  readonly schema: Schema
  readonly isNormalized: boolean
}

export function candidateOf(
  { state, parsed, defaultLevel }: SchemaEnv,
  subject: string,
  given: GivenSchema,
): Candidate {
  // A request without schema text changes only the metadata or rules of the newest version.
  const source = given.schema.trim() === '' ? state.latest(subject) : given
  if (source === null) throw errors.invalidSchema('it is empty')
  const references = (source.references ?? []).map(reference => {
    const used = state.version(referredFrom(subject, reference.subject), reference.version)
    if (used === null)
      throw errors.invalidSchema(
        `the reference ${reference.name} points to version ${reference.version} of ${reference.subject}, which does not exist`,
      )
    // Resolve version -1 (latest) now, so that the schema keeps its meaning when the referenced subject gets
    // a new version.
    return { ...reference, version: used.version }
  })
  const schema = parsed.parse(subject, { ...source, references })
  const isNormalized =
    state.modeFor(subject) !== 'IMPORT' &&
    (given.normalize || state.configFor(subject, defaultLevel).normalize === true)
  const normalized = () => (given.normalize ? schema.normalizedForClient : schema.meaning)
  const content = {
    schemaType: schema.type,
    // Avro needs its references in the order of their dependencies.
    ...(references.length > 0 && {
      references: isNormalized && schema.type !== 'AVRO' ? sorted(references) : references,
    }),
    ...merged(given),
    schema: isNormalized ? normalized() : schema.text,
  }
  return { subject, content, schema, isNormalized }
}

/**
 * Adds the metadata and rules that a new version inherits from the previous version and from the subject's
 * configuration.
 */
export function withInherited({ state, defaultLevel }: SchemaEnv, candidate: Candidate): Candidate {
  const { subject, content } = candidate
  const config = state.configFor(subject, defaultLevel)
  const previous = state.latest(subject)
  const contract = merged(
    { metadata: config.defaultMetadata, ruleSet: config.defaultRuleSet },
    { metadata: content.metadata ?? previous?.metadata, ruleSet: content.ruleSet ?? previous?.ruleSet },
    { metadata: config.overrideMetadata, ruleSet: config.overrideRuleSet },
  )
  const { schema, ...head } = content
  return { ...candidate, content: { ...head, ...contract, schema } }
}

/** Records the version in the metadata, if the client names one or the subject's metadata already has one. */
export function numbered(content: SchemaContent, given: GivenSchema, version: number): SchemaContent {
  return given.version !== undefined || hasVersion(content) ? withVersion(content, version) : content
}

/** Returns the newest of these versions that has the candidate's schema, references, metadata and rules. */
export function findAmong(
  env: SchemaEnv,
  candidate: Candidate,
  versions: readonly StoredSchema[],
): StoredSchema | null {
  const { subject, content, schema, isNormalized } = candidate
  const referencesOf = ({ references = [] }: SchemaContent) =>
    JSON.stringify(
      sorted(references).map(reference => [
        reference.name,
        referredFrom(subject, reference.subject),
        reference.version,
      ]),
    )
  const references = referencesOf(content)
  const related = versions.filter(
    stored => (stored.schemaType ?? 'AVRO') === schema.type && isSameContract(content, stored),
  )
  const exact = related.findLast(
    stored => stored.schema === content.schema && referencesOf(stored) === references,
  )
  if (exact !== undefined) return exact
  const { size } = schema
  const isEquivalent = (candidate: StoredSchema) => {
    const hasSameReferences = referencesOf(candidate) === references
    // An Avro client may inline the types that the stored schema refers to.
    const mayBeResolved = schema.type === 'AVRO' && content.references === undefined && !hasSameReferences
    if (!mayBeResolved && !(hasSameReferences && (isNormalized || schema.type === 'PROTOBUF'))) return false
    if (!mayBeResolved && sizeOfStored(env, candidate) !== size) return false
    const stored = parseStored(env, candidate)
    if (stored instanceof RegistryError) return false
    if (mayBeResolved) return stored.formatted('resolved') === schema.text
    return isNormalized ? stored.meaning === content.schema : stored.isIdentical(schema)
  }
  return related.findLast(isEquivalent) ?? null
}

/** Throws if a new schema has a defect that the subject's newest version does not have as well. */
export function checkValid(env: SchemaEnv, { subject, content, schema }: Candidate): void {
  const { state, defaultLevel } = env
  if (state.configFor(subject, defaultLevel).validateNewSchemas === false) return
  const deleted = content.references?.find(
    reference => state.version(referredFrom(subject, reference.subject), reference.version)?.deleted,
  )
  if (deleted !== undefined)
    throw errors.invalidSchema(
      `the reference ${deleted.name} points to version ${deleted.version} of ${deleted.subject}, which is deleted`,
    )
  if (schema.defects.length === 0) return
  const latest = state.latest(subject)
  const previous = latest === null ? null : parseStored(env, latest)
  const tolerated = new Set(previous === null || previous instanceof RegistryError ? [] : previous.defects)
  const defect = schema.defects.find(candidate => !tolerated.has(candidate))
  if (defect !== undefined) throw errors.invalidSchema(defect)
}

function sorted(references: readonly Reference[]): Reference[] {
  const order = (a: string, b: string) => Number(a > b) - Number(a < b)
  return references.toSorted(
    (a, b) => order(a.subject, b.subject) || a.version - b.version || order(a.name, b.name),
  )
}
