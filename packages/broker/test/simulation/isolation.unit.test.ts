import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  buildBatch,
  errorCode,
  fetch,
  findCoordinator,
  heartbeat,
  listOffsets,
  metadata,
  produce,
} from '@vivarium/kafka-protocol'
import {
  during,
  type SimulatedBroker,
  type SimulatedCluster,
} from '../../../test-support/src/simulation/cluster.ts'
import type { ClusterClient } from './client.ts'
import { type ClusterWithTopic, clusterWithOrders, createTopic } from './orders.ts'

/** Broker 1 leads both topics. Other brokers have the first one, too. */
const replicated = 'orders'
const alone = 'notes'

/**
 * Sessions expire, and slow followers leave the ISR, after 1.5 s here. A broker needs a while longer to
 * notice a lost connection.
 */
const noticedMs = 5_000

async function clusterWithBoth(seed: number): Promise<ClusterWithTopic> {
  const made = await clusterWithOrders(seed, [[1, 2, 3]])
  await createTopic(made, alone, [[1]])
  return made
}

/** Separates a broker from all other brokers and the ensemble. Clients still reach it. */
function cutOff({ world, brokers, ensemble }: SimulatedCluster, victim: SimulatedBroker): void {
  const others = [...brokers.filter(broker => broker !== victim), ...ensemble.members]
  const hosts = others.map(({ host }) => host)
  world.partition([victim.host], hosts, false)
}

/** Writes a record to broker 1 with acks=1, and returns the error code. */
async function write(client: ClusterClient, name: string): Promise<number | null> {
  const records = buildBatch({ records: [{ key: null, value: Buffer.from('x'), timestampMs: 1 }] })
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const answer = await client.ask(1, produce, 9, { acks: 1, timeoutMs: 1_000, topicData })
  return answer?.responses[0]?.partitionResponses[0]?.errorCode ?? null
}

test('a leader that is isolated from all others refuses clients, unless no other replica could lead', async () => {
  const { world, cluster, client } = await clusterWithBoth(1)
  const run = async () => {
    assert.equal(await write(client, replicated), errorCode.NONE)
    cutOff(cluster, cluster.brokers[0]!)
    await client.pause(noticedMs)
    for (let i = 0; i < 20; i++) {
      assert.equal(await write(client, replicated), errorCode.NOT_LEADER_OR_FOLLOWER)
      assert.equal(await write(client, alone), errorCode.NONE)
      await client.pause(500)
    }

    const end = await client.ask(1, listOffsets, 7, {
      topics: [{ name: replicated, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    })
    assert.equal(end!.topics[0]!.partitions[0]!.errorCode, errorCode.NOT_LEADER_OR_FOLLOWER)
    const read = await client.ask(1, fetch, 12, {
      topics: [
        { topic: replicated, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }] },
      ],
    })
    assert.equal(read!.responses[0]!.partitions[0]!.errorCode, errorCode.NOT_LEADER_OR_FOLLOWER)
    const known = await client.ask(1, metadata, 12, { topics: [{ name: replicated }, { name: alone }] })
    const leaders = known!.topics.map(({ partitions: [one] }) => [one!.leaderId, one!.errorCode])
    assert.deepEqual(leaders, [
      [-1, errorCode.LEADER_NOT_AVAILABLE],
      [1, errorCode.NONE],
    ])

    world.network.heal()
    while ((await write(client, alone)) !== errorCode.NONE) await client.pause(100)
  }
  await during(world, 'clients are sent away', run())
  await world.until('it follows the next leader', 20_000, () => {
    const { leader, isr } = cluster.brokers[0]!.broker!.metadata.partition(replicated, 0)!
    return leader !== -1 && isr.length === 3
  })
})

test('a leader whose followers still fetch continues while ZooKeeper is unreachable', async () => {
  const { world, cluster, client } = await clusterWithBoth(2)
  const { brokers, ensemble } = cluster
  const run = async () => {
    world.partition(
      brokers.map(({ host }) => host),
      ensemble.members.map(({ host }) => host),
      false,
    )
    for (let i = 0; i < 40; i++) {
      for (const topic of [replicated, alone]) assert.equal(await write(client, topic), errorCode.NONE)
      await client.pause(500)
    }
  }
  await during(world, 'all is written', run())
})

test('a leader that is cut off only from ZooKeeper notices that the others have elected another', async () => {
  const { world, cluster, client } = await clusterWithBoth(3)
  const { brokers, ensemble } = cluster
  const run = async () => {
    const servers = ensemble.members.map(({ host }) => host)
    world.partition([brokers[0]!.host], servers, false)
    await client.pause(noticedMs)
    assert.equal(await write(client, replicated), errorCode.NOT_LEADER_OR_FOLLOWER)
    assert.equal(await write(client, alone), errorCode.NONE)
  }
  await during(world, 'it notices', run())
})

test('a group coordinator that is isolated from all others refuses members', async () => {
  const { world, cluster, client } = await clusterWithBoth(4)
  const key = 'readers'
  const find = async () => {
    const answer = await client.ask(1, findCoordinator, 4, { keyType: 0, coordinatorKeys: [key] })
    return answer!.coordinators[0]!
  }
  const run = async () => {
    while ((await find()).errorCode !== errorCode.NONE) await client.pause(100)
    const { nodeId } = await find()
    const beat = async () => {
      const member = { groupId: key, generationId: 1, memberId: 'somebody' }
      return (await client.ask(nodeId, heartbeat, 4, member))!.errorCode
    }
    while ((await beat()) !== errorCode.UNKNOWN_MEMBER_ID) await client.pause(100)
    cutOff(cluster, cluster.brokers[nodeId - 1]!)
    await client.pause(noticedMs)
    assert.equal(await beat(), errorCode.NOT_COORDINATOR)
  }
  await during(world, 'members are sent away', run())
})

test('a consumer with an idle fetch session learns that its leader is isolated, even without fast failover', async () => {
  const settings = { 'vivarium.fast.failover.enable': 'false' }
  const { world, cluster, client } = await clusterWithOrders(5, [[1, 2, 3]], settings)
  const run = async () => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
    const opening = { sessionEpoch: 0, topics: [{ topic: replicated, partitions }] }
    const { sessionId } = (await client.ask(1, fetch, 12, opening))!
    cutOff(cluster, cluster.brokers[0]!)
    const endMs = world.nowMs + noticedMs
    for (let sessionEpoch = 1; world.nowMs < endMs; sessionEpoch++) {
      const answer = await client.ask(1, fetch, 12, { sessionId, sessionEpoch, maxWaitMs: 100, minBytes: 1 })
      const [topic] = answer!.responses
      if (topic !== undefined) return topic.partitions[0]!.errorCode
    }
    return null
  }
  assert.equal(await during(world, 'it has fetched', run()), errorCode.NOT_LEADER_OR_FOLLOWER)
})
