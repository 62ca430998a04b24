import { Cluster, KafkaError, type TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf, PartitionReader } from '@vivarium/kafka-client/internal'
import { readStoredIds, type StoredIds } from '@vivarium/registry'
import type { ClientSecurity } from '../../kafka-tools/client-security.ts'
import { type Finding, problem, some, unexamined } from './finding.ts'

/**
 * Limits of the search for missing schemas. The search covers up to `maxPartitions` partitions. In each
 * partition, it reads the oldest `maxRecords` records and the newest `maxRecords` records. The oldest records
 * are the most likely to have lost their schemas.
 */
const maxPartitions = 1_000
const maxRecords = 100
const timeoutMs = 5_000
const headBytes = 5

/**
 * Finds records whose key or value begins with the id of a schema that the schema registry no longer has.
 * Does nothing unless the cluster has the topic in which a registry stores its schemas.
 */
export async function examineSchemas(bootstrapServers: string, security: ClientSecurity): Promise<Finding[]> {
  await using cluster = new Cluster({ bootstrapServers, retryForMs: timeoutMs, ...security })
  try {
    const stored = await readStoredIds(cluster)
    if (stored === null || stored.highest === 0) return []
    const topics = (await cluster.topics(null)).filter(
      ({ name, isInternal }) => !isInternal && !name.startsWith('_'),
    )
    const partitions = topics
      .flatMap(({ name: topic, partitions: list }) => list.map((_, partition) => ({ topic, partition })))
      // Another check reports the partitions that have no leader.
      .filter(({ topic, partition }) => cluster.leaderOf(topic, partition) !== null)
      .slice(0, maxPartitions)
    return judge(await missingIn(cluster, partitions, stored))
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return [unexamined('schemas', error, 'all topics')]
  }
}

/** The missing ids of each topic, with the offset of a record that has it. */
type Missing = Map<string, Map<number, string>>

async function missingIn(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  stored: StoredIds,
): Promise<Missing> {
  const missing: Missing = new Map()
  const [first, ends] = await Promise.all([
    offsetsOf(cluster, partitions, 'earliest'),
    offsetsOf(cluster, partitions, 'latest'),
  ])
  const places = first.flatMap(({ topic, partition, offset }) => {
    const end =
      ends.find(candidate => candidate.topic === topic && candidate.partition === partition)?.offset ?? offset
    const newest = Math.max(offset, end - maxRecords)
    return offset === end ? [] : [{ topic, partition, from: [...new Set([offset, newest])] }]
  })
  for (const round of [0, 1]) {
    const reader = new PartitionReader(cluster, { outOfRange: 'earliest' })
    const open = new Set<string>()
    for (const { from, ...place } of places) {
      if (from[round] === undefined) continue
      reader.add(place, from[round])
      open.add(`${place.topic} ${place.partition}`)
    }
    const deadlineMs = performance.now() + timeoutMs
    while (open.size > 0 && performance.now() < deadlineMs)
      for (const { topic, partition, records } of await reader.poll(500)) {
        if (!open.delete(`${topic} ${partition}`)) continue
        reader.remove({ topic, partition })
        for (let count = 0; count < maxRecords && records.next(); count++)
          for (const bytes of [records.key, records.value]) {
            const id = missingId(bytes, stored)
            if (id === null) continue
            const ofTopic = missing.get(topic) ?? new Map<number, string>()
            missing.set(
              topic,
              ofTopic.set(id, ofTopic.get(id) ?? `offset ${records.offset} of partition ${partition}`),
            )
          }
      }
    reader.close()
  }
  return missing
}

/**
 * Reads the schema id at the start of a key or value. Returns the id if the registry once assigned it but no
 * longer has the schema, and otherwise null. False alarms are rare, because data without a schema seldom
 * begins with an assigned id.
 */
function missingId(bytes: Buffer | null, { ids, highest }: StoredIds): number | null {
  // 8-byte numbers often start with zeros.
  if (bytes === null || bytes.length <= headBytes || bytes.length === 8 || bytes[0] !== 0) return null
  const id = bytes.readInt32BE(1)
  return id > 0 && id <= highest && !ids.has(id) ? id : null
}

function judge(missing: Missing): Finding[] {
  return [...missing].map(([topic, ids]) =>
    problem(
      topic,
      `has records whose schema is gone, so that no deserializer can read them: ${some([...ids].map(([id, place]) => `id ${id} at ${place}`))}`,
      `register the schema again with its id, after setting the mode of its subject to IMPORT; or delete these records with kafka-delete-records.sh`,
    ),
  )
}
