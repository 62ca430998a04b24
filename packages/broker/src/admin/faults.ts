import type { Metric, Sample } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { lostRanges } from '../extensions/repair/repairs.ts'

const maxStallMs = 1_500
/** How long a fault that is over is still reported. */
const recentMs = 300_000
const maxReported = 100

type Labels = Sample[0]

/**
 * The faults that a broker reports. Each active fault appears as a line in `/health` and as a metric series,
 * on which the monitor alerts.
 */
const faults: readonly {
  metric: string
  help: string
  find(broker: Broker): Labels[]
  describe(labels: Labels, broker: Broker): string
}[] = [
  {
    metric: 'vivarium_log_directory_full',
    help: 'A log directory whose free space has fallen to the reserved minimum.',
    find: ({ replicas: { disks } }) =>
      [...disks.reserves.values()].filter(({ isFull }) => isFull).map(({ path }) => ({ path })),
    describe: ({ path }) =>
      `The disk of ${path} is full, so producers are refused. Lower the retention, or enlarge the disk.`,
  },
  {
    metric: 'vivarium_log_directory_hung',
    help: 'A log directory whose disk hangs, so that no write completes.',
    find: ({ replicas }) =>
      replicas
        .directories()
        .filter(({ progress }) => progress.stalledMs > maxStallMs)
        .map(({ path }) => ({ path })),
    describe: ({ path }) => `The disk of ${path} hangs: it completes no writes.`,
  },
  {
    metric: 'vivarium_log_damaged',
    help: 'Whether a log is being repaired, or was repaired in the last five minutes.',
    find: ({ replicas: { disks }, repairs, clock }) => {
      if (disks.damaged.size > 0) return [{ state: 'unrepaired' }]
      return clock.monotonicMs() - repairs.lastMs < recentMs ? [{ state: 'repaired' }] : []
    },
    describe: ({ state }) =>
      `A disk has damaged some files, which are ${state}. The broker’s log lists the files.`,
  },
  {
    metric: 'vivarium_log_unrepairable',
    help: 'Damaged offsets of which no good copy was found.',
    find: ({ replicas }) =>
      [...replicas.disks.damaged].flatMap(log =>
        lostRanges(log).map(({ offset, nextOffset }) => ({
          topic: log.topic,
          partition: log.partition,
          offsets: `${offset}-${nextOffset - 1}`,
        })),
      ),
    describe: ({ topic, partition, offsets }) =>
      `Offsets ${offsets} of ${topic}-${partition} are damaged, and no good copy was found. See vivarium skip-damaged.`,
  },
  {
    metric: 'vivarium_log_committed_records_truncated',
    help: 'Whether a follower has truncated committed records in the last five minutes.',
    find: ({ replicas, clock }) =>
      clock.monotonicMs() - replicas.committedTruncations.lastMs < recentMs ? [{}] : [],
    describe: () =>
      'Acknowledged records were truncated, because their leader lacks them. The broker’s log names the files that have them.',
  },
  {
    metric: 'vivarium_share_group_job_failing',
    help: 'The first record of a share partition that has been delivered ten times and has no delivery limit.',
    find: ({ sharing }) =>
      [...sharing.partitions.all()].flatMap(({ id, partition: { topic }, failingOffset: offset }) =>
        offset === null ? [] : [{ group: id.groupId, topic, partition: id.partition, offset }],
      ),
    describe: ({ group, topic, partition, offset }) =>
      `Share group ${group} keeps retrying offset ${offset} of ${topic}-${partition}. Fix its workers, or move the job aside with vivarium queues move-job.`,
  },
  {
    metric: 'vivarium_background_task_failed',
    help: 'A background task that has hit a bug since the broker started.',
    find: ({ tasks }) => Array.from(tasks.bugs.byTask.keys(), task => ({ task })),
    describe: ({ task }, { tasks }) => tasks.bugs.describe(String(task)),
  },
  {
    metric: 'vivarium_rebalance_waiting',
    help: 'The controller cannot continue a rebalance or drain.',
    find: ({ rebalancer }) => (rebalancer.status.problem === '' ? [] : [{}]),
    describe: (_labels, { rebalancer }) => `The rebalance is waiting: ${rebalancer.status.problem}`,
  },
]

export function faultDescriptions(broker: Broker): string[] {
  return faults.flatMap(({ find, describe }) =>
    find(broker)
      .slice(0, maxReported)
      .map(labels => describe(labels, broker)),
  )
}

export const faultMetrics: readonly Metric<{ broker: Broker }>[] = faults.map(({ metric, help, find }) => ({
  name: metric,
  kind: 'gauge',
  about: `${help} Not in Apache Kafka.`,
  read: ({ broker }) =>
    find(broker)
      .slice(0, maxReported)
      .map((labels): Sample => [labels, 1]),
}))
