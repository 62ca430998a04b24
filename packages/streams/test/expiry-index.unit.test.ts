import assert from 'node:assert/strict'
import { test } from 'node:test'
import { changelogMarginMs, ExpiryIndex } from '../src/state/expiry-index.ts'
import { timeId } from '../src/state/ids.ts'
import type { StoreSpec } from '../src/state/store-spec.ts'

const dayMs = 86_400_000

test('a backlog of any length keeps every record whose entry has not expired', () => {
  const spec = { retentionMs: dayMs } as StoreSpec
  const index = new ExpiryIndex(spec, { changelog: 'windows', offset: 0, epoch: 0, atMs: 0 })
  // Each record has a day of its own, and so begins a slot.
  const count = 200
  for (let offset = 0; offset < count; offset++) index.add(timeId(offset * dayMs), offset)
  assert.ok(index.slots.length < count, 'the oldest slots have been merged')
  for (let day = 0; day < count; day++) {
    index.expireBefore(day * dayMs + changelogMarginMs)
    assert.ok(index.firstNeeded(count) <= day, `the record of day ${day} is kept`)
  }
  assert.equal(index.firstNeeded(count), count - 1, 'all others are purged in the end')
})
