import { fetch, type Infer, ZERO_UUID } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import type { Lane } from '../cluster/connection-pool.ts'
import { ServerError } from '../common/errors.ts'
import type { withDefaults } from './fetch-options.ts'
import { type Reading, topicIdIn } from './reading.ts'

export type FetchedPart = Infer<typeof fetch.response>['responses'][number]['partitions'][number]

/**
 * Fetch version 13 identifies topics by id (KIP-516). That keeps an offset from a deleted topic from being
 * used in a new topic with the same name.
 */
const versionsWithIds = [0, 13] as const

/** Sends one Fetch request. Returns the response for each partition, paired with the name of its topic. */
export async function fetchFrom(
  cluster: Cluster,
  { brokerId, lane }: { brokerId: number; lane: Lane },
  readings: readonly Reading[],
  options: ReturnType<typeof withDefaults>,
): Promise<[topic: string, part: FetchedPart][]> {
  const { maxWaitMs, minBytes, maxBytes, maxPartitionBytes, rackId, isReadCommitted } = options
  const topics = inFairOrder(readings).map(({ topic, partitions }) => ({
    topic,
    topicId: topicIdIn(partitions[0]!.epochs.logId) ?? ZERO_UUID,
    partitions: partitions.map(({ partition, position }) => ({
      partition,
      currentLeaderEpoch: cluster.leaderEpochOf(topic, partition),
      fetchOffset: position,
      partitionMaxBytes: maxPartitionBytes,
    })),
  }))
  const names = new Map(topics.map(({ topicId, topic }) => [topicId, topic]))
  const isolationLevel = isReadCommitted ? 1 : 0
  const answer = await cluster.broker(
    brokerId,
    fetch,
    { replicaId: -1, maxWaitMs, minBytes, maxBytes, isolationLevel, sessionEpoch: -1, rackId, topics },
    {
      lane,
      timeoutMs: cluster.requestTimeoutMs + maxWaitMs,
      versions: names.has(ZERO_UUID) ? undefined : versionsWithIds,
    },
  )
  if (answer.errorCode !== 0) throw new ServerError(answer.errorCode, 'fetching')
  return answer.responses.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((part): [string, FetchedPart] => [topic || (names.get(topicId) ?? ''), part]),
  )
}

/**
 * Orders the partitions of a fetch request, longest-waiting first. A topic may therefore appear several
 * times. The order matters because a broker fills its response in request order, and only the first records
 * in the response may exceed the size limits.
 */
function inFairOrder(list: readonly Reading[]): { topic: string; partitions: Reading[] }[] {
  const runs: { topic: string; partitions: Reading[] }[] = []
  for (const reading of list.toSorted((a, b) => a.lastAnswer - b.lastAnswer)) {
    const run = runs.at(-1)
    if (run?.topic === reading.topic) run.partitions.push(reading)
    else runs.push({ topic: reading.topic, partitions: [reading] })
  }
  return runs
}
