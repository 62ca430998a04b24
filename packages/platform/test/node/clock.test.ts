import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nodeClock } from '../../src/node/index.ts'

const dayMs = 86_400_000

test('timers wait for longer than the 25 days that Node’s own allow', t => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] })
  const calls: string[] = []
  let day = 0
  const pass = (days: number) => {
    for (const last = day + days; day < last; ) {
      day++
      t.mock.timers.tick(dayMs)
    }
  }
  nodeClock.after(60 * dayMs, () => calls.push(`once on day ${day}`))
  const never = nodeClock.after(Number.POSITIVE_INFINITY, () => calls.push('never'))
  const monthly = nodeClock.every(31 * dayMs, () => calls.push(`again on day ${day}`))
  pass(70)
  monthly.cancel()
  pass(70)
  never.cancel()
  assert.deepEqual(calls, ['again on day 31', 'once on day 60', 'again on day 62'])
})

test('a timer whose deadline has passed fires without a warning from Node', async t => {
  const warn = t.mock.method(process, 'emitWarning')
  await new Promise<void>(resolve => nodeClock.after(-3, resolve))
  assert.equal(warn.mock.callCount(), 0)
})
