import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode } from '@vivarium/kafka-protocol'
import type { PartitionLog } from '@vivarium/log-storage'
import { silentLog, sleep } from '@vivarium/platform'
import { DiskReserve } from '@vivarium/platform/internal'
import { World } from '@vivarium/simulator'
import { during } from '../../test-support/src/simulation/during.ts'
import { BlockedReplicas } from '../src/disk-space/blocked-replicas.ts'
import { mayAppendFetched, mayCopy, rejectsProducers } from '../src/disk-space/full-disks.ts'
import { markerBatch } from '../src/transactions/marker-batch.ts'

const reserveBytes = 10_000
const records = buildBatch({ records: [{ key: null, value: Buffer.from('x'), timestampMs: 1 }] })

async function diskWithReserve() {
  const world = new World(1)
  const machine = world.machine('10.0.0.1')
  const access = { ...machine.start(), log: silentLog }
  machine.disk.install('/kafka/other', Buffer.alloc(10 * reserveBytes))
  const reserve = new DiskReserve(access, { path: '/kafka', reserveBytes, whenExhausted: 'wait' })
  const leaveFree = (bytes: number) => {
    machine.disk.capacityBytes = machine.disk.usedBytes + bytes
    return during(world, reserve.check())
  }
  await leaveFree(5 * reserveBytes)
  return { world, access, reserve, leaveFree, logOf: (topic: string) => ({ reserve, topic }) as PartitionLog }
}

test('as a disk fills, new replicas stop first, then producers, and then followers', async () => {
  const { reserve, logOf } = await diskWithReserve()
  const log = logOf('orders')
  const stages = new Set<string>()
  while (reserve.freeBytes > 0) {
    const mayWrite = Object.entries({
      copies: mayCopy(log, 1),
      producers: !rejectsProducers(log),
      followers: mayAppendFetched(log, records),
    })
    stages.add(mayWrite.flatMap(([writer, isAllowed]) => (isAllowed ? writer : [])).join())
    reserve.consume(500)
  }
  assert.deepEqual([...stages], ['copies,producers,followers', 'producers,followers', 'followers', ''])
})

test('transaction markers and committed offsets may use the whole reserve', async () => {
  const { reserve, leaveFree, logOf } = await diskWithReserve()
  await leaveFree(reserveBytes - 1)
  reserve.consume(reserve.freeBytes)
  const marker = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0, transactionResult: true }
  assert.equal(mayAppendFetched(logOf('orders'), records), false)
  assert.equal(mayAppendFetched(logOf('orders'), markerBatch(marker, 1)), true)
  assert.equal(mayAppendFetched(logOf('__consumer_offsets'), records), true)
  assert.equal(rejectsProducers(logOf('__consumer_offsets')), false)
})

test('a full disk stays full until it has room for both the reserve and the ballast file', async () => {
  const { reserve, leaveFree } = await diskWithReserve()
  const states: boolean[] = []
  for (const share of [1.2, 0.9, 1.2, 1.6]) {
    await leaveFree(share * reserveBytes)
    states.push(reserve.isFull)
  }
  assert.deepEqual(states, [false, true, true, false])
})

test('an fsync that fails for lack of space is not retried', async t => {
  const { world, access, reserve } = await diskWithReserve()
  const file = await during(world, access.disk.open('/kafka/other', 'read-write'))
  const noSpace = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  t.mock.method(file, 'sync').mock.mockImplementationOnce(() => Promise.reject(noSpace))
  t.mock.method(access.disk, 'open', async () => file)
  const guarded = await reserve.disk.open('/kafka/other', 'read-write')
  await assert.rejects(during(world, guarded.sync()), noSpace)
})

test('a quick write that finds no space is left to the write that can wait, but another error is not', async t => {
  const { world, access, reserve } = await diskWithReserve()
  const file = await during(world, access.disk.open('/kafka/other', 'read-write'))
  const codes = ['ENOSPC', 'EIO']
  file.writeNow = () => {
    throw Object.assign(new Error('the write has failed'), { code: codes.shift() })
  }
  t.mock.method(access.disk, 'open', async () => file)
  const guarded = await reserve.disk.open('/kafka/other', 'read-write')
  assert.equal(guarded.writeNow!([Buffer.alloc(1)], 0), false)
  assert.throws(() => guarded.writeNow!([Buffer.alloc(1)], 0), { code: 'EIO' })
})

test('the changes of a blocked replica keep their order, and its role is requested until that succeeds', async () => {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const reserve = { hasWaitingWrites: true }
  let requests = 0
  const requestRoles = async () => {
    if (++requests === 1) throw new Error('ZooKeeper is down')
  }
  const blocked = new BlockedReplicas({ clock, log: silentLog, reserves: () => [reserve], requestRoles })
  const finished: string[] = []
  const change = (name: string, durationMs: number) => async () => {
    await sleep(clock, durationMs)
    finished.push(name)
    return errorCode.NONE
  }
  const codes = [
    await during(world, blocked.run('orders-0', change('truncate', 5_000))),
    await during(world, blocked.run('orders-0', change('close', 1))),
    await during(world, blocked.takeRole('orders-0', { hasLog: true }, change('lead', 1))),
  ]
  assert.deepEqual(codes, Array(3).fill(errorCode.KAFKA_STORAGE_ERROR))
  reserve.hasWaitingWrites = false
  await during(world, blocked.idle())
  assert.deepEqual(finished, ['truncate', 'close'])
  await assert.rejects(blocked.recover(), /ZooKeeper is down/)
  await blocked.recover()
  await blocked.recover()
  assert.equal(requests, 2)
})
