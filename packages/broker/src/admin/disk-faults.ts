import type { Metric, Sample } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import type { ReplicaManager } from '../replication/replica-manager.ts'

const maxStallMs = 1_500
const maxReported = 100

type Labels = Record<string, string>

/** Each occurrence of a fault is a line of `/health` and a series of a metric, from which the monitor makes an alert. */
const faults: readonly {
  metric: string
  help: string
  find(replicas: ReplicaManager): Labels[]
  describe(labels: Labels): string
}[] = [
  {
    metric: 'vivarium_log_directory_full',
    help: 'A log directory that has only its reserve left.',
    find: ({ disks }) =>
      [...disks.reserves.values()].filter(({ isFull }) => isFull).map(({ path }) => ({ path })),
    describe: ({ path }) =>
      `The disk of ${path} is full, so producers are refused. Lower the retention, or enlarge it.`,
  },
  {
    metric: 'vivarium_log_directory_hung',
    help: 'A log directory that completes no writes.',
    find: replicas =>
      replicas
        .directories()
        .filter(({ progress }) => progress.stalledMs > maxStallMs)
        .map(({ path }) => ({ path })),
    describe: ({ path }) => `The disk of ${path} hangs: it completes no writes.`,
  },
]

export function diskProblems(replicas: ReplicaManager): string[] {
  return faults.flatMap(({ find, describe }) => find(replicas).slice(0, maxReported).map(describe))
}

export const diskMetrics: readonly Metric<{ broker: Broker }>[] = faults.map(({ metric, help, find }) => ({
  name: metric,
  kind: 'gauge',
  about: `${help} Not in Apache Kafka.`,
  read: ({ broker }) =>
    find(broker.replicas)
      .slice(0, maxReported)
      .map((labels): Sample => [labels, 1]),
}))
