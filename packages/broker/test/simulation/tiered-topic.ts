import assert from 'node:assert/strict'
import {
  buildBatch,
  decodeRecords,
  errorCode,
  errorName,
  fetch,
  incrementalAlterConfigs,
  listOffsets,
  produce,
} from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import {
  clusterOf,
  during,
  type SimulatedCluster,
  start,
  tieredSettings,
} from '../../../test-support/src/simulation/cluster.ts'
import { SimulatedStore } from '../../../test-support/src/simulation/remote-store.ts'
import { Administrator } from './administrator.ts'

export const topicConfig = {
  'remote.storage.enable': 'true',
  'local.retention.bytes': '0',
  'retention.ms': '-1',
}
export const recordCount = 60

/** A cluster with the topic `t`, whose first records are only in remote storage. */
export async function tieredTopic(replicas = 3, settings: Readonly<Record<string, string | number>> = {}) {
  const world = new World(7)
  const cluster = clusterOf(3, world, { settings: { ...tieredSettings, ...settings } })
  const store = new SimulatedStore(world)
  for (const broker of cluster.brokers) broker.remoteStore = store
  await start(cluster)
  const client = new Administrator('10.0.4.1', cluster, new Set())
  const run = <T>(task: Promise<T>) => during(world, 'the request is answered', task)
  await run(client.create('t', 1, replicas, topicConfig))
  await world.until('the topic has a leader', 60_000, () => leaderIn(cluster) !== null)
  await world.pass(1_000)
  const log = () => leaderIn(cluster)!.partition.log
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const offset = log().logEndOffset
      const value = Buffer.from(`${offset}`.padEnd(300))
      const records = buildBatch({ records: [{ key: null, value, timestampMs: 1_000 + offset }] })
      const answer = await run(send(client, leaderIn(cluster)!.id, records))
      assert.equal(answer, errorCode.NONE)
    }
  }
  await write(recordCount)
  const isCopied = () => log().localLogStartOffset > recordCount - 15
  await world.until('old records are only in remote storage', 60_000, isCopied)
  const offsetAt = async (timestamp: number) => {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
    const request = { replicaId: -1, topics: [{ name: 't', partitions }] }
    const answer = await run(client.ask(leaderIn(cluster)!.id, listOffsets, 9, request))
    const { errorCode: code, offset } = answer!.topics[0]!.partitions[0]!
    return code === errorCode.NONE ? offset : errorName(code)
  }
  const configure = async (config: Readonly<Record<string, string>>) => {
    const configs = Object.entries(config).map(([name, value]) => ({ name, value, configOperation: 0 }))
    const request = { resources: [{ resourceType: 2, resourceName: 't', configs }], validateOnly: false }
    // A broker without a replica knows only what it reads from ZooKeeper.
    const broker = (leaderIn(cluster)!.id % 3) + 1
    const answer = await run(client.ask(broker, incrementalAlterConfigs, 1, request))
    return answer!.responses[0]!
  }
  /** Replaces the disks of all brokers with empty ones, and waits until `t` has a leader again. */
  const loseDisks = async () => {
    for (const broker of cluster.brokers) broker.kill()
    for (const { host } of cluster.brokers) world.machine(host).disk.replace('/kafka')
    for (const broker of cluster.brokers) broker.boot()
    await world.until(
      'the replicas are in sync',
      60_000,
      () => leaderIn(cluster)?.partition.isr.length === replicas,
    )
  }
  const problems = () => cluster.brokers.flatMap(({ broker }) => broker?.problems() ?? []).join('\n')
  /** The value of a metric on the leader of `t`. */
  const metric = (name: string) => {
    const { broker } = cluster.brokers[leaderIn(cluster)!.id - 1]!
    const text = [...broker!.metricsText({ idleRatio: () => 1, diskBytes: () => 0 }, new Set([name]))].join(
      '',
    )
    return Number(/^[^#].* (\S+)$/m.exec(text)?.[1])
  }
  return { world, cluster, store, client, run, log, write, offsetAt, configure, loseDisks, problems, metric }
}

export function leaderIn({ brokers }: SimulatedCluster, topic = 't') {
  for (const { id, broker } of brokers) {
    const partition = broker?.replicas.partition(topic, 0) ?? null
    if (partition?.isSureLeader) return { id, partition }
  }
  return null
}

async function send(client: Administrator, leader: number, records: Buffer): Promise<number | undefined> {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  const answer = await client.ask(leader, produce, 9, { acks: -1, timeoutMs: 2_000, topicData })
  return answer?.responses[0]?.partitionResponses[0]?.errorCode
}

/**
 * Reads committed records as a consumer does. Returns their offsets, without those of aborted transactions.
 */
export async function committedOffsets(
  client: Administrator,
  leader: number,
  end: number,
  topic = 't',
): Promise<number[]> {
  const offsets: number[] = []
  for (let position = 0; position < end; ) {
    const partition = {
      partition: 0,
      currentLeaderEpoch: -1,
      fetchOffset: position,
      partitionMaxBytes: 3_000,
    }
    const answer = await client.ask(leader, fetch, 11, {
      replicaId: -1,
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 100_000,
      isolationLevel: 1,
      topics: [{ topic, partitions: [partition] }],
    })
    const { records, abortedTransactions, errorCode: code } = answer!.responses[0]!.partitions[0]!
    assert.equal(code, errorCode.NONE)
    const isAborted = (value: string) => value.startsWith('lost') && (abortedTransactions ?? []).length > 0
    for (const { offset, value } of decodeRecords(records ?? Buffer.alloc(0))) {
      if (offset < position) continue
      if (!isAborted(String(value))) offsets.push(offset)
      position = offset + 1
    }
  }
  return offsets
}

export type Site = Awaited<ReturnType<typeof tieredTopic>>

export const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)

/** Reads `t` from its leader. */
export function readAll({ client, cluster, run, log }: Site): Promise<number[]> {
  return run(committedOffsets(client, leaderIn(cluster)!.id, log().logEndOffset))
}
