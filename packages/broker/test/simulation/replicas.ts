import assert from 'node:assert/strict'
import { BatchCursor, decodeRecords } from '@vivarium/kafka-protocol'
import { segmentIdOf } from '@vivarium/log-storage'
import {
  during,
  type SimulatedBroker,
  type SimulatedCluster,
} from '../../../test-support/src/simulation/cluster.ts'
import type { SimulatedStore } from '../../../test-support/src/simulation/remote-store.ts'

/** Whether every broker serves, and sees all partitions with a leader and all replicas in sync. */
export function isWhole({ brokers, replicationFactor = 3 }: SimulatedCluster): boolean {
  return brokers.every(({ broker, isServing }) => {
    if (!isServing || broker!.metadata.liveBrokers().length < brokers.length) return false
    let count = 0
    for (const topic of broker!.metadata.topics())
      for (const { leader, isr, replicas } of broker!.metadata.topic(topic)!.partitions.values()) {
        if (leader < 0 || isr.length !== replicationFactor || replicas.length !== replicationFactor)
          return false
        count++
      }
    return count > 0
  })
}

export function hasFailedDirectory({ broker, isServing }: SimulatedBroker): boolean {
  return isServing && broker!.replicas.directories().some(({ failure }) => failure !== null)
}

/**
 * The replicas of a partition. On a slow disk, the deletion of one that was moved away waits for the writes
 * that came before.
 */
export function replicasOf({ brokers }: SimulatedCluster, topic: string, index: number) {
  return brokers.flatMap(({ broker }) => broker!.replicas.partition(topic, index) ?? [])
}

/**
 * Reads a partition on every broker that has it. Fails unless all three replicas are alike. Returns their
 * records by offset.
 */
export async function recordsOf(
  cluster: SimulatedCluster,
  topic: string,
  index: number,
): Promise<{ start: number; records: ReadonlyMap<number, string> }> {
  const { world, brokers } = cluster
  const replicas = replicasOf(cluster, topic, index)
  assert.equal(replicas.length, cluster.replicationFactor ?? 3, `${topic}-${index} has all its replicas`)
  const start = Math.max(...replicas.map(({ log }) => log.logStartOffset))
  const contents = await during(
    world,
    'the logs are read',
    Promise.all(replicas.map(({ log }) => readAll(brokers, log, start))),
  )
  const [first] = replicas
  for (const [at, { log }] of replicas.entries()) {
    assert.equal(log.logEndOffset, first!.log.logEndOffset, `the replicas of ${log.name} end alike`)
    assert.deepEqual(
      batchesOf(contents[at]!),
      batchesOf(contents[0]!),
      `the replicas of ${log.name} are alike`,
    )
  }
  const records = new Map<number, string>()
  for (const { offset, value } of decodeRecords(contents[0]!)) records.set(offset, value!.toString().trim())
  return { start, records }
}

/** Describes each batch by its offset, leader epoch and checksum. */
function batchesOf(bytes: Buffer): string[] {
  const batches: string[] = []
  for (const batch = new BatchCursor(bytes); batch.next(); )
    batches.push(
      `${batch.baseOffset} of epoch ${batch.partitionLeaderEpoch}: ${bytes.readUInt32BE(batch.start + 17)}`,
    )
  return batches
}

type Log = NonNullable<ReturnType<NonNullable<SimulatedBroker['broker']>['replicas']['partition']>>['log']

type Tiered = NonNullable<SimulatedBroker['broker']>['tiered']

function tieredStorageOf(brokers: readonly SimulatedBroker[], log: Log): Tiered {
  return brokers.find(({ broker }) => broker!.replicas.partition(log.topic, log.partition)?.log === log)!
    .broker!.tiered
}

/** Reads a log from `start` to its end, from remote storage where necessary. */
export async function readAll(brokers: readonly SimulatedBroker[], log: Log, start: number): Promise<Buffer> {
  const pieces: Buffer[] = []
  const options = { maxBytes: 100_000, wantsAborted: false }
  const readRemote = (at: number) =>
    afterOldFailures(brokers.length, () => tieredStorageOf(brokers, log)!.reads.read(log, at, options))
  for (let at = start; at < log.logEndOffset; ) {
    const read =
      at < log.localLogStartOffset
        ? ((await readRemote(at))?.bytes ?? Buffer.alloc(0))
        : Buffer.concat(await log.read(at, options.maxBytes, log.logEndOffset))
    // A new leader may have spread a deletion that it could not confirm before.
    if (read.length === 0 && at < log.logStartOffset) {
      at = log.logStartOffset
      continue
    }
    assert.ok(read.length > 0, `${log.name} can be read at ${at}`)
    const first = at
    // A remote segment may begin with a batch that another one has, too.
    for (const batch = new BatchCursor(read); batch.next(); )
      if (batch.lastOffset >= first) {
        pieces.push(read.subarray(batch.start, batch.position))
        at = batch.lastOffset + 1
      }
  }
  return Buffer.concat(pieces)
}

/**
 * Readers share requests and connections. Those that began before the repair may still fail: one to remote
 * storage, and one to each other broker, because the list of segments can move in the meantime. After that,
 * the read must succeed.
 */
async function afterOldFailures<T>(maxFailures: number, read: () => Promise<T>): Promise<T> {
  return maxFailures === 0 ? read() : read().catch(() => afterOldFailures(maxFailures - 1, read))
}

/** Whether each object in remote storage belongs to a segment that readers may use. */
export function isTidy({ brokers }: SimulatedCluster, store: SimulatedStore): boolean {
  const copied = new Set<string>()
  for (const { broker } of brokers)
    for (const { log } of broker!.replicas.partitions())
      for (const { id } of broker!.tiered!.remoteLogOf(log)?.copied ?? []) copied.add(id)
  return [...store.objects.keys()].every(name => copied.has(segmentIdOf(name)!))
}
