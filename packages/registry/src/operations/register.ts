import { errors } from '../errors.ts'
import type { SchemaRecord, StoredSchema } from '../store/records.ts'
import { isSameContent, type SchemaContent, type SchemaState } from '../store/state.ts'
import { defaultContext, isValidSubject, qualifiedSubjectOf } from '../subjects.ts'
import {
  type Candidate,
  candidateOf,
  checkValid,
  findAmong,
  type GivenSchema,
  numbered,
  withInherited,
} from './candidate.ts'
import { type Change, unchanged } from './change.ts'
import { incompatibilitiesOf } from './compatibility.ts'
import { checkWritable } from './delete.ts'
import type { SchemaEnv } from './schema-env.ts'

/**
 * Returns the change that registers a new version of a subject. Registering a schema that the subject already
 * has changes nothing, and succeeds even in read-only mode.
 */
export function register(env: SchemaEnv, subject: string, given: GivenSchema): Change<StoredSchema> {
  const { state } = env
  if (!isValidSubject(subject)) throw errors.invalidSubject(subject)
  const sent = candidateOrStored(env, subject, given, state.activeVersions(subject))
  if ('id' in sent) return unchanged(sent)
  const existing = alreadyRegistered(env, sent, given)
  if (existing !== null) return unchanged(existing)
  checkWritable(state, subject)
  const next = (state.versions(subject).at(-1)?.version ?? 0) + 1
  const version = typeof given.version === 'number' ? given.version : next
  if (state.modeFor(subject) === 'IMPORT') {
    if (given.id === undefined) throw errors.notPermitted(`Subject ${subject} is not in read-write mode`)
    return added(state, subject, version, sent.content, given.id)
  }
  if (given.id !== undefined) throw errors.notPermitted(`Subject ${subject} is not in import mode`)
  const candidate = withInherited(env, sent)
  checkValid(env, candidate)
  const reasons = given.force ? [] : incompatibilitiesOf(env, candidate, state.activeVersions(subject))
  if (reasons.length > 0) throw errors.incompatible(subject, reasons)
  if (version !== next) throw errors.invalidSchema(`its version must be ${next}, the one after the newest`)
  return added(state, subject, version, numbered(candidate.content, given, version))
}

/** Returns the version that makes a registration unnecessary; null if there is none. */
export function alreadyRegistered(
  env: SchemaEnv,
  sent: Candidate,
  { id, version }: GivenSchema,
): StoredSchema | null {
  const { state, defaultLevel } = env
  const active = state.activeVersions(sent.subject).filter(stored => id === undefined || stored.id === id)
  if (typeof version === 'number') {
    const named = active.filter(stored => stored.version === version)
    return id === undefined ? null : findAmong(env, sent, named)
  }
  const versions = version === 'latest' ? active.slice(-1) : active
  const config = state.configFor(sent.subject, defaultLevel)
  const isAmended =
    config.defaultMetadata ?? config.overrideMetadata ?? config.defaultRuleSet ?? config.overrideRuleSet
  return (
    (isAmended && id === undefined ? null : findAmong(env, sent, versions)) ??
    findInherited(env, sent, versions)
  )
}

/** Finds the version of a subject that has a schema; null if there is none. */
export function lookUp(
  env: SchemaEnv,
  subject: string,
  given: GivenSchema,
  withDeleted: boolean,
): StoredSchema | null {
  const versions = withDeleted ? env.state.versions(subject) : env.state.activeVersions(subject)
  const sent = candidateOrStored(env, subject, given, versions)
  if ('id' in sent) return sent
  return findAmong(env, sent, versions) ?? findInherited(env, sent, versions)
}

/** A stored schema that cannot be parsed is still found by its text, so that its producers keep working. */
function candidateOrStored(
  env: SchemaEnv,
  subject: string,
  given: GivenSchema,
  versions: readonly StoredSchema[],
): Candidate | StoredSchema {
  try {
    return candidateOf(env, subject, given)
  } catch (error) {
    const stored = versions.findLast(
      existing => isSameContent(existing, given) && (given.id ?? existing.id) === existing.id,
    )
    if (stored === undefined) throw error
    return stored
  }
}

function findInherited(
  env: SchemaEnv,
  sent: Candidate,
  versions: readonly StoredSchema[],
): StoredSchema | null {
  const candidate = withInherited(env, sent)
  const { metadata, ruleSet } = candidate.content
  return metadata === undefined && ruleSet === undefined ? null : findAmong(env, candidate, versions)
}

function added(
  state: SchemaState,
  subject: string,
  version: number,
  content: SchemaContent,
  givenId?: number,
): Change<StoredSchema> {
  const { context } = qualifiedSubjectOf(subject)
  const id = givenId ?? state.idOf(context, content) ?? state.nextId(context)
  if (state.withId(context, id).some(other => !isSameContent(other, content)))
    throw errors.notPermitted(`Overwrite new schema with id ${id} in context ${context} is not permitted.`)
  const stored: StoredSchema = { subject, version, id, ...content, deleted: false }
  const records: SchemaRecord[] = [{ key: { keytype: 'SCHEMA', subject, version }, value: stored }]
  if (context !== defaultContext && !state.contexts.includes(context)) {
    const value = { tenant: 'default', context }
    records.unshift({ key: { keytype: 'CONTEXT', ...value }, value })
  }
  return { records, answer: stored }
}
