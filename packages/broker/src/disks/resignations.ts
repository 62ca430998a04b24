import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { checkReplicas, resignReplicas } from '@vivarium/kafka-protocol/internal'
import type { Broker } from '../broker.ts'
import { isEssential } from '../replication/disk-watch.ts'
import type { Partition } from '../replication/partition.ts'

const requestOptions = { timeoutMs: 5_000, purpose: 'resignation' }

/**
 * Gives up the roles that this broker's disks cannot serve. A leader hands over to a replica that is fit,
 * and a follower without space leaves the ISR at once, so that producers do not wait for `replica.lag.time.max.ms`.
 */
export async function resignWhereUnfit(broker: Broker): Promise<void> {
  const { id, replicas, metadata, controlChannels, features } = broker
  const { reserves, damaged } = replicas.disks
  if (!features.hasDiskRecovery || (damaged.size === 0 && !reserves.values().some(({ isFull }) => isFull)))
    return
  const all = [...replicas.partitions()]
  const fit = await fitFollowers(
    broker,
    all.filter(one => one.isLeader && neededSuccessors(one) > 0),
  )
  const successorOf = (one: Partition) => {
    const candidates = fit.get(one) ?? []
    if (one.isLeader) return candidates.length >= neededSuccessors(one) ? candidates[0] : undefined
    // Followers learn of ISR changes only from the metadata.
    const isr = metadata.partition(one.topic, one.partition)?.isr ?? []
    return one.lacksSpace && isr.includes(id) && isr.length > one.effectiveMinIsr
      ? one.state.leader
      : undefined
  }
  const partitions = all.flatMap(one => {
    const { topic, partition, leaderEpoch } = one
    const successor = successorOf(one)
    return successor === undefined ? [] : [{ topic, partition, leaderEpoch, successor }]
  })
  if (partitions.length === 0 || metadata.controllerId === null) return
  const request = { brokerId: id, partitions }
  const { errorCode: code } = await controlChannels.request(
    metadata.controllerId,
    resignReplicas,
    0,
    request,
    requestOptions,
  )
  if (code !== errorCode.NONE) throw new Error(`the controller returned ${errorName(code)}`)
}

/** How many fit followers it takes for a change of leader to help; 0 if this leader is fit. */
function neededSuccessors(one: Partition): number {
  if (one.log.isDamaged) return 1
  return one.log.reserve?.isFull && !isEssential(one.topic) ? one.effectiveMinIsr : 0
}

/** The in-sync followers that are fit to lead. One that does not respond is not. */
async function fitFollowers(
  { features, channels }: Broker,
  led: readonly Partition[],
): Promise<Map<Partition, number[]>> {
  const fit = new Map(led.map(one => [one, [] as number[]]))
  const ask = async (peer: number) => {
    const partitions = led.filter(({ isr }) => isr.includes(peer))
    if (partitions.length === 0) return
    const named = partitions.map(({ topic, partition }) => ({ topic, partition }))
    const { areFit } = await channels.request(peer, checkReplicas, 0, { partitions: named }, requestOptions)
    for (const [at, one] of partitions.entries()) if (areFit[at]) fit.get(one)!.push(peer)
  }
  await Promise.allSettled(features.peers.keys().map(ask))
  // The order of the assignment spreads the leaders over the brokers.
  return new Map(led.map(one => [one, one.state.replicas.filter(id => fit.get(one)!.includes(id))]))
}
