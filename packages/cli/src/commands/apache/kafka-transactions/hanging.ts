import { Admin, type Cluster, type ProducerInfo, type TopicPartition } from '@vivarium/kafka-client'
import { readEach } from '@vivarium/platform/internal/base'
import { byTopicAndPartition } from '../../../kafka-tools/offsets.ts'

/**
 * Finds hanging transactions (KIP-664). A transaction hangs if it is still open in a partition, but the
 * transaction coordinator has forgotten it. Such a transaction never ends, so `read_committed` consumers are
 * stuck at its first record forever.
 */
export async function hangingTransactions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  { broker, longestTransactionMs }: { broker: number | null; longestTransactionMs: number },
): Promise<ProducerInfo[]> {
  const producers = await new Admin(cluster).describeProducers(partitions, { broker })
  const suspects = producers.filter(
    ({ openSince, lastTimestampMs }) =>
      openSince !== null && Date.now() - lastTimestampMs > longestTransactionMs,
  )
  if (suspects.length === 0) return []
  const producerIds = [...new Set(suspects.map(({ producerId }) => producerId))]
  const transactions = await new Admin(cluster).listTransactions({ producerIds })
  const idOf = new Map(transactions.map(({ producerId, transactionalId }) => [producerId, transactionalId]))
  const areKnown = await readEach(suspects, suspect =>
    isKnown(cluster, suspect, idOf.get(suspect.producerId)),
  )
  const unknown = suspects.filter((_, at) => !areKnown[at])
  if (unknown.length === 0) return []
  // A replay writes old timestamps, so a suspect may be a young transaction that has ended in the meantime.
  const open = new Set(
    (await new Admin(cluster).describeProducers(partitions, { broker })).map(transactionKey),
  )
  return unknown.filter(suspect => open.has(transactionKey(suspect))).sort(byTopicAndPartition)
}

function transactionKey({ topic, partition, producerId, openSince }: ProducerInfo): string {
  return `${topic} ${partition} ${producerId} ${openSince}`
}

/** Whether the coordinator still has this partition in the producer's transaction, which it will then end. */
async function isKnown(
  cluster: Cluster,
  suspect: ProducerInfo,
  transactionalId: string | undefined,
): Promise<boolean> {
  if (transactionalId === undefined) return false
  const [transaction] = await new Admin(cluster).describeTransactions([transactionalId])
  return (
    transaction.producerId === suspect.producerId &&
    transaction.partitions.some(
      ({ topic, partition }) => topic === suspect.topic && partition === suspect.partition,
    )
  )
}
