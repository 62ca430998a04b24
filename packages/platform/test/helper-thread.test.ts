import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { HelperThread } from '../src/node/helper-thread.ts'
import { shareOfThreadPool } from '../src/node/thread-pool.ts'

test('a thread that cannot start causes a warning, and is not replaced', async () => {
  const thread = new HelperThread('test', () => {
    throw new Error('no library')
  })
  const warned = once(process, 'warning')
  await assert.rejects(thread.expect(), /the test thread has exited/)
  assert.equal((await warned)[0].message, 'The test thread has failed: no library')
  assert.deepEqual([thread.isReady, thread.isRetired], [false, false])
})

test('slow tasks get their share of the pool size that is set when the first one runs', async () => {
  const run = shareOfThreadPool(1 / 4)
  process.env.UV_THREADPOOL_SIZE = '16'
  const ending = Promise.withResolvers<void>()
  let started = 0
  const tasks = Array.from({ length: 10 }, () =>
    run(() => {
      started++
      return ending.promise
    }),
  )
  assert.equal(started, 4)
  ending.resolve()
  await Promise.all(tasks)
  assert.equal(started, 10)
})
