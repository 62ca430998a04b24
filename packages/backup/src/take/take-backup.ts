import { lastBackupPath } from '@vivarium/broker/internal'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import { folderOf, type RemotePartition, readSegment } from '@vivarium/log-storage'
import { segmentOfManifest } from '@vivarium/log-storage/internal'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { BackupError } from '../backup-error.ts'
import { inParallel } from '../common.ts'
import { type Connections, clusterIdOf, createAdminZnode, lockCluster } from '../connections.ts'
import { type Backup, partitionsOf, sizeOf } from '../repository/format.ts'
import { objectsOf } from '../repository/repository.ts'
import { isSaved } from '../znodes/kafka-znodes.ts'
import { takeCut } from './cut.ts'
import { PartitionCopy } from './partition-copy.ts'

const maxRounds = 20

export interface BackupOptions {
  excludedZnodes?: readonly string[]
  /** The pruning rule. The newest backup always stays. */
  isExpired?: (backup: Backup, newerCount: number) => boolean
}

/**
 * Takes a cut and copies up to it. If compaction or retention has overtaken the copy, it repeats both. Each round copies only what
 * was written during the one before, so brokers need not hold anything back for a backup.
 */
export async function takeBackup(
  connections: Connections,
  { excludedZnodes = [], isExpired = () => false }: BackupOptions = {},
) {
  const { zk, chroot, repository } = connections
  const clusterId = await clusterIdOf(connections)
  await using _lock = await lockCluster(connections)
  const { sessionId } = zk
  const checkLock = async () => {
    await zk.retry(() => zk.sync())
    if (zk.sessionId !== sessionId)
      throw new BackupError('The ZooKeeper session has expired, and with it the lock. Fix: back up again')
  }
  await repository.claim(clusterId)
  const previous = (await repository.ids()).length === 0 ? null : await repository.find(null)
  const copyOf = await resumeCopies(connections, previous)
  let znodes = await saveZnodes(connections, excludedZnodes)
  let round = await copyRound(connections, copyOf)
  let { copiedBytes } = round
  // The first round may have taken hours.
  if (round.overtaken !== null) znodes = await saveZnodes(connections, excludedZnodes)
  for (let count = 1; round.overtaken !== null; count++) {
    if (count === maxRounds)
      throw new BackupError(
        `${round.overtaken} loses records faster than they are copied. Fix: raise --throttle, or its retention or min.compaction.lag.ms`,
      )
    round = await copyRound(connections, copyOf)
    copiedBytes += round.copiedBytes
  }
  const { timeMs, topics } = round
  if (previous !== null && timeMs <= previous.timeMs)
    throw new BackupError(`Backup ${previous.id} is from the future. Fix: correct this machine's clock`)
  const id = new Date(timeMs).toISOString().replace(/\W/g, '')
  const backup: Backup = { id, clusterId, timeMs, chroot, znodes, topics }
  await checkLock()
  await repository.commit(backup)
  await createAdminZnode(connections, chroot + lastBackupPath)
  await zk.retry(() => zk.setData(chroot + lastBackupPath, String(timeMs)))
  return { backup, copiedBytes, pruned: await repository.prune(isExpired, checkLock) }
}

async function saveZnodes({ zk, chroot, repository }: Connections, excluded: readonly string[]) {
  const { zxid, znodes } = await zk.snapshot('/', path => isSaved(path, chroot, excluded))
  const id = await repository.storeZnodes(znodes)
  return { id, zxid: `0x${zxid.toString(16)}`, count: znodes.length, excluded: [...excluded] }
}

/** Starts each partition's copy from the previous backup, and from the segments of runs that were interrupted since. */
async function resumeCopies(connections: Connections, previous: Backup | null) {
  const store = connections.repository.segments
  const stored = new Set((await store.list('')).sort())
  const copies = new Map<string, PartitionCopy>()
  const copyOf = ({ topic, topicId, partition }: RemotePartition) => {
    const source = { topic, topicId, partition }
    return getOrInsert(copies, folderOf(source), () => new PartitionCopy(connections, source, stored))
  }
  for (const saved of partitionsOf(previous?.topics ?? []))
    Object.assign(copyOf(saved), { segments: saved.segments, copiedTo: saved.endOffset })
  for (const name of [...stored].flatMap(object => segmentOfManifest(object) ?? [])) {
    const copy = copyOf(name)
    const endOffset = copy.segments.at(-1)?.endOffset ?? 0
    if (name.startOffset < endOffset || !objectsOf(name).every(object => stored.has(object))) continue
    const found = await readSegment(store, name)
    if (found.createdMs <= (previous?.timeMs ?? 0)) continue
    if (name.startOffset > endOffset) copy.segments = []
    copy.segments.push({ ...found, endOffset: found.endOffset + 1, leaderEpoch: found.epochs.at(-1)!.epoch })
  }
  return copyOf
}

async function copyRound(connections: Connections, copyOf: (source: RemotePartition) => PartitionCopy) {
  const sizes = await localSizes(connections.cluster)
  const { timeMs, topics } = await takeCut(connections)
  const tasks = topics.flatMap(topic =>
    topic.partitions.map((_, partition) => {
      const name = `${topic.name}-${partition}`
      const copy = copyOf({ topic: topic.name, topicId: topic.topicId, partition })
      return { name, topic, copy, localBytes: sizes.get(name) ?? 0 }
    }),
  )
  const estimate = tasks.reduce(
    (sum, { copy, localBytes }) => sum + Math.max(0, localBytes - sizeOf([copy])),
    0,
  )
  const report = connections.reporter.progress('Copied', estimate)
  const result = { timeMs, copiedBytes: 0, overtaken: null as string | null }
  const onBytes = (count: number) => {
    result.copiedBytes += count
    report(count)
  }
  await inParallel(tasks, async ({ name, topic, copy, localBytes }, worker) => {
    if (!(await copy.extend({ topic, timeMs, localBytes, worker, onBytes }))) result.overtaken = name
  })
  const saved = topics.map(topic => ({
    ...topic,
    partitions: topic.partitions.map(({ startOffset, endOffset }, partition) => {
      const { segments } = copyOf({ topic: topic.name, topicId: topic.topicId, partition })
      return { startOffset, endOffset, segments }
    }),
  }))
  return { ...result, topics: saved }
}

/** The size of each partition's largest replica. */
function localSizes(cluster: Cluster): Promise<Map<string, number>> {
  const admin = new Admin(cluster)
  return cluster.retry(async () => {
    const { brokers } = await admin.describeCluster()
    const directories = await Promise.all(brokers.map(({ id }) => admin.describeLogDirs(id)))
    const replicas = directories.flat().flatMap(({ replicas }) => replicas)
    replicas.sort((a, b) => a.sizeBytes - b.sizeBytes)
    return new Map(replicas.map(({ topic, partition, sizeBytes }) => [`${topic}-${partition}`, sizeBytes]))
  })
}
