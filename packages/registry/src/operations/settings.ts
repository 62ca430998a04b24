import { errors } from '../errors.ts'
import type { Level, Mode, SchemaRecord, StoredConfig } from '../store/records.ts'
import type { SchemaState } from '../store/state.ts'
import { isValidOwner, qualifiedSubjectOf } from '../subjects.ts'
import type { Change } from './change.ts'
import { checkWritable } from './delete.ts'

/** Omitted settings keep their value; null removes one. */
export type ConfigChange = { readonly [Key in keyof StoredConfig]?: StoredConfig[Key] | null | undefined }

/**
 * Changes the configuration of a subject or a context; null means the default context. Returns the whole
 * configuration.
 */
export function changeConfig(
  state: SchemaState,
  subject: string | null,
  change: ConfigChange,
): Change<StoredConfig> {
  checkOwner(subject)
  checkWritable(state, subject)
  const entries = Object.entries({ ...state.config(subject), ...change })
  const config: StoredConfig = Object.fromEntries(entries.filter(([, value]) => value !== null))
  return { records: [recordOf('CONFIG', subject, config)], answer: config }
}

/**
 * Removes a subject's configuration, so that the configuration of its context applies. Returns the removed
 * configuration.
 */
export function removeConfig(
  state: SchemaState,
  subject: string | null,
  defaultLevel: Level,
): Change<StoredConfig> {
  const config = state.config(subject)
  if (config === null && subject !== null) throw errors.subjectNotFound(subject)
  checkWritable(state, subject)
  const { compatibilityLevel } = state.configFor(subject, defaultLevel)
  return {
    records: config === null ? [] : [recordOf('CONFIG', subject, null)],
    answer: { ...config, compatibilityLevel },
  }
}

/**
 * Changes the mode of a subject or context. IMPORT mode accepts schemas with ids from another registry.
 * Those ids could collide with existing ids, so a switch to IMPORT mode fails if live schemas exist, and
 * permanently deletes any soft-deleted schemas. `isForced` skips both the check and the deletion.
 */
export function changeMode(
  state: SchemaState,
  subject: string | null,
  mode: Mode | null,
  isForced: boolean,
): Change<{ mode: Mode | null }> {
  checkOwner(subject)
  const isEntering = mode === 'IMPORT' && state.modeFor(subject) !== 'IMPORT' && !isForced
  const cleared = new Set(isEntering ? state.subjectsWithin(subject ?? '') : [])
  const removals = [...cleared]
    .flatMap(name => state.versions(name))
    .map(({ subject: name, version, deleted }): SchemaRecord => {
      if (!deleted) throw errors.notPermitted('Cannot import since found existing subjects')
      if (state.referencedBy(name, version).some(user => !cleared.has(user.subject)))
        throw errors.isReferenced(name, version)
      return { key: { keytype: 'SCHEMA', subject: name, version }, value: null }
    })
  return { records: [...removals, recordOf('MODE', subject, mode && { mode })], answer: { mode } }
}

/** `isRecursive`: for a context, also removes the modes of its subjects. */
export function removeMode(
  state: SchemaState,
  subject: string | null,
  isRecursive: boolean,
): Change<{ mode: Mode | null }> {
  const mode = state.mode(subject)
  if (mode === null && subject !== null && !isRecursive) throw errors.subjectNotFound(subject)
  const { context, subject: name } = qualifiedSubjectOf(subject ?? '')
  const isAffected = (owner: string) =>
    owner === (subject ?? '') || (isRecursive && name === '' && qualifiedSubjectOf(owner).context === context)
  return {
    records: state.modeOwners.filter(isAffected).map(owner => recordOf('MODE', owner || null, null)),
    answer: { mode: mode ?? (subject === null ? 'READWRITE' : null) },
  }
}

function checkOwner(subject: string | null): void {
  if (subject !== null && !isValidOwner(subject)) throw errors.invalidSubject(subject)
}

function recordOf(keytype: 'CONFIG' | 'MODE', subject: string | null, value: object | null): SchemaRecord {
  const owner = subject === null ? {} : { subject }
  return { key: { keytype, ...owner }, value: value && { ...owner, ...value } }
}
