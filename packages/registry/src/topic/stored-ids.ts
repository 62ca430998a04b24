import { type Cluster, readTopics } from '@vivarium/kafka-client'
import { decodeRecord, type StoredSchema } from '../store/records.ts'
import { SchemaState } from '../store/state.ts'

/** The ids that a registry has assigned to schemas, in all contexts. */
export interface StoredIds {
  readonly ids: ReadonlySet<number>
  readonly highest: number
}

/**
 * Reads the ids of all schemas from the topic of a registry. Returns null if the cluster has no such topic.
 */
export async function readStoredIds(cluster: Cluster, topic = '_schemas'): Promise<StoredIds | null> {
  if ((await cluster.topics([topic])).length === 0) return null
  const state = new SchemaState()
  let highest = 0
  const from = [{ topic, last: Number.POSITIVE_INFINITY }]
  for await (const records of readTopics(cluster, from, { isReadCommitted: false, untilEnd: true }))
    for (const { key, value } of records) {
      const record = decodeRecord(key, value)
      if (record === null) continue
      state.apply(record)
      // Count the id even if the schema was later deleted permanently.
      if (record.key.keytype === 'SCHEMA' || record.key.keytype === 'NOOP')
        highest = Math.max(highest, (record.value as StoredSchema | null)?.id ?? 0)
    }
  const ids = state.subjects.flatMap(subject => state.versions(subject).map(({ id }) => id))
  return { ids: new Set(ids), highest }
}
