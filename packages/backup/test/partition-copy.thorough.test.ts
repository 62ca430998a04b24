import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { create, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { compacted } from './support.ts'

async function backedUpFiveRecords(): Promise<Stage> {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 5)
  await source.backUp()
  return source
}

/** Takes a backup, and returns the offset ranges of its segments. */
async function nextBackup(source: Stage) {
  const { backup, copiedBytes } = await source.backUp()
  const { segments } = backup.topics[0]!.partitions[0]!
  return { copiedBytes, ranges: segments.map(({ startOffset, endOffset }) => `${startOffset}-${endOffset}`) }
}

test('a log that has become shorter than its last backup is copied again', async () => {
  const source = await backedUpFiveRecords()
  source.brokers[0]!.kill()
  source.world.machine(source.brokers[0]!.host).disk.replace('/kafka')
  await restartAll(source)
  await write(source, 2)
  assert.deepEqual((await nextBackup(source)).ranges, ['0-2'])
})

test('an incremental backup continues with the segments that an interrupted run has stored', async () => {
  const source = await backedUpFiveRecords()
  await write(source, 2)
  source.store.faultOf = (_, name) => (name.endsWith('.log') ? 'lost' : null)
  await assert.rejects(source.backUp(), /does not answer/)
  source.store.heal()
  assert.deepEqual(await nextBackup(source), { copiedBytes: 0, ranges: ['0-5', '5-7'] })
})

test('a large compacted topic is copied again only after compaction has removed most of it', async () => {
  const source = await stage({ brokers: 1, settings: { 'log.segment.bytes': 5_000_000 } })
  await create(source, compacted)
  await write(source, 18, n => ({ key: `k${n}`, value: 'old'.padEnd(500_000) }))
  await source.backUp()
  assert.equal((await nextBackup(source)).copiedBytes, 0)
  await write(source, 18, n => ({ key: `k${n}`, value: 'new' }))
  await source.world.pass(5_000)
  assert.deepEqual((await nextBackup(source)).ranges, ['0-36'])
  assert.match(source.warnings.join(), /copied in full again, because compaction has removed most/)
})
