import type { Metric } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import type { Partition } from '../replication/partition.ts'
import type { RemoteLog } from '../tiering/remote-log.ts'
import type { TieredStorage } from '../tiering/tiered-storage.ts'

type RemoteMetric = Metric<{ readonly broker: Broker }>

const apache = 'kafka_server_brokertopicmetrics_'

/** Metrics of tiered storage under Apache's names. There are none while it is disabled. */
// biome-ignore format: one line for each metric
export const remoteMetrics: readonly RemoteMetric[] = [
  meter('remotecopybytes', 'Bytes of segments that were copied to remote storage.', t => t.maintenance.counts.copiedBytes),
  meter('remotecopyrequests', 'Segments whose copy to remote storage began.', t => t.maintenance.counts.copies),
  meter('remotecopyerrors', 'Copies to remote storage that failed.', t => t.maintenance.counts.failedCopies),
  meter('remotefetchbytes', 'Bytes of records that were read from remote storage.', t => t.reader.counts.bytes),
  meter('remotefetchrequests', 'Read requests to remote storage. Several consumer fetches share one.', t => t.reader.counts.requests),
  meter('remotefetcherrors', 'Reads from remote storage that failed.', t => t.reader.counts.errors),
  meter('remotedeleterequests', 'Segments whose deletion from remote storage began.', t => t.maintenance.counts.deletions),
  meter('remotedeleteerrors', 'Deletions from remote storage that failed.', t => t.maintenance.counts.failedDeletions),
  eachTopic(`${apache}remotecopylagbytes`, 'Bytes in closed segments that still have to be copied to remote storage.', p => totalBytes(waiting(p))),
  eachTopic(`${apache}remotecopylagsegments`, 'Closed segments that still have to be copied to remote storage.', p => waiting(p).length),
  eachTopic(`${apache}remotelogsizebytes`, 'Bytes of a topic in remote storage.', (_, remote) => totalBytes(remote?.copied)),
  eachTopic(`${apache}remotelogmetadatacount`, 'Segments of a topic in remote storage, incomplete ones included.', (_, remote) => remote?.size ?? 0),
  {
    name: 'vivarium_remote_storage_requests_total',
    kind: 'counter',
    about: 'Requests to remote storage, which providers charge for. Not in Apache Kafka.',
    read: ({ broker: { tiered } }) => (tiered === null ? [] : [[{}, tiered.requests]]),
  },
  {
    name: 'vivarium_remote_storage_stalled_seconds',
    kind: 'gauge',
    about: 'How long remote storage has been failing for the longest-affected partition. Not in Apache Kafka.',
    read: ({ broker: { tiered } }) => (tiered === null ? [] : [[{}, (tiered.stalled?.forMs ?? 0) / 1000]]),
  },
  {
    name: 'vivarium_remote_storage_read_failing_seconds',
    kind: 'gauge',
    about: 'How long reads from remote storage have been failing for the longest-affected partition. Not in Apache Kafka.',
    read: ({ broker: { tiered } }) => (tiered === null ? [] : [[{}, failingSeconds(tiered)]]),
  },
  eachTopic('vivarium_remote_storage_orphaned_segments', 'Orphaned segments in remote storage, whose records the log has lost. Not in Apache Kafka.', (_, remote) => remote?.orphans.length ?? 0),
  eachTopic('vivarium_remote_storage_orphaned_bytes', 'Bytes of orphaned segments in remote storage. Not in Apache Kafka.', (_, remote) => totalBytes(remote?.orphans)),
]

function failingSeconds({ reads: { failing } }: TieredStorage): number {
  return failing === null ? 0 : (failing.lastMs - failing.sinceMs) / 1000
}

function totalBytes(segments: readonly { sizeBytes: number }[] = []): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}

function meter(name: string, about: string, read: (tiered: TieredStorage) => number): RemoteMetric {
  const full = `${apache}${name}`
  return {
    name: `${full}_total`,
    alias: `${full}persec`,
    kind: 'counter',
    about,
    read: ({ broker: { tiered } }) => (tiered === null ? [] : [[{}, read(tiered)]]),
  }
}

/** Adds up the partitions that this broker leads. */
function eachTopic(
  name: string,
  about: string,
  read: (partition: Partition, remote: RemoteLog | null) => number,
): RemoteMetric {
  return {
    name,
    kind: 'gauge',
    about,
    read: ({ broker: { tiered, replicas } }) => {
      const sums = new Map<string, number>()
      if (tiered === null) return []
      for (const partition of replicas.partitions()) {
        const { isLeader, log, topic } = partition
        if (!isLeader || log.config.localRetention == null) continue
        sums.set(topic, (sums.get(topic) ?? 0) + read(partition, tiered.remoteLogOf(log)))
      }
      return Array.from(sums, ([topic, sum]) => [{ topic }, sum] as const)
    },
  }
}

function waiting({ log }: Partition) {
  return log.segments.slice(0, -1).filter(({ nextOffset }) => nextOffset > log.remoteEndOffset)
}
