import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type PartitionLog, Throttle } from '@vivarium/log-storage'
import { scene } from './deletion/scene.ts'

type Sources = Parameters<PartitionLog['repair']>[0]

const firstRecord = { offset: 0, nextOffset: 1 }

test('a repair learns which copies are committed, and whether every replica has responded', async t => {
  const site = await scene(2, { 'vivarium.scrub.bytes.per.second': 0 })
  await site.create([1, 2])
  await site.write({ a: '1' })
  await site.world.pass(1_000)
  const { repairs, replicas, metadata } = site.server(1).broker!
  let offer = {}
  t.mock.method(site.logOn(1), 'repair', async (sources: Sources) => {
    const committed = []
    for await (const copy of sources.copiesOf(firstRecord)) committed.push(copy.isCommitted)
    offer = { committed, haveAllResponded: sources.haveAllResponded }
    return 0
  })
  const nextOffer = async () => {
    await site.run(repairs.skip(replicas.partition('t', 0)!, firstRecord))
    return offer
  }
  assert.deepEqual(await nextOffer(), { committed: [true], haveAllResponded: true })

  const lowWatermark = t.mock.getter(site.logOn(2), 'highWatermark', () => 0)
  assert.deepEqual(await nextOffer(), { committed: [false], haveAllResponded: true })
  lowWatermark.mock.restore()

  const state = metadata.partition('t', 0)!
  const smallIsr = t.mock.method(metadata, 'partition', () => ({ ...state, isr: [1] }))
  assert.deepEqual(await nextOffer(), { committed: [false], haveAllResponded: true })
  smallIsr.mock.restore()

  await site.kill(2)
  assert.deepEqual(await nextOffer(), { committed: [], haveAllResponded: false })
})

test('a broker runs one repair at a time', async t => {
  const site = await scene(1)
  await site.create([1])
  const { repairs, replicas } = site.server(1).broker!
  const repair = t.mock.method(site.logOn(1), 'repair', () => new Promise(() => {}))
  for (let count = 0; count < 2; count++) void repairs.skip(replicas.partition('t', 0)!, firstRecord)
  await site.world.pass(100)
  assert.equal(repair.mock.callCount(), 1)
})

test('a scrub continues after a segment that cannot be read', async t => {
  const site = await scene(1, { 'log.segment.bytes': 1_000, 'log.initial.task.delay.ms': 5_000 })
  await site.create([1])
  await site.write({ a: 'x'.repeat(600), b: 'x'.repeat(600) })
  const verified = new Set<number>()
  t.mock.method(site.logOn(1), 'verify', async ({ baseOffset }: { baseOffset: number }) => {
    verified.add(baseOffset)
    throw new Error('EIO: i/o error, read')
  })
  await site.world.until('both segments are scrubbed', 10_000, () => verified.size === 2)
})

test('scrubs and spot checks are charged to the same throttle', async t => {
  const site = await scene(1, { 'log.initial.task.delay.ms': 2_000 })
  await site.create([1])
  await site.write({ a: '1' })
  const log = site.logOn(1)
  const [scrubbedBytes, checkedBytes] = [log.segments[0]!.sizeBytes, 12_345]
  const take = t.mock.method(Throttle.prototype, 'take')
  const throttleOf = (bytes: number) => take.mock.calls.find(call => call.arguments[0] === bytes)?.this
  t.mock.method(log, 'spotCheck', async () => checkedBytes)
  site.server(1).broker!.replicas.disks.reads.set(log, 0)
  await site.world.until('both reads are charged', 10_000, () =>
    [scrubbedBytes, checkedBytes].every(throttleOf),
  )
  assert.equal(throttleOf(scrubbedBytes), throttleOf(checkedBytes))
})
