import assert from 'node:assert/strict'
import { test } from 'node:test'
import { WrittenRecords } from '../../src/collect/kafka/written-records.ts'

/**
 * Samples the end offsets of partitions `a` and `b`; those without a number do not respond. Returns how many
 * records each sample adds.
 */
function growth(samples: readonly { a?: number; b?: number }[], partitions = ['a', 'b']): number[] {
  const written = new WrittenRecords()
  const totals = samples.map(look => written.add(partitions, new Map(Object.entries(look))))
  return totals.map((total, index) => total - (totals[index - 1] ?? 0))
}

test('a broker that hangs causes no spike in writes/s', () => {
  assert.deepEqual(growth([{ a: 100, b: 900 }, { a: 110 }, { a: 120 }, { a: 130, b: 905 }]), [0, 10, 10, 15])
})

test('a broker that hangs while the monitor starts causes no such spike either', () => {
  assert.deepEqual(growth([{ a: 100 }, { a: 110 }, { a: 120, b: 900 }, { a: 130, b: 905 }]), [0, 10, 10, 15])
})

test('new partitions count from their first record, and deleted partitions subtract nothing', () => {
  const written = new WrittenRecords()
  const add = (ends: Record<string, number>) => written.add(Object.keys(ends), new Map(Object.entries(ends)))
  assert.deepEqual([add({ a: 5 }), add({ a: 5, b: 7 }), add({ b: 8 }), add({ a: 1, b: 8 })], [0, 7, 8, 9])
})

test('records that a restarted broker hides for a moment do not count again, and a recreated topic counts from 0', () => {
  const totals = (...samples: Record<string, number>[]) => {
    const written = new WrittenRecords()
    return samples.map(ends => written.add(Object.keys(ends), new Map(Object.entries(ends))))
  }
  assert.deepEqual(totals({}, { a: 900 }, { a: 902 }), [0, 0, 2])
  assert.deepEqual(totals({ a: 900 }, {}, { a: 902 }), [0, 0, 2])
  assert.deepEqual(totals({ a: 900, b: 1 }, { b: 1 }, { a: 902, b: 1 }), [0, 0, 2])
  assert.deepEqual(totals({ a: 900 }, { a: 0 }, { a: 902 }, { a: 905 }), [0, 0, 2, 5])
  assert.deepEqual(totals({ a: 900 }, { a: 0 }, { a: 2 }, { a: 5 }), [0, 0, 2, 5])
})
