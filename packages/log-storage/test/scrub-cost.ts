// Measures the CPU time that verifying a GB of segments takes:
// `node packages/log-storage/test/scrub-cost.ts`.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildBatch } from '@vivarium/kafka-protocol'
import { createLog } from '@vivarium/platform'
import { nodeClock as clock, nodeDisk as disk } from '@vivarium/platform/node'
import { LogDirectory } from '../src/index.ts'
import { smallLog } from './simulated-directory.ts'

const sizeBytes = 200e6
const passes = 5
const path = mkdtempSync(join(tmpdir(), 'vivarium-scrub-'))
const config = { ...smallLog, segmentBytes: 2 ** 30, maxMessageBytes: 2 ** 20, indexIntervalBytes: 4096 }
const journal = createLog({ layout: ({ message }) => message, sink: () => {}, wallMs: clock.wallMs })
const options = { path, brokerId: 1, clusterId: 'c', configOf: () => config, onFailure: assert.ifError }
const directory = await LogDirectory.open({ disk, clock, log: journal }, options)
for (const batchBytes of [16_000, 1_000, 200]) {
  const log = await directory.create('scrub', batchBytes)
  const batch = buildBatch({ records: [{ key: null, value: randomBytes(batchBytes - 70), timestampMs: 1 }] })
  while (log.sizeBytes < sizeBytes) {
    for (let n = 0; n < 500; n++) log.appendAsLeader(Buffer.from(batch), 0, 'coordinator')
    await log.written()
  }
  // The first pass includes compiling the code.
  await log.verify(log.segments[0]!)
  const before = process.cpuUsage()
  for (let pass = 0; pass < passes; pass++) await log.verify(log.segments[0]!)
  const { user, system } = process.cpuUsage(before)
  assert.ok(!log.isDamaged)
  console.log(
    `batches of ${batchBytes} bytes: ${(((user + system) * 1e3) / passes / log.sizeBytes).toFixed(2)} CPU s/GB`,
  )
  await directory.delete('scrub', batchBytes, '0'.repeat(32))
}
await directory.close()
rmSync(path, { recursive: true, force: true })
