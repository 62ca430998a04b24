import { electLeaders } from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster } from './cluster.ts'
import { Process } from './host.ts'
import type { BrokerSite } from './site.ts'

/**
 * The new partitions that are offline because their last in-sync replica is on a broker that went down before it
 * could create the log. That broker cannot tell this from a lost volume, so the manual asks for an unclean election.
 * A partition with a committed record is not new, and neither is a replica that an undelete or a reassignment made.
 */
export function partitionsWaitingForUncreatedLogs(cluster: SimulatedCluster) {
  const allLogs = cluster.brokers.map(({ log }) => log).join('')
  const isNew = (id: number, topic: string, index: number) => {
    const origins = allLogs.matchAll(new RegExp(`Reassigning ${topic}-${index} from (\\S+)`, 'g'))
    const replicas = cluster.brokers.flatMap(({ broker }) => broker?.replicas.partition(topic, index) ?? [])
    return (
      !allLogs.includes(`Undeleted topic ${topic} `) &&
      origins.every(({ 1: origin }) => origin!.split(',').includes(String(id))) &&
      replicas.every(({ log }) => log.highWatermark === 0)
    )
  }
  return cluster.brokers.flatMap(({ id, broker, log }) =>
    [...log.matchAll(/does not lead (\S+)-(\d+), because its disks have no log/g)]
      .map(({ 1: topic, 2: index }) => ({ topic: topic!, index: Number(index) }))
      .filter(({ topic, index }) => !log.includes(` ${topic}-${index} with leader epoch 0,`))
      .filter(({ topic, index }) => broker?.metadata.partition(topic, index)?.leader === -1)
      .filter(({ topic, index }) => isNew(id, topic, index)),
  )
}

/** Does what the manual asks of an operator if a broker has failed before it could create a log. */
export async function electForUncreatedLogs(site: BrokerSite): Promise<void> {
  const waiting = partitionsWaitingForUncreatedLogs(site.cluster)
  if (waiting.length === 0) return
  const topicPartitions = waiting.map(({ topic, index }) => ({ topic, partitions: [index] }))
  const request = { electionType: 1, topicPartitions, timeoutMs: 2_000 }
  const operator = new Process('operator', '10.0.5.1', site).connect()
  const elected = operator.controller(electLeaders, request, ({ errorCode }) => [errorCode])
  await during(site.world, 'the unclean election is over', elected)
}
