// A test fixture for backup and restore: a simulated cluster, with helpers that run backups and restores
// against it.
import { subscribe } from 'node:diagnostics_channel'
import {
  type BackupOptions,
  planRestore,
  Repository,
  type RestoreOptions,
  repositoryAccess,
  restoreBackup,
  SnapshotClient,
  takeBackup,
  verifyBackup,
} from '@vivarium/backup/internal'
import { Admin, Cluster, type ReceivedRecord, readTopics } from '@vivarium/kafka-client'
import { Throttle } from '@vivarium/log-storage'
import { World } from '@vivarium/simulator'
import { clusterOf, start } from './cluster.ts'
import { SimulatedStore } from './remote-store.ts'

// Subscribe to client warnings to silence them. Otherwise clients print a warning whenever the simulated
// brokers are down.
subscribe('vivarium:kafka-client:warning', () => {})

export type Stage = Awaited<ReturnType<typeof stage>>

export async function readAll(cluster: Cluster, topic: string): Promise<ReceivedRecord[]> {
  const all: ReceivedRecord[] = []
  const from = [{ topic, last: Number.POSITIVE_INFINITY }]
  for await (const records of readTopics(cluster, from, { untilEnd: true, isReadCommitted: true }))
    all.push(...records)
  return all.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
}

/**
 * Starts a simulated cluster with a backup store. If `from` names an earlier fixture, the store starts with
 * that fixture's backups.
 */
export async function stage({
  seed = 1,
  brokers: count = 3,
  settings = {} as Record<string, string | number>,
  from = null as { store: SimulatedStore } | null,
} = {}) {
  const world = new World(seed)
  const site = clusterOf(count, world, {
    settings: {
      'default.replication.factor': count,
      'offsets.topic.replication.factor': count,
      'offsets.topic.num.partitions': count,
      'transaction.state.log.replication.factor': count,
      'transaction.state.log.num.partitions': count,
      'transaction.state.log.min.isr': 1,
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1_000,
      'share.coordinator.state.topic.num.partitions': 1,
      'share.coordinator.state.topic.min.isr': 1,
      'group.initial.rebalance.delay.ms': 0,
      'group.min.session.timeout.ms': 1_000,
      'log.cleaner.backoff.ms': 200,
      'log.cleaner.dedupe.buffer.size': 2_000_000,
      'log.initial.task.delay.ms': 500,
      ...settings,
    },
  })
  const [store, remote] = [new SimulatedStore(world), new SimulatedStore(world)]
  for (const [name, bytes] of from?.store.objects ?? []) store.objects.set(name, Buffer.from(bytes))
  for (const broker of site.brokers) broker.remoteStore = remote
  await start(site).catch(error => Promise.reject(site.brokers[0]!.failure ?? error))
  const { clock, network, random } = world.machine('10.0.9.1').start()
  const bootstrapServers = site.brokers.map(({ host }) => `${host}:9092`)
  const options = { bootstrapServers, clock, network, random, requestTimeoutMs: 5_000 }
  const cluster = new Cluster(options)
  const openZooKeeper = () => new SnapshotClient({ connect: site.ensemble.connect, clock, network, random })
  const warnings: string[] = []
  const limits = { bytesPerSecond: Number.POSITIVE_INFINITY }
  const connections = {
    cluster,
    zk: openZooKeeper(),
    chroot: '',
    repository: new Repository(store.from({ clock })),
    throttle: new Throttle(clock, () => limits.bytesPerSecond),
    reporter: { warn: (message: string) => warnings.push(message), progress: () => () => {} },
  }
  const run = async <T>(task: Promise<T>): Promise<T> => {
    let isOver = false
    const end = () => {
      isOver = true
    }
    task.then(end, end)
    await world.until('the task is over', 300_000, () => isOver)
    return task
  }
  return {
    ...site,
    ...connections,
    connections,
    options,
    store,
    remote,
    warnings,
    limits,
    run,
    openZooKeeper,
    admin: new Admin(cluster),
    backUp: (more?: BackupOptions) => run(takeBackup(connections, more)),
    verify: (backupId: string | null = null) => run(verifyBackup(repositoryAccess(connections), backupId)),
    restore: (more: RestoreOptions = {}) =>
      run(planRestore(connections, more).then(plan => restoreBackup(connections, plan))),
    read: async (topic: string) =>
      (await run(readAll(cluster, topic))).map(
        ({ partition, offset, timestampMs, key, value }) =>
          `${partition}@${offset} ${timestampMs} ${key}=${value}`,
      ),
  }
}
