// Helpers for the requests that only Vivarium's brokers support. The undelete, backup and restore code shares
// these helpers.
import type { Infer } from '@vivarium/kafka-protocol'
import { restoreOffsets } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { check, KafkaError } from '../common/errors.ts'

/** Returns a response, or throws its error as a ServerError. `what` names the operation in the message. */
export function checked<T extends { errorCode: number; errorMessage?: string | null }>(
  answer: T,
  what: string,
): T {
  check(answer.errorCode, what, answer.errorMessage)
  return answer
}

/** Returns the ids of the live brokers. Rejects if any live broker does not support the given API. */
export function brokersWith(cluster: Cluster, { key }: { key: number }, purpose: string): Promise<number[]> {
  return cluster.retry(async () => {
    await cluster.refresh([])
    const ids = [...cluster.brokers.keys()]
    for (const id of ids)
      if (!(await cluster.connection(id)).versions.has(key))
        throw new KafkaError(
          `Broker ${id} cannot ${purpose}. Fix: run this release of Vivarium on all brokers`,
        )
    return ids
  })
}

/**
 * Size limit for the offsets in one request. The coordinator writes these offsets as a single batch, and the
 * default batch size limit is 1 MB.
 */
const maxCommitBytes = 800_000
/** Allowance for the fixed fields of the record that stores an offset. */
const recordOverheadBytes = 96

/** Commits a group's offsets for one topic, even if the group has members or the topic does not exist yet. */
export async function commitRestored(
  cluster: Cluster,
  all: Infer<typeof restoreOffsets.request>,
): Promise<void> {
  const metadataBytes = all.offsets.reduce(
    (max, { metadata }) => Math.max(max, Buffer.byteLength(metadata)),
    0,
  )
  const recordBytes = recordOverheadBytes + Buffer.byteLength(all.groupId + all.topic) + metadataBytes
  const offsetsPerRequest = Math.ceil(maxCommitBytes / recordBytes)
  for (let at = 0; at < all.offsets.length; at += offsetsPerRequest) {
    const request = { ...all, offsets: all.offsets.slice(at, at + offsetsPerRequest) }
    await cluster.retry(async () => {
      const answer = await cluster.coordinator(
        'group',
        all.groupId,
        restoreOffsets,
        request,
        response => response.errorCode,
      )
      checked(answer, `Restoring the offsets of group ${all.groupId}`)
    })
  }
}
