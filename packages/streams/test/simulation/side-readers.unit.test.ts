// Readers that wait for records must not delay the fetches of the main flow. In virtual time, where only
// waiting counts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { first, others, second, setUp, words } from './stage.ts'

/**
 * The time that a dozen records in each of two partitions wait for the application, one after the other. The
 * time of their writes does not count, because a follower's disk may stall at random. Nor does the longest wait,
 * because such a stall can also hit a commit.
 */
async function timeWith(side: 'nothing' | 'a global table' | 'a standby replica'): Promise<number> {
  const { run, send, world, results } = await setUp((application, report) => {
    application
      .stream(words)
      .peek(() => report(''))
      .groupByKey()
      .count('counts')
    if (side === 'a global table') application.globalTable(others)
  }, 2)
  const options = { standbys: side === 'a standby replica' ? 1 : 0 }
  const instances = [await run(first, options), await run(second, options)]
  await world.pass(10_000)
  for (const { tasks } of instances)
    assert.deepEqual([tasks.running.size, tasks.standbys.length], [1, options.standbys])
  const waitsMs: number[] = []
  for (let i = 0; i < 12; i++) {
    await send(...[0, 1].map(partition => ({ topic: words.name, partition, key: `${partition}`, value: '' })))
    const writtenMs = world.nowMs
    await world.until('both are processed', 10_000, () => results.length === 2 * (i + 1))
    waitsMs.push(world.nowMs - writtenMs)
  }
  return waitsMs.reduce((a, b) => a + b) - Math.max(...waitsMs)
}

test('a global table or a standby replica does not delay the main flow', async () => {
  const aloneMs = await timeWith('nothing')
  for (const side of ['a global table', 'a standby replica'] as const) {
    const ms = await timeWith(side)
    // The latencies of the network are random. A fetch that waited for another reader's would take 500 ms.
    assert.ok(ms < aloneMs + 100, `${ms} ms beside ${side}, ${aloneMs} ms alone`)
  }
})
