import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster } from '../src/index.ts'

test('an unknown option of a fault or of a wait is not ignored in silence', async t => {
  await using cluster = await startCluster({ brokers: 1 })
  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  cluster.broker(1).inject('Produce', { dropResponse: true, times: 1 })
  assert.equal(mock.callCount(), 0)
  cluster.broker(1).inject('Produce', { loseAnswer: true } as never)
  await assert.rejects(cluster.untilCaughtUp('nobody', { withinMs: 1, timeoutMs: 1 } as never))
  assert.match(mock.calls.map(call => call.arguments[0]).join('\n'), /loseAnswer.*\n.*withinMs/)
})
