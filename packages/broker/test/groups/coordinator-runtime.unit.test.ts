import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { CoordinatorRuntime } from '../../src/coordination/coordinator-runtime.ts'

/** A coordinator that leads nothing, in a cluster whose only live broker is 1. */
function coordinatorThatKnows(leaders: readonly number[]) {
  const partitions = new Map(leaders.map((leader, index) => [index, { leader }]))
  const metadata = { topic: () => ({ partitions }), isAlive: (id: number) => id === 1 }
  return new CoordinatorRuntime({ metadata } as never, silentLog, { topic: '__consumer_offsets' } as never)
}

test('groups and transactions are not listed while a dead broker still coordinates some of them', () => {
  assert.equal(coordinatorThatKnows([1, 2]).isLoading, true)
})

test('a partition without any leader does not keep the others from being listed', () => {
  assert.equal(coordinatorThatKnows([1, -1]).isLoading, false)
})
