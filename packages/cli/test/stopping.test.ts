import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type TestContext, test } from 'node:test'
import type { PlannedProcess } from '../src/commands/up/plan/planned.ts'
import { farewell, stopProcess } from '../src/commands/up/stopping.ts'

const broker = { name: 'broker-0', role: 'broker' } as PlannedProcess

/** A process that runs on after SIGTERM, until it gets SIGUSR2. */
async function stubborn(t: TestContext) {
  const program =
    "process.on('SIGTERM', () => {}); process.on('SIGUSR2', () => process.exit(0)); setInterval(() => {}, 1000); console.log('up')"
  const child = spawn(process.execPath, ['--eval', program], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  return child
}

test('a stopping process may take any time while it makes progress', async t => {
  const child = await stubborn(t)
  let closed = 0
  const stopped = await stopProcess(broker, child, {
    timeoutMs: 3_000,
    progressOf: async () => {
      if (++closed === 8) child.kill('SIGUSR2')
      return `it has closed ${closed} of 8 logs`
    },
    onProgress: () => {},
  })
  assert.deepEqual([stopped.isGraceful, stopped.how, closed], [true, 'exit code 0', 8])
})

test('a stopping process without progress is killed, and its stop does not count as clean', async t => {
  const stopped = await stopProcess(broker, await stubborn(t), {
    timeoutMs: 1_000,
    progressOf: async () => 'it has closed 3 of 5 logs',
    onProgress: () => {},
  })
  assert.deepEqual([stopped.isGraceful, stopped.how], [false, 'killed after 1 s without progress'])
  assert.equal(
    farewell([stopped]),
    'Stopped, but not gracefully: broker-0 (killed after 1 s without progress). Your data is kept. The next start checks it first, which takes longer.',
  )
})

test('a process that was stopped before it opened its data has nothing to check at the next start', async () => {
  const child = spawn(process.execPath, ['--eval', 'setInterval(() => {}, 1000)'], { stdio: 'ignore' })
  const options = { timeoutMs: 60_000, progressOf: async () => null, onProgress: () => {} }
  const stopped = await stopProcess(broker, child, options)
  assert.deepEqual([stopped.isGraceful, stopped.how], [true, 'SIGTERM'])
})
