// On brokers that have opted out of syncing each record, no write may wait for a sync (KAFKA-9693, KAFKA-15046).
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecords, errorCode } from '@vivarium/kafka-protocol'
import { during, withoutSyncs } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { clusterWithOrders } from './orders.ts'

/**
 * A cluster in which the syncs of some brokers can be held back, while their other file operations continue.
 */
async function clusterWithSlowSyncs(slowIds: readonly number[], settings: Record<string, number> = {}) {
  let congestion: PromiseWithResolvers<void> | null = null
  const held =
    <A extends unknown[]>(sync: (...args: A) => Promise<void>) =>
    async (...args: A) => {
      await congestion?.promise
      await sync(...args)
    }
  const made = await clusterWithOrders(
    1,
    [[1, 2]],
    { ...withoutSyncs, ...settings },
    ({ world, brokers }) => {
      for (const { host } of brokers.filter(({ id }) => slowIds.includes(id))) {
        const { disk } = world.machine(host)
        const accessFor = disk.accessFor.bind(disk)
        disk.accessFor = life => {
          const access = accessFor(life)
          return {
            ...access,
            replaceFile: held(access.replaceFile),
            syncDirectory: held(access.syncDirectory),
            open: async (path, mode) => {
              const file = await access.open(path, mode)
              return { ...file, sync: held(file.sync) }
            },
          }
        }
      }
    },
  )
  const { world, cluster, client } = made
  const write = async () =>
    assert.equal(
      await during(world, 'it is written', client.write(1, 'orders', 0, 'x'.repeat(400))),
      errorCode.NONE,
    )
  await write()
  await world.pass(1_000)
  congestion = Promise.withResolvers()
  const longestWriteMs = async (count: number) => {
    let longestMs = 0
    for (let written = 0; written < count; written++) {
      const startMs = world.nowMs
      await write()
      longestMs = Math.max(longestMs, world.nowMs - startMs)
    }
    return longestMs
  }
  const leader = cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!
  return { ...made, leader, longestWriteMs, endCongestion: congestion.resolve }
}

test('writes do not wait for syncs while segments roll and expire', async () => {
  const { leader, longestWriteMs } = await clusterWithSlowSyncs([1, 2], {
    'log.segment.bytes': 1_024,
    'log.retention.bytes': 2_048,
    'log.retention.check.interval.ms': 20,
    'log.initial.task.delay.ms': 0,
  })
  const longestMs = await longestWriteMs(20)
  assert.ok(longestMs < 100, `a write took ${longestMs} ms`)
  assert.ok(leader.log.logStartOffset > 0)
})

test('while a follower persists a new log start offset, record deletion waits but writes do not', async () => {
  const { world, cluster, leader, longestWriteMs, endCongestion } = await clusterWithSlowSyncs([2])
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  const operator = new Administrator('10.0.4.2', cluster, new Set())
  const deleted = operator.ask(1, deleteRecords, 2, { topics, timeoutMs: 2_500 })
  await world.pass(600)
  const longestMs = await longestWriteMs(10)
  assert.ok(longestMs < 100, `a write took ${longestMs} ms`)
  assert.equal(leader.lowWatermark, 0)
  endCongestion()
  const [result] = (await during(world, 'it is deleted', deleted))!.topics[0]!.partitions
  assert.deepEqual([result!.errorCode, result!.lowWatermark], [errorCode.NONE, 1])
})
