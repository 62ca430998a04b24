/**
 * Finds hanging transactions at the source (KIP-664): those that are open in a partition, although no coordinator
 * will end them. They prevent a promotion until an operator aborts them.
 *
 * Aborting a live transaction would lose records, so a transaction counts as hanging only on evidence. A source
 * may be too old to give it, or may hide its transactional ids from this user.
 */
import {
  Admin,
  type Cluster,
  KafkaError,
  type ProducerInfo,
  ServerError,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { availableOffsets, partitionKey } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName, retiredProducerIds } from '@vivarium/kafka-protocol/internal'

/** A transaction that has stayed open for a moment, and that no coordinator is known to track. */
export interface UntrackedTransaction extends TopicPartition {
  /** False if the source does not reveal enough to tell. */
  readonly isHanging: boolean
  /** Names the transaction and the fix. */
  readonly text: string
}

/** Most transactions end within this time, and then need no further request. */
const settlingMs = 500
/** The default of `transaction.max.timeout.ms`. */
const maxTransactionMs = 15 * 60_000

/** Returns the untracked transactions that hold back the last stable offsets of these partitions. */
export async function findUntracked(
  source: Cluster,
  partitions: readonly TopicPartition[],
): Promise<UntrackedTransaction[]> {
  if (partitions.length === 0) return []
  const ends = await endsOf(source, partitions, false)
  const stable = await endsOf(source, partitions, true)
  const open = partitions.filter(one => stable.get(partitionKey(one))! < ends.get(partitionKey(one))!)
  if (open.length === 0) return []
  const stillOpen = async (list: readonly TopicPartition[]) => {
    const now = await endsOf(source, list, true)
    return list.filter(one => now.get(partitionKey(one)) === stable.get(partitionKey(one)))
  }
  await source.pause(settlingMs)
  const held = await stillOpen(open)
  if (held.length === 0) return []
  const verdicts = await judge(source, held, stable).catch(error => {
    if (!(error instanceof KafkaError)) throw error
    return new Map(held.map(one => [partitionKey(one), false]))
  })
  // A coordinator also forgets a transaction that has ended in the meantime.
  const untracked = await stillOpen(held.filter(one => verdicts.has(partitionKey(one))))
  return untracked.map(({ topic, partition }) => {
    const key = partitionKey({ topic, partition })
    const name = partitionName({ topic, partition })
    const tool = `kafka-transactions.sh --bootstrap-server SOURCE`
    const place = `--topic ${topic} --partition ${partition}`
    const isHanging = verdicts.get(key)!
    const text = isHanging
      ? `${name} has a hanging transaction at the source, which never ends by itself. Fix: run ${tool} abort ${place} --start-offset ${stable.get(key)}`
      : `${name} has an open transaction at the source, from offset ${stable.get(key)} on. Fix: wait until it ends or times out. If it outlasts the source’s transaction.max.timeout.ms, it hangs: run ${tool} find-hanging ${place} as an administrator, and abort it`
    return { topic, partition, isHanging, text }
  })
}

async function endsOf(source: Cluster, partitions: readonly TopicPartition[], isReadCommitted: boolean) {
  const { offsets } = await availableOffsets(source, partitions, 'latest', { isReadCommitted })
  return new Map(offsets.map(one => [partitionKey(one), one.offset]))
}

/** Tells for each partition whether its oldest transaction certainly hangs. Omits the tracked transactions. */
async function judge(
  source: Cluster,
  partitions: readonly TopicPartition[],
  stable: ReadonlyMap<string, number>,
): Promise<Map<string, boolean>> {
  const admin = new Admin(source)
  // A transaction with a retired producer id is itself being mirrored or restored, and has no coordinator.
  const producers = (await admin.describeProducers(partitions)).filter(
    one => one.openSince === stable.get(partitionKey(one)) && one.producerId < retiredProducerIds,
  )
  if (producers.length === 0) return new Map()
  const listed = await admin.listTransactions({ producerIds: producers.map(({ producerId }) => producerId) })
  const transactions = await admin.describeTransactions(listed.map(({ transactionalId }) => transactionalId))
  const verdicts = new Map<string, boolean>()
  for (const producer of producers) {
    const key = partitionKey(producer)
    const transaction = transactions.find(({ producerId }) => producerId === producer.producerId)
    if (transaction === undefined) verdicts.set(key, await isForgotten(source, producer))
    else if (!transaction.partitions.some(one => partitionKey(one) === key)) verdicts.set(key, true)
  }
  return verdicts
}

/** Whether a producer that no coordinator lists is really unknown, rather than hidden by an ACL or an outage. */
async function isForgotten(source: Cluster, { lastTimestampMs }: ProducerInfo): Promise<boolean> {
  const admin = new Admin(source)
  const [states] = await source.refresh(['__transaction_state'])
  if (states?.partitions.some(({ leader }) => leader < 0)) return false
  const codeOf = (request: Promise<unknown>) =>
    request.then(
      () => errorCode.NONE,
      (error: unknown) => {
        if (error instanceof ServerError) return error.code
        throw error
      },
    )
  if (
    (await codeOf(admin.describeAcls({ resourceType: 'TRANSACTIONAL_ID' }))) === errorCode.SECURITY_DISABLED
  )
    return true
  // Neither sign is enough alone: producers choose their timestamps, and an ACL can hide a single id.
  const isOld = source.clock.wallMs() - lastTimestampMs > maxTransactionMs
  return (
    isOld &&
    (await codeOf(admin.describeTransactions(['vivarium-mirror-probe']))) ===
      errorCode.TRANSACTIONAL_ID_NOT_FOUND
  )
}
