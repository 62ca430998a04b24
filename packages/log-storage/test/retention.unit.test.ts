import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TopicLogConfig } from '../src/index.ts'
import { batch, SimulatedDirectory } from './simulated-directory.ts'

const hour = 3_600_000

async function logWith(config: Partial<TopicLogConfig>) {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open(config)).create('t', 0))
  const write = async (count: number, timestampMs: number) => {
    for (let i = 0; i < count; i++) log.appendAsLeader(batch([`value-${i}`], {}, timestampMs), 0, 'client')
    await directory.run(log.written())
    log.highWatermark = log.logEndOffset
  }
  /** Applies retention, and returns the reasons that it logs. */
  const retain = () => {
    directory.messages.length = 0
    log.retain()
    return directory.messages.filter(message => message.includes('Deleting'))
  }
  return { directory, log, write, retain }
}

test('records without a timestamp expire by the time of the last change to their segment', async () => {
  const { directory, log, write, retain } = await logWith({ retentionMs: hour })
  await write(1, -1)
  await directory.world.pass(0.9 * hour)
  await write(1, -1)
  await directory.world.pass(0.9 * hour)
  assert.deepEqual(retain(), [])
  assert.equal(log.logStartOffset, 0)
  await directory.world.pass(0.2 * hour)
  assert.match(retain()[0]!, /last written at .*retention\.ms=3600000 ago; their records have no timestamps/)
  assert.equal(log.logStartOffset, 2)
})

test('the log names the limit that deleted records, and their newest timestamp', async () => {
  const { directory, write, retain } = await logWith({ retentionMs: hour })
  const nowMs = directory.doors.clock.wallMs()
  await write(1, nowMs - 2 * hour)
  const newest = new Date(nowMs - 2 * hour).toISOString()
  const reason = retain()[0]!
  assert.ok(reason.includes('a segment with offsets 0 to 0'), reason)
  assert.ok(reason.includes(`${nowMs - 2 * hour} (${newest}), more than retention.ms=3600000 ago`), reason)
  assert.ok(!reason.includes('seconds'))
})

test('timestamps that a producer sends in seconds are recognised when retention deletes them', async () => {
  const { directory, write, retain } = await logWith({ retentionMs: hour })
  const nowMs = directory.doors.clock.wallMs()
  await write(1, Math.floor(nowMs / 1000))
  const [reason] = retain()
  assert.match(reason!, /\(1970-01-.*timestamps in seconds instead of milliseconds/)
})

test('retention by size names its limit', async () => {
  const { write, retain } = await logWith({ retentionBytes: 1500 })
  await write(40, 1000)
  assert.match(retain()[0]!, /larger than retention\.bytes=1500$/)
})
