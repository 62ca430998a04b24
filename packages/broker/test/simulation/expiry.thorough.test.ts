// Retentions and expiries after a quiet week or a long stop.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { consumerGroupHeartbeat, initProducerId } from '@vivarium/kafka-protocol'
import type { ChargingClock } from '@vivarium/platform/internal/base'
import type { Group } from '../../src/groups/group.ts'
import { firstPartition, type Scene, scene } from './deletion/scene.ts'

const dayMs = 24 * 3_600_000
const count = 600
const range = Array.from({ length: count }, (_, at) => at)

function quickToExpire() {
  return scene(1, {
    'default.replication.factor': 1,
    'offsets.topic.replication.factor': 1,
    'transaction.state.log.replication.factor': 1,
    'offsets.retention.minutes': 7 * 24 * 60,
    'offsets.retention.check.interval.ms': 1_000,
    'transaction.remove.expired.transaction.cleanup.interval.ms': 1_000,
    'zookeeper.session.timeout.ms': 6_000,
    'log.segment.bytes': 1_000_000,
  })
}

/** Makes each call of a method cost a virtual millisecond, as if there were a hundred times as many calls. */
function slowDown<K extends string>(
  site: Scene,
  owner: Record<K, (...args: never[]) => unknown>,
  name: K,
): void {
  const clock: ChargingClock = site.server(1).broker!.clock
  const original = owner[name].bind(owner)
  owner[name] = (...args) => {
    clock.charge!(1)
    return original(...args)
  }
}

async function assertShortTurnsUntil(site: Scene, hasExpired: () => boolean): Promise<void> {
  const machine = site.world.machine(site.server(1).host)
  machine.shiftClock(8 * dayMs)
  await site.world.until('everything has expired', 60_000, hasExpired)
  assert.ok(machine.longestTurnMs < 200, `a turn of ${machine.longestTurnMs} ms`)
}

test('many transactional ids that expire together do not stall the broker', async () => {
  const site = await quickToExpire()
  for (const at of range) {
    const request = { transactionalId: `id-${at}`, transactionTimeoutMs: 60_000 }
    await site.run(
      site.cluster.coordinator(
        'transaction',
        request.transactionalId,
        initProducerId,
        request,
        answer => answer.errorCode,
      ),
    )
  }
  const { transactions, replicas } = site.server(1).broker!
  const left = () => (transactions.all() as unknown[]).length
  assert.equal(left(), count)
  slowDown(site, replicas.appends, 'begin')
  await assertShortTurnsUntil(site, () => left() === 0)
})

test('the search for expired offsets does not stall the broker', async () => {
  const site = await quickToExpire()
  await site.create([1])
  for (const at of range)
    await site.run(site.admin.alterConsumerGroupOffsets(`group-${at}`, [{ ...firstPartition, offset: 0 }]))
  const { groups } = site.server(1).broker!
  for (const group of groups.groups() as Group[]) slowDown(site, group, 'unusedSinceMs')
  await site.world.pass(2_000)
  await assertShortTurnsUntil(site, () => groups.offsetCount === 0)
})

test('the retention of many logs does not stall the broker', async () => {
  const site = await quickToExpire()
  await site.run(site.admin.createTopics([{ name: 't', partitions: count }]))
  await site.write({ a: '1' })
  for (const { log } of site.server(1).broker!.replicas.partitions()) slowDown(site, log, 'retain')
  await assertShortTurnsUntil(site, () => site.logOn(1).logStartOffset === 1)
})

test('a group of the consumer protocol keeps old offsets until it has been empty for the whole retention', async () => {
  const site = await quickToExpire()
  await site.create([1])
  await site.run(site.admin.alterConsumerGroupOffsets('g', [{ ...firstPartition, offset: 0 }]))
  const beat = (memberEpoch: number) => {
    const subscription = { subscribedTopicNames: ['t'], topicPartitions: [], rebalanceTimeoutMs: 60_000 }
    const request = { groupId: 'g', memberId: 'a', memberEpoch, ...(memberEpoch === 0 && subscription) }
    return site.run(
      site.cluster.coordinator('group', 'g', consumerGroupHeartbeat, request, answer => answer.errorCode),
    )
  }
  const offsetsAfter = async (days: number) => {
    site.world.machine(site.server(1).host).shiftClock(days * dayMs)
    await site.world.pass(3_000)
    return site.server(1).broker!.groups.offsetCount
  }
  assert.equal((await beat(0)).errorCode, 0)
  assert.equal(await offsetsAfter(8), 1)
  assert.equal((await beat(-1)).errorCode, 0)
  assert.equal(await offsetsAfter(3), 1)
  // The next coordinator knows when the group became empty, too.
  await site.kill(1)
  await site.boot(1)
  assert.equal(await offsetsAfter(3), 1)
  assert.equal(await offsetsAfter(2), 0)
})
