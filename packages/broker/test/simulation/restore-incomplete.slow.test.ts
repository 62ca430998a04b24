import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '@vivarium/kafka-protocol'
import { assertReads, create, lineagesOf, restore } from './restoring.ts'
import { leaderIn, range, type Site, tieredTopic } from './tiered-topic.ts'

/** Leaves a transaction open across a segment's end. Returns the offset of its record. */
async function beginTransaction({
  cluster,
  log,
  write,
}: Site): Promise<{ offset: number; commit: () => void }> {
  const producer = { producerId: 9, producerEpoch: 0, isTransactional: true }
  const { leaderEpoch } = leaderIn(cluster)!.partition
  log().producers.admitTransaction(9, 0)
  const record = { key: null, value: Buffer.from('lost'.padEnd(300)), timestampMs: 1 }
  const { baseOffset } = log().appendAsLeader(
    buildBatch({ records: [record], ...producer, baseSequence: 0 }),
    leaderEpoch,
    'client',
  )
  await write(12)
  const marker = { key: Buffer.from([0, 0, 0, 1]), value: Buffer.alloc(6), timestampMs: 1 }
  const commit = () =>
    void log().appendAsLeader(
      buildBatch({ records: [marker], ...producer, isControl: true }),
      leaderEpoch,
      'coordinator',
    )
  return { offset: baseOffset, commit }
}

for (const target of ['t', 'copy']) {
  test(`a transaction whose marker is lost is aborted (into ${target})`, async () => {
    const site = await tieredTopic()
    const { world, cluster, log } = site
    const { offset, commit } = await beginTransaction(site)
    commit()
    await world.until('its record is copied', 20_000, () => log().remoteEndOffset > offset)
    const end = log().remoteEndOffset
    await site.loseDisks()
    assert.deepEqual((await lineagesOf(site)).lineages[0]!.openTransactions, [
      { producerId: 9, firstOffset: offset },
    ])
    await create(site, target)
    assert.deepEqual(await restore(site, target), ['NONE', end + 1])
    for (const { broker } of cluster.brokers) {
      const replica = broker!.replicas.partition(target, 0)!.log
      assert.deepEqual([replica.lastStableOffset, replica.producers.size], [end + 1, 0])
    }
    await assertReads(
      site,
      target,
      range(0, end + 1).filter(one => one !== offset),
    )
  })

  test(`missing and damaged segments are gaps that consumers skip (into ${target})`, async () => {
    const site = await tieredTopic()
    const { world, store, log, write } = site
    const { offset, commit } = await beginTransaction(site)
    commit()
    await write(30)
    await world.pass(3_000)
    const end = log().remoteEndOffset
    const nameAt = (start: number, ending: string) =>
      [...store.objects.keys()].find(
        name => name.includes(`/${String(start).padStart(20, '0')}-`) && name.endsWith(ending),
      )!
    store.objects.delete(nameAt(20, '.log'))
    // This one has the marker.
    const manifest = nameAt(70, '.rsm-manifest')
    store.objects.set(
      manifest,
      Buffer.from(String(store.objects.get(manifest)).replace('"brokerId":', '"brokerId":1')),
    )
    await site.loseDisks()
    const { lineages, unreadable } = await lineagesOf(site)
    const [first, second] = lineages[0]!.gaps
    assert.deepEqual([first, second!.startOffset], [{ startOffset: 20, endOffset: 30 }, 70])
    assert.match(unreadable.join(), /rsm-manifest is corrupt/)
    await create(site, target)
    assert.deepEqual(await restore(site, target), ['NONE', end])
    await world.pass(1_000)
    // The abort marker takes the first offset of the gap.
    await assertReads(
      site,
      target,
      [...range(0, 20), ...range(30, 71), ...range(second!.endOffset, end)].filter(one => one !== offset),
    )
  })
}
