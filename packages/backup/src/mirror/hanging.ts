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
import { coordinatorPartition, errorCode } from '@vivarium/kafka-protocol'
import { partitionName, retiredProducerIds } from '@vivarium/kafka-protocol/internal'
import { inParallel } from '../parallel.ts'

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
/** The default of `transaction.state.log.num.partitions`, for a user who may not describe that topic. */
const defaultStatePartitions = 50
const probeId = 'vivarium-mirror-probe'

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
  const tracked = await trackedPartitions(admin, producers)
  const unlisted = producers.filter(({ producerId }) => !tracked.has(producerId))
  const forgotten = unlisted.length === 0 ? [] : await forgottenAmong(source, unlisted)
  const verdicts = new Map<string, boolean>()
  for (const producer of producers) {
    const key = partitionKey(producer)
    if (tracked.get(producer.producerId)?.has(key) === false) verdicts.set(key, true)
  }
  for (const producer of unlisted) verdicts.set(partitionKey(producer), false)
  for (const producer of forgotten) verdicts.set(partitionKey(producer), true)
  return verdicts
}

/** Returns the partitions in the transaction of each producer that a coordinator lists. */
async function trackedPartitions(admin: Admin, producers: readonly ProducerInfo[]) {
  const listed = await admin.listTransactions({ producerIds: idsOf(producers) })
  const transactions = await admin.describeTransactions(listed.map(({ transactionalId }) => transactionalId))
  return new Map(transactions.map(one => [one.producerId, new Set(one.partitions.map(partitionKey))]))
}

function idsOf(producers: readonly ProducerInfo[]): number[] {
  return [...new Set(producers.map(({ producerId }) => producerId))]
}

/** Returns the unlisted producers that are really unknown, rather than hidden by an ACL, an outage or a failover. */
async function forgottenAmong(source: Cluster, unlisted: readonly ProducerInfo[]): Promise<ProducerInfo[]> {
  const admin = new Admin(source)
  const statePartitions = async () => (await source.refresh(['__transaction_state']))[0]?.partitions ?? []
  const before = await statePartitions()
  if (before.some(({ leader }) => leader < 0)) return []
  const acls = await admin.describeAcls({ resourceType: 'TRANSACTIONAL_ID' }).catch(error => {
    if (error instanceof ServerError && error.code === errorCode.SECURITY_DISABLED) return null
    throw error
  })
  if (acls === null && before.length === 0) return [...unlisted]
  // An authorizer may have rules that it does not list, so the transaction must also be old.
  const suspects = unlisted.filter(
    ({ lastTimestampMs }) => acls === null || source.clock.wallMs() - lastTimestampMs > maxTransactionMs,
  )
  if (suspects.length === 0) return []
  // Age is not enough: producers choose their timestamps, and an ACL can hide a single id.
  const guardedIds = (acls ?? []).map(({ resourceName, patternType }) =>
    patternType === 'PREFIXED' ? resourceName + probeId : resourceName,
  )
  // A new coordinator lists nothing until it learns of its role, whereas a description waits for that.
  const probes = probeOfEachCoordinator(before.length || defaultStatePartitions)
  if (!(await canDescribe(admin, new Set([...guardedIds, ...probes])))) return []
  const listed = await admin.listTransactions({ producerIds: idsOf(suspects) })
  const after = await statePartitions()
  if (after.some(({ leaderEpoch }, at) => leaderEpoch > (before[at]?.leaderEpoch ?? 0))) return []
  const known = new Set(listed.map(({ producerId }) => producerId))
  return suspects.filter(({ producerId }) => !known.has(producerId))
}

/** Returns a transactional id for each partition of `__transaction_state`. */
function probeOfEachCoordinator(partitionCount: number): string[] {
  const ids = new Map<number, string>()
  for (let at = 0; ids.size < partitionCount; at++)
    ids.set(coordinatorPartition(`${probeId}-${at}`, partitionCount), `${probeId}-${at}`)
  return [...ids.values()]
}

/** Whether the coordinators answer for all these ids, which need not exist. */
async function canDescribe(admin: Admin, ids: Iterable<string>): Promise<boolean> {
  const describe = (id: string) =>
    admin.describeTransactions([id]).catch(error => {
      if (!(error instanceof ServerError) || error.code !== errorCode.TRANSACTIONAL_ID_NOT_FOUND) throw error
    })
  try {
    await inParallel(ids, describe)
    return true
  } catch (error) {
    if (error instanceof ServerError) return false
    throw error
  }
}
