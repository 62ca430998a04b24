import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { create, write } from '../../test-support/src/simulation/stage-topic.ts'
import { audit, createBank, startBookkeeper, teller } from './bank.ts'
import { beforeRequests, restored } from './support.ts'

/** `SCALE=full` runs 1,000 active partitions and 720 hourly backups. */
const isFull = process.env.SCALE === 'full'
const hourMs = 3_600_000

const recordsFor = (partitions: number) =>
  Array.from({ length: partitions }, (_, partition) => ({ topic: 't', partition, value: 'x' }))

/** Adds a round-trip time to every request that the operator sends to a broker. */
function moveAway(site: Stage, roundTripMs: number): void {
  beforeRequests(site, () => site.cluster.pause(roundTripMs))
}

test('active partitions and a stream application are backed up over slow links at the first attempt', async t => {
  const partitions = isFull ? 1_000 : 50
  const source = await stage({
    brokers: 1,
    settings: { 'log.cleaner.backoff.ms': 15_000, 'log.segment.bytes': 1_000_000 },
  })
  const { world, options, run, store } = source
  await create(source, {}, partitions)
  await run(createBank(source.cluster))
  let isOpen = true
  const producer = new Producer(new Cluster(options))
  const produce = async () => {
    for (; isOpen; await source.cluster.pause(5_000)) await producer.send(recordsFor(partitions))
  }
  const clients = Promise.all([produce(), teller(options, 'teller-0', () => isOpen, 1_000)])
  await run(startBookkeeper(options))
  await world.pass(isFull ? 25_000 : 2_000)
  store.faults.latencyMs = [80, 80]
  moveAway(source, 400)
  const startMs = world.nowMs
  await source.backUp()
  t.diagnostic(
    `${((world.nowMs - startMs) / 1000).toFixed()} s of simulated time, ${store.objects.size} objects`,
  )
  assert.ok(world.nowMs - startMs < 300_000)
  assert.ok(store.objects.size < (isFull ? 10 : 2.5) * partitions)
  isOpen = false
  await run(clients)
  const target = await restored(source, { brokers: 1 })
  assert.ok((await target.run(audit(target.options))) > 0)
})

test('after many hourly backups, a backup makes no more object store requests than the tenth backup did', async t => {
  const partitions = 25
  const total = isFull ? 720 : 40
  const source = await stage({ brokers: 1, settings: { 'log.segment.bytes': 1_000_000 } })
  const { store, cluster, run } = source
  await create(source, {}, partitions)
  const producer = new Producer(cluster)
  let hour = 0
  // Only the operator's clock jumps, because simulating idle hours would take too long.
  const { wallMs } = cluster.clock
  Object.assign(cluster.clock, { wallMs: () => wallMs() + hour * hourMs })
  let requests = 0
  store.faultOf = () => {
    requests++
    return null
  }
  const costs: { requests: number; cpuMs: number }[] = []
  for (hour = 1; hour <= total; hour++) {
    await run(
      producer.send(recordsFor(partitions).map(record => ({ ...record, timestampMs: Math.floor(wallMs()) }))),
    )
    requests = 0
    const before = process.threadCpuUsage()
    await source.backUp({ isExpired: ({ timeMs }) => timeMs < cluster.clock.wallMs() - 720 * hourMs })
    const { user, system } = process.threadCpuUsage(before)
    costs.push({ requests, cpuMs: (user + system) / 1000 })
  }
  const meanMs = (some: typeof costs) =>
    (some.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / some.length).toFixed(1)
  t.diagnostic(
    `CPU time of the tenth backup: ${meanMs([costs[9]!])} ms, of the last: ${meanMs(costs.slice(-1))} ms`,
  )
  t.diagnostic(
    `mean of the second day: ${meanMs(costs.slice(24, 48))} ms, of the last day: ${meanMs(costs.slice(-24))} ms`,
  )
  assert.equal(costs.at(-1)!.requests, costs[9]!.requests)

  // The daily check of all objects notices a missing segment.
  store.objects.delete(store.objects.keys().find(name => name.endsWith('.log'))!)
  hour += 24
  await source.backUp()
  assert.match(source.warnings.join(), /copied in full again, because the last backup lacks a part of it/)
  assert.deepEqual(await (await restored(source, { brokers: 1 })).read('t'), await source.read('t'))
})

test('a topic without a leader fails the backup with advice, and can be left out', async () => {
  const source = await stage({ brokers: 2, settings: { 'min.insync.replicas': 1 } })
  await create(source)
  await write(source, 3)
  await source.run(source.admin.createTopics([{ name: 'scratch', replicas: [[2]] }]))
  source.brokers[1]!.kill()
  await source.world.pass(3_000)
  await assert.rejects(source.backUp(), /scratch-0 has no leader.*--exclude-topic scratch/)
  await source.backUp({ excludedTopics: ['scratch'] })
  const target = await restored(source, { brokers: 1 })
  assert.match(target.warnings.join(), /leaves out topic scratch/)
  assert.deepEqual(await target.read('t'), await source.read('t'))
})
