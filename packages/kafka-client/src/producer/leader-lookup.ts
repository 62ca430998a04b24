import { errorCode } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { isRetriable, ServerError } from '../common/errors.ts'
import type { Outbox } from './outbox.ts'

/** A broker may learn late of a new topic or partition. After this time, it counts as missing. */
const missingForMs = 5_000

/**
 * Refreshes the metadata of the given partitions. Calls `giveUp` for each partition that does not exist, or
 * that this client is not authorized to access.
 */
export async function lookUpLeaders(
  cluster: Cluster,
  outboxes: readonly Outbox[],
  giveUp: (outbox: Outbox, error: Error) => void,
): Promise<void> {
  const byTopic = Map.groupBy(outboxes, ({ topic }) => topic)
  try {
    await cluster.refresh([...byTopic.keys()])
  } catch (error) {
    for (const outbox of outboxes) outbox.problem = error as Error
    if (isRetriable(error)) return
    // If this client may not see one topic, the others must still be written.
    if (byTopic.size > 1) for (const list of byTopic.values()) await lookUpLeaders(cluster, list, giveUp)
    else for (const outbox of outboxes) giveUp(outbox, error as Error)
    return
  }
  const nowMs = cluster.clock.monotonicMs()
  for (const outbox of outboxes) {
    const { topic, partition } = outbox
    const isMissing = cluster.known(topic)?.partitions[partition] === undefined
    outbox.missingSinceMs = isMissing ? (outbox.missingSinceMs ?? nowMs) : null
    if (isMissing && nowMs - outbox.missingSinceMs! > missingForMs)
      giveUp(outbox, new ServerError(errorCode.UNKNOWN_TOPIC_OR_PARTITION, `writing to ${outbox.name}`))
  }
}
