import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ConsumerProtocolAssignment,
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  decodeStored,
  encodeStored,
  errorCode,
  heartbeat,
  joinGroup,
  leaveGroup,
  listGroups,
  syncGroup,
} from '@vivarium/kafka-protocol'
import type { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { all, Member, start, timeoutMs } from './group-members.ts'

/** A consumer with the classic protocol. It revokes its partitions before it rejoins. */
class ClassicMember {
  readonly #cluster: InspectableCluster
  readonly #sessionTimeoutMs: number
  id = ''
  generation = -1
  partitions: number[] = []

  constructor(cluster: InspectableCluster, sessionTimeoutMs = 10_000) {
    this.#cluster = cluster
    this.#sessionTimeoutMs = sessionTimeoutMs
  }

  /** Joins, and assigns all partitions to itself if it leads the group. */
  async join(): Promise<void> {
    const cluster = this.#cluster
    const address = cluster.address(0)
    const metadata = encodeStored(consumerProtocolSubscription, 1, { topics: ['orders'] })
    const join = () =>
      cluster.client.requestTo(
        address,
        joinGroup,
        7,
        {
          groupId: 'readers',
          memberId: this.id,
          protocolType: 'consumer',
          sessionTimeoutMs: this.#sessionTimeoutMs,
          rebalanceTimeoutMs: 10_000,
          protocols: [{ name: 'range', metadata }],
        },
        { timeoutMs },
      )
    let joined = await join()
    for (; joined.errorCode !== errorCode.NONE; joined = await join()) {
      assert.ok(
        [errorCode.MEMBER_ID_REQUIRED, errorCode.REBALANCE_IN_PROGRESS].includes(joined.errorCode as 79),
      )
      this.id = joined.memberId
    }
    this.generation = joined.generationId
    const own = encodeStored(consumerProtocolAssignment, 0, {
      assignedPartitions: [{ topic: 'orders', partitions: all }],
    })
    const synced = await cluster.client.requestTo(
      address,
      syncGroup,
      5,
      {
        groupId: 'readers',
        memberId: this.id,
        generationId: this.generation,
        protocolType: 'consumer',
        protocolName: 'range',
        assignments: joined.leader === this.id ? [{ memberId: this.id, assignment: own }] : [],
      },
      { timeoutMs },
    )
    if (synced.errorCode === errorCode.REBALANCE_IN_PROGRESS) return this.join()
    assert.equal(synced.errorCode, errorCode.NONE)
    const given: ConsumerProtocolAssignment = decodeStored(
      consumerProtocolAssignment,
      synced.assignment,
    ).value
    this.partitions = given.assignedPartitions.flatMap(({ partitions }) => partitions)
  }

  /** Sends a heartbeat, and joins again if it is told to. */
  async beat(): Promise<void> {
    const request = { groupId: 'readers', memberId: this.id, generationId: this.generation }
    const answer = await this.#cluster.client.requestTo(this.#cluster.address(0), heartbeat, 4, request, {
      timeoutMs,
    })
    if (answer.errorCode === errorCode.NONE) return
    assert.equal(answer.errorCode, errorCode.REBALANCE_IN_PROGRESS)
    this.partitions = []
    await this.join()
  }

  async leave(): Promise<void> {
    const request = { groupId: 'readers', members: [{ memberId: this.id }] }
    const { members } = await this.#cluster.client.requestTo(
      this.#cluster.address(0),
      leaveGroup,
      4,
      request,
      { timeoutMs },
    )
    assert.equal(members[0]!.errorCode, errorCode.NONE)
  }
}

async function typeOf(cluster: InspectableCluster): Promise<string> {
  const { groups } = await cluster.client.requestTo(cluster.address(0), listGroups, 5, {}, { timeoutMs })
  return groups[0]!.groupType
}

/** Lets the members send heartbeats in turn until each partition has one owner, and each member has some. */
async function share(cluster: InspectableCluster, ...members: (Member | ClassicMember)[]): Promise<void> {
  await until(
    async () => {
      for (const member of members) await member.beat()
      const owned = members.map(({ partitions }) => partitions)
      assert.equal(new Set(owned.flat()).size, owned.flat().length, 'a partition has two owners')
      return owned.every(({ length }) => length > 0) && owned.flat().length === all.length
    },
    () => `the partitions are not shared:\n${cluster.log()}`,
  )
}

test('consumers migrate to the consumer protocol one by one, and back, while the group works', async () => {
  await using cluster = await start()
  const [old, other] = [new ClassicMember(cluster), new ClassicMember(cluster)]
  await old.join()
  assert.deepEqual([await typeOf(cluster), old.partitions], ['classic', all])

  const updated = new Member(cluster, 'updated')
  await share(cluster, old, updated)
  assert.equal(await typeOf(cluster), 'consumer')
  await other.join()
  await share(cluster, old, updated, other)
  await other.leave()
  await share(cluster, old, updated)

  assert.equal(await updated.beat({}, -1), errorCode.NONE)
  await until(
    async () => (await typeOf(cluster)) === 'classic',
    () => `the group stays new:\n${cluster.log()}`,
  )
  await share(cluster, old)
  assert.deepEqual(old.partitions, all)
})

test('with group.consumer.migration.policy=disabled, a group with members keeps its protocol', async () => {
  await using cluster = await start(['group.consumer.migration.policy=disabled'])
  await new ClassicMember(cluster).join()
  assert.equal(await new Member(cluster, 'updated').beat(), errorCode.GROUP_ID_NOT_FOUND)
})

test('a classic member that died before the group changed its protocol loses its partitions', async () => {
  await using cluster = await start([], { hasMovableClock: true })
  // Shorter than the member's rebalance timeout, which would remove it, too.
  const sessionTimeoutMs = 8_000
  await new ClassicMember(cluster, sessionTimeoutMs).join()
  const updated = new Member(cluster, 'updated')
  assert.equal(await updated.beat(), errorCode.NONE)
  assert.deepEqual([await typeOf(cluster), updated.partitions], ['consumer', []])
  cluster.advanceClock(sessionTimeoutMs)
  await share(cluster, updated)
})
