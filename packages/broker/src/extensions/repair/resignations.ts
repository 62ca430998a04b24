import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { checkReplicas, resignReplicas } from '@vivarium/kafka-protocol/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { Broker } from '../../broker.ts'
import { isOutOfSpace, rejectsProducers, waitsForSpace } from '../../disk-space/full-disks.ts'
import type { Partition } from '../../replication/partition.ts'

const requestOptions = { timeoutMs: 5_000, purpose: 'resignation' }

/**
 * Resigns the replicas that are damaged or on a full disk. A leader hands leadership to a healthy follower. A
 * follower without disk space leaves the ISR immediately, so that producers do not wait for
 * `replica.lag.time.max.ms`.
 */
export async function resignWhereUnfit(broker: Broker): Promise<void> {
  const { id, replicas, metadata, features } = broker
  const { reserves, damaged } = replicas.disks
  if (!features.hasDiskRecovery || (damaged.size === 0 && !reserves.values().some(({ isFull }) => isFull)))
    return
  const all = [...replicas.partitions()]
  const fit = await fitFollowers(
    broker,
    all.filter(replica => replica.isLeader && neededSuccessors(replica) > 0),
  )
  const successorOf = (replica: Partition) => {
    const candidates = fit.get(replica) ?? []
    if (replica.isLeader) return candidates.length >= neededSuccessors(replica) ? candidates[0] : undefined
    // Read the ISR from the metadata cache, because a follower's own partition state is not updated when the
    // ISR changes.
    const isr = metadata.partition(replica.topic, replica.partition)?.isr ?? []
    const lacksSpace = replica.lacksSpace || waitsForSpace(replica.log)
    return lacksSpace && isr.includes(id) && isr.length > replica.effectiveMinIsr
      ? replica.state.leader
      : undefined
  }
  const successors = new Map<Partition, number>()
  for (const replica of all) {
    const successor = successorOf(replica)
    if (successor !== undefined) successors.set(replica, successor)
  }
  await resign(broker, successors)
}

/**
 * Returns how many healthy followers are required before it is useful for this leader to resign. Returns 0 if
 * the leader has no reason to resign.
 */
function neededSuccessors(replica: Partition): number {
  if (replica.log.isDamaged || isOutOfSpace(replica.log)) return 1
  return rejectsProducers(replica.log) ? replica.effectiveMinIsr : 0
}

/**
 * Returns, for each partition, the in-sync followers that are undamaged and have enough disk space to lead.
 * Followers that do not respond are excluded.
 */
async function fitFollowers(
  { features, channels }: Broker,
  led: readonly Partition[],
): Promise<Map<Partition, number[]>> {
  const fit = new Map(led.map(replica => [replica, [] as number[]]))
  const ask = async (peer: number) => {
    const partitions = led.filter(({ isr }) => isr.includes(peer))
    if (partitions.length === 0) return
    const named = partitions.map(({ topic, partition }) => ({ topic, partition }))
    const { areFit } = await channels.request(peer, checkReplicas, 0, { partitions: named }, requestOptions)
    for (const [at, replica] of partitions.entries()) if (areFit[at]) fit.get(replica)!.push(peer)
  }
  await Promise.all(features.peers.keys().map(peer => ask(peer).catch(reportIfBug)))
  // List the candidates in assignment order, so that the new leaders are spread across the brokers.
  return new Map(
    led.map(replica => [replica, replica.state.replicas.filter(id => fit.get(replica)!.includes(id))]),
  )
}

/**
 * Asks the controller to make these in-sync replicas the leaders. A follower names its present leader, and then
 * leaves the ISR. Nothing happens while no controller is known, so call this until the roles have changed.
 */
async function resign(
  { id, metadata, controlChannels }: Broker,
  successors: ReadonlyMap<Partition, number>,
): Promise<void> {
  if (successors.size === 0 || metadata.controllerId === null) return
  const partitions = Array.from(successors, ([{ topic, partition, leaderEpoch }, successor]) => ({
    topic,
    partition,
    leaderEpoch,
    successor,
  }))
  const { errorCode: code } = await controlChannels.request(
    metadata.controllerId,
    resignReplicas,
    0,
    { brokerId: id, partitions },
    { timeoutMs: 5_000, purpose: 'resignation' },
  )
  if (code !== errorCode.NONE) throw new Error(`the controller returned ${errorName(code)}`)
}
