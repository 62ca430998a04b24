import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { nodeLogFiles } from '@vivarium/log-feed'
import { silentLog } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { until } from '../../../test-support/src/until.ts'
import { Collector } from '../../src/collect/collector.ts'
import { LogSources } from '../../src/collect/log-sources.ts'
import { clock, network } from '../stall-proof-world.ts'

test('the log entries that are read during a shutdown reach the rules after the next start', async t => {
  await using folder = await temporaryFolder()
  const stateDirectory = folder.path
  const logFile = join(stateDirectory, 'server.log')
  const messages = Array.from({ length: 5_000 }, (_, i) => `entry ${i}`)
  writeFileSync(
    logFile,
    messages.map(text => `[2026-11-24 12:00:00,123] INFO ${text} (kafka.Kafka)\n`).join(''),
  )
  const brokers = [{ name: 'broker-1', logFile }]
  const config = {
    cluster: 'c',
    servers: [],
    brokers,
    bootstrapServers: [],
    stateDirectory,
    scrapeIntervalMs: 1_000,
  }
  const world = { clock, network, disk: nodeDisk, log: silentLog, files: nodeLogFiles }
  const seen: string[] = []
  const start = (positions: Collector['positions'], logGrew: () => void) => {
    const collector = new Collector(
      config,
      { ...world, logs: new LogSources(config, world) },
      {
        sample: sample => sample.kind === 'log' && seen.push(sample.record.message),
        logGrew,
        logDiscovered: () => {},
        fail: assert.fail,
      },
      { brokers: null, groups: {}, positions: new Map(positions) },
    )
    t.after(() => collector.stop())
    collector.start()
    return collector
  }
  // The monitor stops after the first batch of entries, and saves its state a little later.
  let batches = 0
  const first = start([], () => batches++ === 0 && void first.stop())
  await until(() => batches > 1)
  start(first.positions, () => {})
  await until(() => seen.at(-1) === messages.at(-1))
  assert.equal(seen.length, messages.length)
})
