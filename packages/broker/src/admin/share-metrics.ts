import type { Metric, Sample } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { acknowledgeType } from '../groups/share/delivery/deliveries.ts'
import type { SharePartition } from '../groups/share/delivery/share-partition.ts'
import type { DeadLetterCounts } from '../metrics/share-counts.ts'

type ShareMetric = Metric<{ readonly broker: Broker }>

/** Metrics of share groups, for the partitions that this broker leads. Most have Apache's names. */
// biome-ignore format: one line for each metric
export const shareMetrics: readonly ShareMetric[] = [
  meter('sharegroupmetrics_recordacknowledgements', 'Records that members of share groups have acknowledged, by type.', ({ metrics }) => acknowledgements(metrics.shareGroups.acknowledged)),
  deadLetters('deadletterqueuerecordcount_count', 'Records that were written to the dead-letter topic of a share group.', counts => counts.records),
  deadLetters('deadletterqueuetotalproducerequests_total', 'Writes to the dead-letter topic of a share group.', counts => counts.writes),
  deadLetters('deadletterqueuefailedproducerequests_total', 'Failed writes to the dead-letter topic of a share group.', counts => counts.failedWrites),
  eachPartition('inflightmessagecount', 'Unfinished records of a share partition, up to the last delivered record.', p => p.inFlight.records),
  eachPartition('inflightbatchcount', 'In-flight batches of a share partition: runs of consecutive records with the same state.', p => p.inFlight.batches),
  { ...eachPartition('acquisitionlocktimeout_total', 'Records whose acquisition lock expired before a member acknowledged them.', p => p.lockTimeouts), alias: 'kafka_server_sharepartitionmetrics_acquisitionlocktimeoutpersec', kind: 'counter' },
  {
    name: 'vivarium_share_group_jobs',
    kind: 'gauge',
    about: 'Records of a share group that are acquired (state="held") or awaiting redelivery (state="released"), by delivery count. Not in Apache Kafka.',
    read: ({ broker }) => [...broker.sharing.partitions.all()].flatMap(jobsOf),
  },
  {
    name: 'vivarium_share_group_dropped_records_total',
    kind: 'counter',
    about: 'Records that a share group never finished, because they were deleted from the log first (reason="deleted"), reached the delivery limit without a dead-letter topic (reason="delivery_limit"), or were waiting for such a topic when it was removed from the group (reason="dead_letter_failed"). Not in Apache Kafka.',
    read: ({ broker }) => Array.from(broker.metrics.shareGroups.dropped.values(), ({ labels, count }): Sample => [labels, count]),
  },
  {
    name: 'vivarium_share_group_dead_letters_failing',
    kind: 'gauge',
    about: '1 for each share group whose dead-letter writes are being retried, or were dropped in the last five minutes. Not in Apache Kafka.',
    read: ({ broker }) => Array.from(broker.sharing.deadLetters.failures.keys(), (group): Sample => [{ group }, 1]),
  },
]

function meter(name: string, about: string, read: (broker: Broker) => Sample[]): ShareMetric {
  const full = `kafka_server_${name}`
  return {
    name: `${full}_total`,
    alias: `${full}persec`,
    kind: 'counter',
    about,
    read: ({ broker }) => read(broker),
  }
}

function acknowledgements(byType: ReadonlyMap<number, number>): Sample[] {
  return Object.entries(acknowledgeType).flatMap(([name, type]) =>
    type === acknowledgeType.gap
      ? []
      : [[{ ackType: name[0]!.toUpperCase() + name.slice(1) }, byType.get(type) ?? 0]],
  )
}

function deadLetters(name: string, about: string, read: (counts: DeadLetterCounts) => number): ShareMetric {
  return {
    name: `kafka_server_sharegroupmetrics_${name}`,
    kind: 'counter',
    about,
    read: ({ broker }) =>
      Array.from(
        broker.metrics.shareGroups.deadLetters,
        ([group, counts]): Sample => [{ group }, read(counts)],
      ),
  }
}

function eachPartition(
  name: string,
  about: string,
  read: (partition: SharePartition) => number,
): ShareMetric {
  return {
    name: `kafka_server_sharepartitionmetrics_${name}`,
    kind: 'gauge',
    about,
    read: ({ broker }) =>
      Array.from(broker.sharing.partitions.all(), partition => [labelsOf(partition), read(partition)]),
  }
}

function labelsOf({ id: { groupId: group, partition }, partition: { topic } }: SharePartition) {
  return { group, topic, partition }
}

function jobsOf(partition: SharePartition): Sample[] {
  const counts = new Map<string, number>()
  for (const { isHeld, deliveryCount, count } of partition.attempts()) {
    const key = `${isHeld ? 'held' : 'released'} ${deliveryCount}`
    counts.set(key, (counts.get(key) ?? 0) + count)
  }
  return Array.from(counts, ([key, count]) => {
    const [state, deliveries] = key.split(' ') as [string, string]
    return [{ ...labelsOf(partition), state, deliveries }, count]
  })
}
