import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { reporterOn } from '../../src/backup/options.ts'

test('a transfer prints progress only if it is slow itself, however long the steps before it took', t => {
  let nowMs = 0
  t.mock.method(performance, 'now', () => nowMs)
  const stderr = new PassThrough()
  const reporter = reporterOn({ stdin: new PassThrough(), stdout: new PassThrough(), stderr, isTty: false })
  nowMs += 60_000
  const onBytes = reporter.progress('Restored', 4e6)
  onBytes(0)
  assert.equal(stderr.read(), null)
  nowMs += 2_000
  onBytes(2e6)
  assert.match(String(stderr.read()), /^Restored 2.0 MB of 4.0 MB/)
})
