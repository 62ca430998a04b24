import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runWithLostWakeup, withoutGcc } from '../../test-support/src/lost-wakeup.ts'

test('a cluster starts even if the thread pool loses a wake-up signal', { skip: withoutGcc }, async () => {
  const program = `
    import { startCluster } from ${JSON.stringify(import.meta.resolve('../src/index.ts'))}
    const cluster = await startCluster()
    console.log('started')
    await cluster.stop()`
  assert.equal(await runWithLostWakeup(['--input-type=module', '--eval', program]), 'started\n')
})
