import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { compactInline } from '../src/compaction/compaction.ts'
import { LogCleaner } from '../src/compaction/log-cleaner.ts'

test('the number of logs that are compacted together follows a changed setting', async () => {
  const world = new World(1)
  const { clock, disk } = world.machine('broker').start()
  const settings = {
    isEnabled: true,
    threads: 1,
    backoffMs: 1000,
    mapBytes: 1_000_000,
    mapLoadFactor: 0.9,
    bufferBytes: 4096,
    bytesPerSecond: 1e9,
  }
  let checks = 0
  const noLogs = () => {
    checks++
    return []
  }
  const cleaner = new LogCleaner(
    { disk, clock, log: silentLog },
    settings,
    noLogs,
    compactInline(disk, clock),
  )
  cleaner.start()
  /** Each idle worker checks for dirty logs once a second. */
  const checksInTenSeconds = async () => {
    await world.pass(5000)
    const before = checks
    await world.pass(10_000)
    return checks - before
  }
  const ofOne = await checksInTenSeconds()
  assert.ok(ofOne > 0)
  settings.threads = 3
  assert.equal(await checksInTenSeconds(), 3 * ofOne)
  settings.threads = 1
  assert.equal(await checksInTenSeconds(), ofOne)
})
