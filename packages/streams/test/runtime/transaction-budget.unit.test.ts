import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionBudget } from '../../src/runtime/transaction-budget.ts'

/** Commits full transactions, each of which takes the time that `commitMsOf` gives. Returns the size of the last. */
function sizeAfter(count: number, commitMsOf: (bytes: number, index: number) => number): number {
  const budget = new TransactionBudget({ monotonicMs: () => 0 }, 10_000)
  let bytes = 0
  for (let index = 0; index < count; index++) {
    for (bytes = 0; !budget.isSpent; bytes += 1_000) budget.spend(1_000)
    budget.committed(commitMsOf(bytes, index))
  }
  return bytes
}

test('transactions grow although every commit is slow, if their size is not the cause', () => {
  assert.ok(sizeAfter(15, () => 4_000) > 5_000_000)
})

test('a stall of the brokers does not leave the transactions tiny', () => {
  assert.ok(sizeAfter(3, (_, index) => (index === 1 ? 9_000 : 5)) > 30_000)
})

test('transactions stay at what a slow link carries in a few seconds', () => {
  const bytesPerMs = 100
  const commitMs = sizeAfter(50, bytes => bytes / bytesPerMs) / bytesPerMs
  assert.ok(commitMs > 1_000 && commitMs < 3_000)
})
