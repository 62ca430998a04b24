// Finds stored versions. As in Confluent's registry, a subject that names no context is also looked up in the
// other contexts.
import { errors, RegistryError } from '../errors.ts'
import type { StoredSchema } from '../store/records.ts'
import type { SchemaState } from '../store/state.ts'
import { defaultContext, nameOf, qualifiedSubjectOf } from '../subjects.ts'
import type { GivenSchema } from './candidate.ts'
import { lookUp } from './register.ts'
import type { SchemaEnv } from './schema-env.ts'

export function findVersion(
  state: SchemaState,
  subject: string,
  version: number | 'latest',
  withDeleted: boolean,
): StoredSchema {
  const found = sameNameInOtherContexts(state, subject)
    .map(name => (version === 'latest' ? state.latest(name) : state.version(name, version)))
    .find(stored => stored !== null && (withDeleted || !stored.deleted))
  if (found != null) return found
  checkExists(state, subject, withDeleted)
  throw errors.versionNotFound(version)
}

/** Finds the version that has a schema. */
export function findSchema(
  env: SchemaEnv,
  subject: string,
  given: GivenSchema,
  withDeleted: boolean,
): StoredSchema {
  for (const name of sameNameInOtherContexts(env.state, subject))
    try {
      const found = env.state.versions(name).length === 0 ? null : lookUp(env, name, given, withDeleted)
      if (found !== null) return found
    } catch (error) {
      // Another context may lack the schema's references.
      if (name === subject || !(error instanceof RegistryError)) throw error
    }
  checkExists(env.state, subject, withDeleted)
  throw errors.schemaNotFound()
}

/**
 * Finds a stored version by schema id. Each context has its own ids, so `subject` names the subject or
 * context in which to look the id up.
 */
export function findId(state: SchemaState, id: number, subject = ''): StoredSchema {
  const { context, subject: name } = qualifiedSubjectOf(subject)
  const best = (versions: readonly StoredSchema[]) =>
    versions.findLast(({ deleted }) => !deleted) ?? versions.at(-1)
  const inSubject = (name === '' ? [] : sameNameInOtherContexts(state, nameOf({ context, subject: name })))
    .map(subjectName =>
      best(
        state
          .withId(qualifiedSubjectOf(subjectName).context, id)
          .filter(stored => stored.subject === subjectName),
      ),
    )
    .find(stored => stored !== undefined)
  const found =
    inSubject ?? (name === '' || context === defaultContext ? best(state.withId(context, id)) : undefined)
  if (found === undefined) throw errors.schemaNotFound(id)
  return found
}

export function checkExists(state: SchemaState, subject: string, withDeleted: boolean): void {
  if (!state.versions(subject).some(({ deleted }) => withDeleted || !deleted))
    throw errors.subjectNotFound(subject)
}

function sameNameInOtherContexts(state: SchemaState, name: string): string[] {
  const { context, subject } = qualifiedSubjectOf(name)
  return context === defaultContext
    ? [name, ...state.contexts.map(other => nameOf({ context: other, subject }))]
    : [name]
}
