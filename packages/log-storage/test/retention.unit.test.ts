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
  assert.match(retain()[0]!, /offsets 0 to 1, because no record was written .*retention\.ms=3600000 ago/)
  assert.equal(log.logStartOffset, 2)
})

for (const [kind, timestampOf] of Object.entries({
  'current timestamps': (nowMs: number) => nowMs,
  'timestamps of last month': (nowMs: number) => nowMs - 30 * 24 * hour,
  'timestamps in seconds': (nowMs: number) => Math.floor(nowMs / 1000),
  'timestamps in microseconds': (nowMs: number) => Math.floor(nowMs * 1000),
}))
  test(`records with ${kind} stay for the retention from their arrival, and no longer`, async () => {
    const { directory, log, write, retain } = await logWith({ retentionMs: hour })
    await write(40, timestampOf(directory.doors.clock.wallMs()))
    await directory.world.pass(0.9 * hour)
    assert.deepEqual(retain(), [])
    await directory.world.pass(0.2 * hour)
    retain()
    assert.equal(log.logStartOffset, 40)
  })

for (const isPreallocated of [false, true])
  test(`neither a truncation nor crash recovery starts the retention again (preallocate=${isPreallocated})`, async () => {
    const config = { retentionMs: hour, isPreallocated }
    const { directory, log, write } = await logWith(config)
    await write(5, 1000)
    await directory.world.pass(0.4 * hour)
    log.highWatermark = 0
    await directory.run(log.truncateTo(4))
    await directory.world.pass(0.4 * hour)
    directory.machine.kill()
    await directory.open(config)
    directory.machine.kill()
    const recovered = (await directory.open(config)).get('t', 0)!
    recovered.highWatermark = recovered.logEndOffset
    recovered.retain()
    assert.equal(recovered.logStartOffset, 0)
    await directory.world.pass(0.3 * hour)
    recovered.retain()
    assert.equal(recovered.logStartOffset, 4)
  })

test('retention by size names its limit', async () => {
  const { write, retain } = await logWith({ retentionBytes: 1500 })
  await write(40, 1000)
  assert.match(retain()[0]!, /larger than retention\.bytes=1500$/)
})

test('a timestamp in microseconds does not keep its segment open, and one that is hours ahead still counts', async () => {
  const { directory, log, write, retain } = await logWith({ retentionMs: hour, segmentMs: hour / 2 })
  const nowMs = () => Math.floor(directory.doors.clock.wallMs())
  await write(1, nowMs() * 1000)
  await directory.world.pass(0.6 * hour)
  await write(1, nowMs() + 5 * hour)
  await directory.world.pass(2 * hour)
  retain()
  assert.equal(log.logStartOffset, 1)
})

test('a copy of an open segment closes when its original would, and a copy of an old one stays in one piece', async () => {
  const machine = new SimulatedDirectory(1)
  const directory = await machine.open({ segmentMs: 60_000 })
  const log = await machine.run(directory.create('t', 0))
  for (const offset of [0n, 1n, 2n]) {
    const copied = batch(['old'])
    copied.writeBigInt64BE(offset)
    log.appendAsFollower(copied, { segmentBaseOffset: 0, segmentAgeMs: 90_000 })
  }
  log.appendAsLeader(batch(['new']), 1, 'client')
  assert.deepEqual(
    log.segments.map(({ baseOffset }) => baseOffset),
    [0, 3],
  )
})
