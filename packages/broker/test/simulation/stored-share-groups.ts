// `node stored-share-groups.ts NAME.json.gz` stores the disks of a cluster whose share
// group is running. Keep the file in ../fixtures/share-groups/, and later releases are tested with it.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import {
  errorCode,
  findCoordinator,
  incrementalAlterConfigs,
  shareAcknowledge,
  shareFetch,
  shareGroupHeartbeat,
} from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import {
  clusterOf,
  during,
  type SimulatedCluster,
  start,
} from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'

/** Files in base64, by host and path. */
export type StoredDisks = Record<string, Record<string, string>>

const member = { groupId: 'workers', memberId: 'worker' }
const [accept, release, reject] = [1, 2, 3]

export function loneBroker(): SimulatedCluster {
  const settings = {
    'default.replication.factor': 1,
    'min.insync.replicas': 1,
    'offsets.topic.replication.factor': 1,
    'share.coordinator.state.topic.min.isr': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.snapshot.update.records.per.snapshot': 3,
  }
  return clusterOf(1, new World(1), { settings })
}

/** The only member of the share group `workers`, which reads `jobs`. */
export class StoredWorker extends Administrator {
  epoch = 0
  #sessionEpoch = 0
  #topicId = ''

  constructor(cluster: SimulatedCluster, host = '10.0.4.1') {
    super(host, cluster, new Set())
  }

  /** Sends heartbeats until it has partitions. Fails if the group does not know it by its epoch. */
  async beat(): Promise<number[]> {
    for (; ; await this.pause(100)) {
      const answer = await this.ask(1, shareGroupHeartbeat, 1, {
        ...member,
        memberEpoch: this.epoch,
        subscribedTopicNames: ['jobs'],
      })
      const isOut: number[] = [
        errorCode.UNKNOWN_MEMBER_ID,
        errorCode.FENCED_MEMBER_EPOCH,
        errorCode.GROUP_ID_NOT_FOUND,
      ]
      assert.ok(!isOut.includes(answer!.errorCode), `error ${answer!.errorCode}`)
      if (answer!.errorCode === errorCode.NONE) this.epoch = answer!.memberEpoch
      const [assigned] = answer!.assignment?.topicPartitions ?? []
      if (assigned === undefined) continue
      this.#topicId = assigned.topicId
      return assigned.partitions
    }
  }

  /** Takes all available records of both partitions. Returns them as `partition:offset×deliveries`. */
  async take(): Promise<string[]> {
    const partitions = [0, 1].map(partitionIndex => ({ partitionIndex, acknowledgementBatches: [] }))
    const answer = await this.ask(1, shareFetch, 2, {
      ...member,
      shareSessionEpoch: this.#sessionEpoch++,
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 100_000,
      maxRecords: 100,
      batchSize: 100,
      topics: [{ topicId: this.#topicId, partitions }],
    })
    return answer!.responses
      .flatMap(({ partitions }) => partitions)
      .flatMap(({ partitionIndex, acquiredRecords }) =>
        acquiredRecords.flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
          Array.from(
            { length: lastOffset - firstOffset + 1 },
            (_, i) => `${partitionIndex}:${firstOffset + i}×${deliveryCount}`,
          ),
        ),
      )
  }

  async acknowledge(partitionIndex: number, offset: number, type: number): Promise<void> {
    const acknowledgementBatches = [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }]
    const answer = await this.ask(1, shareAcknowledge, 2, {
      ...member,
      shareSessionEpoch: this.#sessionEpoch++,
      topics: [{ topicId: this.#topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }],
    })
    assert.equal(answer!.responses[0]!.partitions[0]!.errorCode, errorCode.NONE)
  }
}

/**
 * Leaves offsets 3 (released), 5 (held) and 6 (not delivered) of partition 0, and offset 1 (held) of
 * partition 1.
 */
async function work(worker: StoredWorker): Promise<void> {
  await worker.create('jobs', 2, 1, { 'retention.ms': '-1' })
  await worker.ask(1, findCoordinator, 1, { key: member.groupId, keyType: 0 })
  const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
  await worker.ask(1, incrementalAlterConfigs, 1, {
    resources: [{ resourceType: 32, resourceName: member.groupId, configs }],
  })
  for (const partition of [0, 0, 0, 0, 0, 0, 1, 1]) await worker.write(1, 'jobs', partition, 'job')
  await worker.beat()
  assert.equal((await worker.take()).length, 8)
  for (const [offset, type] of [accept, accept, reject, release, accept].entries())
    await worker.acknowledge(0, offset, type)
  await worker.acknowledge(1, 0, accept)
  await worker.write(1, 'jobs', 0, 'job')
}

if (import.meta.main) {
  const cluster = loneBroker()
  const { world, brokers, ensemble } = cluster
  await start(cluster)
  const worker = new StoredWorker(cluster)
  await during(world, 'the work is done', work(worker))
  const disks: StoredDisks = {}
  for (const { host } of [...brokers, ...ensemble.members]) {
    const files = [...world.machine(host).disk.image()].filter(([path]) => /^\/(kafka|data)\//.test(path))
    disks[host] = Object.fromEntries(files.map(([path, content]) => [path, content.toString('base64')]))
  }
  writeFileSync(process.argv[2]!, gzipSync(JSON.stringify({ epoch: worker.epoch, disks }), { level: 9 }))
}
