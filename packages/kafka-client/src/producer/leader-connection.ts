import { produce } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import type { BrokerConnection } from '../cluster/connection.ts'
import { internalsOf } from '../cluster/internals.ts'
import { codecOf } from '../common/codecs.ts'
import { KafkaError } from '../common/errors.ts'
import type { Batch } from './batch.ts'
import type { Outbox } from './outbox.ts'
import type { SenderOptions } from './producer-options.ts'

/** The first version of Produce that allows zstd (KIP-110). */
const zstdVersion = 7

/**
 * Does all the waiting that precedes a Produce request: for custom codecs, for the connection to the leader, and
 * for room in it. If this fails, it is certain that no batch was written.
 */
export async function connectionForBatches(
  cluster: Cluster,
  leader: number,
  batches: ReadonlyMap<Outbox, Batch>,
  { acks, maxBufferedBytes }: SenderOptions,
): Promise<BrokerConnection> {
  const { codecs } = internalsOf(cluster)
  if (codecs !== undefined)
    for (const batch of batches.values()) {
      const codec = codecOf(codecs, batch.compression)
      if (codec !== undefined) await batch.compressWith(codec)
    }
  const connection = await cluster.connectionFor({ partitions: [...batches.keys()] }, leader, 'produce')
  if (
    batches.values().some(({ compression }) => compression === 'zstd') &&
    (connection.versionOf(produce) ?? 0) < zstdVersion
  )
    throw new KafkaError('the compression zstd needs Kafka 2.1 or newer; use gzip, lz4 or snappy')
  // No response limits these requests. They wait here, where they count against `maxBufferedBytes`.
  if (acks === 0 && maxBufferedBytes !== null && connection.isCongested)
    await connection.drained(cluster.requestTimeoutMs)
  return connection
}
