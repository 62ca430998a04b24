import { type Cluster, KafkaError, ServerError } from '@vivarium/kafka-client'
import { errorCode, listOffsets } from '@vivarium/kafka-protocol'
import { sleep } from '@vivarium/platform'

/** ListOffsets returns the high watermark to a consumer, and the log end offset to a debugging consumer. */
const replicaIds = { highWatermark: -1, logEnd: -2 }
const latest = -1
const pollMs = 250

/**
 * Waits until consumers can read all records that the topic's leaders have now. The wait can be long, because
 * the high watermark does not advance while an in-sync follower hangs.
 */
export async function untilReplicated(cluster: Cluster, topic: string, signal: AbortSignal): Promise<void> {
  const [info] = await cluster.refresh([topic])
  for (const partitionIndex of info?.partitions.keys() ?? []) {
    const leader = cluster.leaderOf(topic, partitionIndex)
    if (leader === null) throw new KafkaError(`${topic}-${partitionIndex} has no leader`)
    const ask = async (replicaId: number) => {
      const topics = [{ name: topic, partitions: [{ partitionIndex, timestamp: latest }] }]
      const response = await cluster.broker(leader, listOffsets, { replicaId, topics })
      const { errorCode: code, offset } = response.topics[0]!.partitions[0]!
      if (code !== errorCode.NONE)
        throw new ServerError(code, `fetching the end offset of ${topic}-${partitionIndex}`)
      return offset
    }
    const end = await ask(replicaIds.logEnd)
    while ((await ask(replicaIds.highWatermark)) < end) {
      await sleep(cluster.clock, pollMs, signal)
      signal.throwIfAborted()
    }
  }
}
