import { errors } from '../errors.ts'
import type { SchemaRecord } from '../store/records.ts'
import type { SchemaState } from '../store/state.ts'
import { nameOf, qualifiedSubjectOf } from '../subjects.ts'
import type { Change } from './change.ts'

/**
 * Deletes a subject, and returns the deleted versions. After a soft delete, the subject's schemas can still
 * be read by id; a permanent delete removes their records.
 */
export function deleteSubject(state: SchemaState, subject: string, isPermanent: boolean): Change<number[]> {
  const all = state.versions(subject)
  if (all.length === 0) throw errors.subjectNotFound(subject)
  const active = all.filter(({ deleted }) => !deleted)
  checkWritable(state, subject)
  if (isPermanent && active.length > 0) throw errors.subjectIsNotDeleted(subject)
  if (!isPermanent && active.length === 0) throw errors.subjectIsDeleted(subject)
  const versions = (isPermanent ? all : active).map(({ version }) => version)
  for (const version of versions) checkUnused(state, subject, version, isPermanent)
  // Compaction keeps only the last soft delete of a subject, so that record must cover all its versions.
  const records: SchemaRecord[] = isPermanent
    ? [...versions.map(version => removal(subject, version)), ...settingsOf(state, subject)]
    : [{ key: { keytype: 'DELETE_SUBJECT', subject }, value: { subject, version: all.at(-1)!.version } }]
  return { records, answer: versions }
}

export function deleteVersion(
  state: SchemaState,
  subject: string,
  wanted: number | 'latest',
  isPermanent: boolean,
): Change<number> {
  const all = state.versions(subject)
  if (all.length === 0) throw errors.subjectNotFound(subject)
  const schema = wanted === 'latest' ? state.latest(subject) : state.version(subject, wanted)
  if (schema === null) throw errors.versionNotFound(wanted)
  const { version } = schema
  checkWritable(state, subject)
  if (isPermanent && !schema.deleted) throw errors.versionIsNotDeleted(subject, version)
  if (!isPermanent && schema.deleted) throw errors.versionIsDeleted(subject, version)
  checkUnused(state, subject, version, isPermanent)
  if (!isPermanent) {
    const key = { keytype: 'SCHEMA', subject, version } as const
    return { records: [{ key, value: { ...schema, deleted: true } }], answer: version }
  }
  const isLast = all.length === 1
  return {
    records: [removal(subject, version), ...(isLast ? settingsOf(state, subject) : [])],
    answer: version,
  }
}

export function deleteContext(state: SchemaState, name: string): Change<null> {
  const { context } = qualifiedSubjectOf(name)
  if (state.subjectsWithin(nameOf({ context, subject: '' })).length > 0) throw errors.contextNotEmpty(context)
  return { records: [{ key: { keytype: 'CONTEXT', tenant: 'default', context }, value: null }], answer: null }
}

export function checkWritable(state: SchemaState, name: string | null): void {
  if (state.modeFor(name).startsWith('READONLY'))
    throw errors.notPermitted(`${name === null ? 'The registry' : `Subject ${name}`} is in read-only mode`)
}

function checkUnused(state: SchemaState, subject: string, version: number, withDeleted: boolean): void {
  const users = state.referencedBy(subject, version).filter(referrer => referrer.subject !== subject)
  if (users.some(({ deleted }) => withDeleted || !deleted)) throw errors.isReferenced(subject, version)
}

function removal(subject: string, version: number): SchemaRecord {
  return { key: { keytype: 'SCHEMA', subject, version }, value: null }
}

function settingsOf(state: SchemaState, subject: string): SchemaRecord[] {
  return [
    ...(state.mode(subject) === null ? [] : [{ key: { keytype: 'MODE', subject } as const, value: null }]),
    ...(state.config(subject) === null
      ? []
      : [{ key: { keytype: 'CONFIG', subject } as const, value: null }]),
  ]
}
