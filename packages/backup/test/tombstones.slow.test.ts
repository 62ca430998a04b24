import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { create, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { takeBackup } from '../src/internal.ts'
import { beforeRequests, compacted, configure, restored } from './support.ts'

async function withSecret(configs = {}): Promise<Stage> {
  const source = await stage({ brokers: 1 })
  await create(source, { ...compacted, ...configs })
  await write(source, 3, n => ({ key: `k${n}`, value: n === 0 ? 'secret' : 'public' }))
  return source
}

/** Deletes the secret, and waits until its tombstone has expired too. */
async function erase(source: Stage): Promise<void> {
  await write(source, 2, n => (n === 0 ? { key: 'k0', value: null } : { key: 'other', value: 'public' }))
  await source.world.pass(6_000)
  assert.doesNotMatch((await source.read('t')).join(), /k0=/)
}

async function assertRestoresExactly(source: Stage): Promise<void> {
  const target = await restored(source, { brokers: 1, settings: { 'log.cleaner.enable': 'false' } })
  assert.deepEqual(await target.read('t'), await source.read('t'))
}

const waysToLowerRetention: Record<string, (source: Stage, value: string | null) => Promise<unknown>> = {
  'on the topic': (source, value) => configure(source, { 'delete.retention.ms': value }),
  'as a dynamic default': ({ run, admin }, value) =>
    run(admin.alterConfigs({ type: 'broker', name: '' }, { 'log.cleaner.delete.retention.ms': value })),
  'in server.properties': (source, value) => {
    const { disk } = source.world.machine(source.brokers[0]!.host)
    const others = disk.textOf('/server.properties')!.replace(/\nlog.cleaner.delete.retention.ms=.*/, '')
    disk.install('/server.properties', `${others}\nlog.cleaner.delete.retention.ms=${value ?? 86_400_000}`)
    return restartAll(source)
  },
}

for (const [way, setRetention] of Object.entries(waysToLowerRetention))
  test(`a key stays deleted if the retention of tombstones was lowered ${way}, and raised again`, async () => {
    const source = await withSecret()
    await source.backUp()
    await setRetention(source, '100')
    await erase(source)
    await setRetention(source, null)
    await source.backUp({ isExpired: () => true })
    await assertRestoresExactly(source)
    assert.ok(!source.store.objects.values().some(bytes => bytes.includes('secret')))
  })

test('a key stays deleted if its topic had compaction enabled only between two backups', async () => {
  const source = await withSecret({ 'cleanup.policy': 'delete' })
  await source.backUp()
  await configure(source, { 'cleanup.policy': 'compact', 'delete.retention.ms': '100' })
  await erase(source)
  await configure(source, { 'cleanup.policy': 'delete', 'delete.retention.ms': null })
  await source.backUp()
  await assertRestoresExactly(source)
})

test('a key stays deleted if its tombstone expires during the first copy', async () => {
  const source = await withSecret({ 'cleanup.policy': 'delete', 'delete.retention.ms': '100' })
  await write(source, 12, n =>
    n === 10 ? { key: 'k0', value: null } : { key: `p${n}`, value: 'x'.repeat(900) },
  )
  const compaction = Promise.withResolvers<void>()
  let fetches = 0
  beforeRequests(source, api => api === 'Fetch' && ++fetches === 2 && compaction.promise)
  const backup = takeBackup(source.connections)
  await source.world.until('the secret is copied', 10_000, () => fetches === 2)
  await configure(source, { 'cleanup.policy': 'compact' })
  await source.world.pass(6_000)
  compaction.resolve()
  await source.run(backup)
  await assertRestoresExactly(source)
})

test('a key stays deleted even if the backup that first saw the compaction gap was interrupted', async () => {
  const source = await withSecret({ 'delete.retention.ms': '100' })
  await source.backUp()
  await erase(source)
  source.store.faultOf = (_, name) => (name.endsWith('.log') ? 'lost' : null)
  await assert.rejects(source.backUp(), /does not answer/)
  source.store.heal()
  await source.backUp()
  await assertRestoresExactly(source)
})

test('ordinary compaction between two backups does not make the second backup copy old records again', async () => {
  const source = await withSecret()
  const segmentsOfNextBackup = async () => (await source.backUp()).backup.topics[0]!.partitions[0]!.segments
  const [first] = await segmentsOfNextBackup()
  await write(source, 5, n => ({ key: 'k1', value: `${n}` }))
  await source.world.pass(3_000)
  const segments = await segmentsOfNextBackup()
  assert.deepEqual([segments[0], segments[1]!.hasGaps], [first, true])
})

test('a backup copies other topics only after it has a consistent copy of a compacted topic', async () => {
  const source = await withSecret()
  await write(source, 3, () => ({ key: 'k1', value: 'newer' }))
  await source.run(source.admin.createTopics([{ name: 'plain', partitions: 1 }]))
  await source.world.pass(3_000)
  const producer = new Producer(source.cluster)
  beforeRequests(source, api => api === 'ListOffsets' && producer.send([{ topic: 'plain', value: 'x' }]))
  const { topics } = (await source.backUp()).backup
  assert.equal(topics.find(({ name }) => name === 'plain')!.partitions[0]!.segments.length, 1)
})
