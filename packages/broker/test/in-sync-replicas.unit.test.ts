import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import type { IsrChanges } from '../src/replication/isr-changes.ts'
import { LedPartitions, type LedPartitionsOptions } from '../src/replication/led-partitions.ts'
import { Partition, type PartitionOptions } from '../src/replication/partition.ts'

const lagLimitMs = 1_000

/**
 * Broker 1 leads an idle partition that has ten records; broker 2 is in sync. `proposals` are the in-sync
 * replicas that the leader asks the controller for.
 */
function leader(replicas = [1, 2]) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const log = {
    name: 'orders-0',
    highWatermark: 10,
    logEndOffset: 10,
    writtenOffset: 10,
    readableOffset: 10,
    noteEpoch: () => {},
  }
  const options = {
    brokerId: 1,
    topic: 'orders',
    partition: 0,
    lagLimitMs,
    minIsr: () => 1,
    isAlive: () => true,
  }
  const partition = new Partition(log as unknown as Partition['log'], options as unknown as PartitionOptions)
  const proposals: string[] = []
  const isrChanges: Pick<IsrChanges, 'propose' | 'stop'> = {
    propose: (of, isr) => {
      of.propose(isr)
      proposals.push(isr.join())
    },
    stop: () => {},
  }
  const metadata = { isAlive: () => true, onUpdate: () => {} }
  const host = { broker: { id: 1 }, clock, log: { info: () => {} }, metadata, isrChanges, lagLimitMs }
  const led = new LedPartitions(host as unknown as LedPartitionsOptions)
  led.start()
  const lists = { isr: [1, 2], replicas, adding: [], removing: [] }
  partition.become({ leader: 1, leaderEpoch: 1, partitionEpoch: 1, ...lists }, 0)
  led.add(partition)
  const fetch = (fetchOffset: number) =>
    led.followerFetched(partition, 2, { fetchOffset, logStartOffset: 0, brokerEpoch: -1 })
  const append = () => {
    led.beforeAppend(partition)
    Object.assign(log, { logEndOffset: 11, writtenOffset: 11, readableOffset: 11 })
  }
  return { world, partition, led, proposals, fetch, append }
}

test('a replica that had lost records rejoins the ISR, even if it catches up before the controller has answered', async () => {
  const { world, partition, proposals, fetch } = leader()
  fetch(10)
  await world.pass(lagLimitMs)
  fetch(5)
  assert.deepEqual(proposals, ['1'])
  fetch(10)
  await world.pass(lagLimitMs)
  partition.settle({ isr: [1], partitionEpoch: 2, leaderEpoch: 1 }, world.nowMs)
  await world.pass(lagLimitMs)
  assert.deepEqual(proposals, ['1', '1,2'])
})

test('a caught-up replica stays in sync when a record comes after a long time, even while another replica is down', async () => {
  const { world, proposals, fetch, append } = leader([1, 2, 3])
  fetch(10)
  await world.pass(10.25 * lagLimitMs)
  append()
  await world.pass(lagLimitMs / 2)
  assert.deepEqual(proposals, [])
})

test('a delayed fetch from before a follower’s restart does not count as replicating records', () => {
  const { partition, led, append } = leader()
  append()
  led.followerFetched(partition, 2, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 8 })
  led.followerFetched(partition, 2, { fetchOffset: 11, logStartOffset: 0, brokerEpoch: 7 })
  assert.equal(partition.highWatermark, 10)
})

test('a follower that returns without its records does not hold back the high watermark', () => {
  const { partition, led, fetch, append } = leader([1, 2, 3])
  led.followerFetched(partition, 3, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 7 })
  partition.settle(null, 0)
  led.followerFetched(partition, 3, { fetchOffset: 0, logStartOffset: 0, brokerEpoch: 8 })
  append()
  fetch(11)
  assert.equal(partition.highWatermark, 11)
})
