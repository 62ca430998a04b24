import { crc32 } from 'node:zlib'
import { partitionOf } from '@vivarium/kafka-client/internal'
import type { Topology } from '../topology.ts'
import { copartitionedTopics } from './partitions.ts'

const partitioners = {
  java: partitionOf,
  librdkafka: (key: Uint8Array, count: number) => crc32(key) % count,
}
type Partitioner = keyof typeof partitioners

/** The known partitioners that explain where all sampled keys of a topic are. */
interface Evidence {
  readonly fits: Set<Partitioner>
  samples: number
}

/** With fewer keys, an unknown partitioner may agree with a known one by chance. */
const minSamples = 16

/**
 * Samples the keys of input topics, and warns if joined topics were written with different partitioners.
 * Equal keys would then reach different tasks and never match. Any partitioner works for joins, as long as
 * all joined topics use it.
 *
 * If `isQueried` is true, the topics must use Java's default partitioner, because queries rely on it to
 * locate a key.
 */
export function partitioningCheck(topology: Topology, isQueried: boolean, warn: (message: string) => void) {
  const byTopic = new Map<string, Evidence>()
  const reported = new Set<string>()
  for (const { name } of topology.repartitionTopics)
    byTopic.set(name, { fits: new Set(['java']), samples: minSamples })

  function sample(topic: string, partition: number, partitionCount: number, key: Uint8Array): void {
    const evidence = byTopic.get(topic) ?? { fits: new Set(['java', 'librdkafka']), samples: 0 }
    byTopic.set(topic, evidence)
    const before = evidence.fits.size
    for (const name of evidence.fits)
      if (partitioners[name](key, partitionCount) !== partition) evidence.fits.delete(name)
    if (++evidence.samples === minSamples || evidence.fits.size < before) judge()
  }

  function judge(): void {
    const groups = copartitionedTopics(topology)
    for (const [topic, evidence] of byTopic) {
      if (evidence.fits.has('java') || reported.has(topic)) continue
      const partner = groups
        .flatMap(topics => (topics.includes(topic) ? topics : []))
        .find(other => differs(byTopic.get(other), evidence))
      if (partner !== undefined) report(topic, evidence, `joins with '${partner}' miss results`)
    }
    if (!isQueried) return
    for (const { sources, stores } of topology.subTopologies)
      for (const topic of stores.length === 0 ? [] : sources.flatMap(({ source }) => source!.topics)) {
        const evidence = byTopic.get(topic)
        if (evidence !== undefined && !evidence.fits.has('java'))
          report(topic, evidence, 'queries by key miss entries', `${topic} queries`)
      }
  }

  function report(topic: string, { fits }: Evidence, effect: string, subject = topic): void {
    if (reported.has(subject)) return
    reported.add(subject)
    const cause = fits.has('librdkafka')
      ? 'They match the default partitioner of librdkafka (kcat, confluent-kafka for Python, Go and .NET): rewrite the topic with partitioner=murmur2_random'
      : "Its producers use a different partitioner, or partitions were added to it: rewrite the topic with Java's partitioner"
    warn(
      `the keys of topic '${topic}' are not in the partitions where Java's partitioner (murmur2) puts them, so ${effect}. ${cause}, or read it with stream(topic).repartition('name'), followed by toTable('name-table') for a table`,
    )
  }

  return { sample }
}

/** Whether one topic definitely uses a known partitioner that the other does not. */
function differs(known: Evidence | undefined, other: Evidence): boolean {
  if (known === undefined || known.fits.size === 0 || !known.fits.isDisjointFrom(other.fits)) return false
  return other.fits.size > 0 || known.samples >= minSamples
}
