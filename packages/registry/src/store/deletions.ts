/**
 * Makes deletions survive the compaction of the topic, which would otherwise undo two things:
 *
 * - It removes the last record with the highest id, and a restarted registry would give that id to another
 *   schema. So the highest id gets a record of its own, which is never deleted.
 * - It keeps a record whose key is spelled differently from its tombstone's, and then removes the tombstone.
 *   So a deletion writes a tombstone for each spelling that the topic has.
 */
import { getOrInsert } from '@vivarium/platform/internal/base'
import { qualifiedSubjectOf } from '../subjects.ts'
import { type RecordKey, type SchemaRecord, type StoredSchema, spellingOf } from './records.ts'

/** Follows all records of the topic, and says which records must be added to them. Pure. */
export class Deletions {
  /** For each key, the tombstones that would remove all its records, by spelling. */
  readonly #tombstones = new Map<string, Map<string, SchemaRecord>>()
  /** The keys that are deleted, but still have a record in another spelling. */
  readonly #unfinished = new Set<string>()
  /** By context: the highest id so far, the highest that has a record of its own, and whether that record is overdue. */
  readonly #ids = new Map<string, { highest: number; recorded: number; hasRemovals: boolean }>()

  clear(): void {
    for (const part of [this.#tombstones, this.#unfinished, this.#ids]) part.clear()
  }

  note(record: SchemaRecord): void {
    const { key, value } = record
    if (key.keytype === 'NOOP') {
      if (key.highestIdOf === undefined) return
      const ids = this.#idsOf(key.highestIdOf)
      ids.recorded = Math.max(ids.recorded, (value as { id: number } | null)?.id ?? 0)
      ids.highest = Math.max(ids.highest, ids.recorded)
      ids.hasRemovals = false
      return
    }
    if (key.keytype === 'SCHEMA') {
      const ids = this.#idsOf(qualifiedSubjectOf(key.subject).context)
      if (value === null) ids.hasRemovals = ids.highest > ids.recorded
      else ids.highest = Math.max(ids.highest, (value as StoredSchema).id || 0)
    }
    const [identity, spelling] = [identityOf(key), spellingOf(record)]
    const tombstones = getOrInsert(this.#tombstones, identity, () => new Map())
    if (value === null) tombstones.delete(spelling)
    else tombstones.set(spelling, { key, spelling, value: null })
    if (tombstones.size === 0) this.#tombstones.delete(identity)
    if (value === null && tombstones.size > 0) this.#unfinished.add(identity)
    else this.#unfinished.delete(identity)
  }

  /** The highest id that a context has ever given out. */
  highestId(context: string): number {
    return this.#ids.get(context)?.highest ?? 0
  }

  /** The records to write before `records`. They also complete the deletions that other registries have made. */
  safeguardsFor(records: readonly SchemaRecord[]): SchemaRecord[] {
    const removals = records.filter(({ value }) => value === null)
    const written = new Set(removals.map(spellingOf))
    const identities = this.#unfinished.union(new Set(removals.map(({ key }) => identityOf(key))))
    const tombstones = [...identities]
      .flatMap(identity => [...(this.#tombstones.get(identity)?.values() ?? [])])
      .filter(tombstone => !written.has(spellingOf(tombstone)))
    const contexts = new Set(
      removals.flatMap(({ key }) =>
        key.keytype === 'SCHEMA' ? qualifiedSubjectOf(key.subject).context : [],
      ),
    )
    const highestIds = [...this.#ids]
      .filter(([context, ids]) => ids.highest > ids.recorded && (ids.hasRemovals || contexts.has(context)))
      .map(
        ([highestIdOf, { highest }]): SchemaRecord => ({
          key: { keytype: 'NOOP', highestIdOf },
          value: { id: highest },
        }),
      )
    return [...highestIds, ...tombstones]
  }

  #idsOf(context: string) {
    return getOrInsert(this.#ids, context, () => ({ highest: 0, recorded: 0, hasRemovals: false }))
  }
}

/** Is equal for all spellings of a key. */
function identityOf(key: RecordKey): string {
  const { keytype, subject, version, context } = key as Record<string, unknown>
  return JSON.stringify([keytype, subject ?? '', version, context])
}
