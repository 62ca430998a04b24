import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, errorName } from '@vivarium/kafka-protocol'
import type { Decision, ProducerIdentity, Transaction } from '../../src/transactions/transaction.ts'
import * as decide from '../../src/transactions/transaction.ts'

const timeoutMs = 60_000

function stored(decision: Decision): Transaction {
  if (typeof decision === 'number') assert.fail(`refused with ${errorName(decision)}`)
  return decision
}

function initialize(current: Transaction | null, expected: ProducerIdentity | null = null): Decision {
  return decide.initialize(current, { timeoutMs, expected, newProducerId: 900 }, 0)
}

function ongoing(): Transaction {
  const first = stored(initialize(null))
  return stored(decide.addPartitions(first, first, ['orders 0'], 0, 10))
}

test('each new producer gets the next epoch; when they are exhausted, a new producer id', () => {
  const first = stored(initialize(null))
  assert.deepEqual([first.producerId, first.producerEpoch], [900, 0])
  assert.equal(stored(initialize(first)).producerEpoch, 1)
  const last = { ...first, producerId: 5, producerEpoch: 32_766 }
  assert.ok(decide.needsProducerId(last, null))
  const renewed = stored(initialize(last))
  assert.deepEqual([renewed.producerId, renewed.producerEpoch], [900, 0])
})

test('a producer that continues after an error may retry its request; an older one is fenced (KIP-360)', () => {
  const first = stored(initialize(null))
  const continued = stored(initialize(first, first))
  assert.equal(continued.producerEpoch, 1)
  assert.equal(stored(initialize(continued, first)).producerEpoch, 1)
  const other = stored(initialize(continued))
  assert.equal(initialize(other, continued), errorCode.PRODUCER_FENCED)
})

test('a new producer aborts an open transaction with an epoch that no producer gets', () => {
  const open = ongoing()
  const fenced = stored(initialize(open))
  assert.deepEqual([fenced.status, fenced.producerEpoch], ['PrepareAbort', open.producerEpoch + 1])
  assert.equal(initialize(fenced), errorCode.CONCURRENT_TRANSACTIONS)
  assert.equal(stored(initialize(decide.complete(fenced, 0))).producerEpoch, open.producerEpoch + 2)
  assert.equal(decide.end(fenced, open, true, 0), errorCode.PRODUCER_FENCED)
})

test('the answer to a commit or abort depends on the state of the transaction', () => {
  const open = ongoing()
  const committing = stored(decide.end(open, open, true, 0))
  const aborting = stored(decide.end(open, open, false, 0))
  const check = (state: Transaction, toCommit: string, toAbort: string) => {
    const answer = (isCommit: boolean) => {
      const decision = decide.end(state, state, isCommit, 0)
      return typeof decision === 'number' ? errorName(decision) : decision.status
    }
    assert.deepEqual([answer(true), answer(false)], [toCommit, toAbort], state.status)
  }
  check(stored(initialize(null)), 'INVALID_TXN_STATE', 'INVALID_TXN_STATE')
  check(open, 'PrepareCommit', 'PrepareAbort')
  check(committing, 'CONCURRENT_TRANSACTIONS', 'INVALID_TXN_STATE')
  check(aborting, 'INVALID_TXN_STATE', 'CONCURRENT_TRANSACTIONS')
  check(decide.complete(committing, 0), 'NONE', 'INVALID_TXN_STATE')
  check(decide.complete(aborting, 0), 'INVALID_TXN_STATE', 'NONE')
})

test('a partition is added once, and the timeout counts from the first', () => {
  const open = ongoing()
  assert.equal(decide.addPartitions(open, open, ['orders 0'], 0, 20), errorCode.NONE)
  const more = stored(decide.addPartitions(open, open, ['orders 1'], 0, 20))
  assert.deepEqual([...more.partitions], ['orders 0', 'orders 1'])
  assert.equal(decide.hasTimedOut(more, 10 + timeoutMs), false)
  assert.equal(decide.hasTimedOut(more, 11 + timeoutMs), true)
})

test('in protocol 2 the producer continues with a new epoch, and may retry if it gets no response (KIP-890)', () => {
  const open = ongoing()
  const end = (state: Transaction, producer: ProducerIdentity, isCommit: boolean) =>
    decide.endWithNewEpoch(state, producer, isCommit, -1, 20)
  const committing = stored(end(open, open, true))
  assert.deepEqual([committing.status, committing.producerEpoch], ['PrepareCommit', open.producerEpoch + 1])
  assert.equal(end(committing, open, true), errorCode.CONCURRENT_TRANSACTIONS)
  const committed = decide.complete(committing, 30)
  assert.equal(end(committed, open, true), errorCode.NONE)
  assert.equal(end(committed, open, false), errorCode.INVALID_TXN_STATE)
  // With the new epoch, the request concerns the next transaction, of which the coordinator may not know.
  assert.equal(end(committed, committed, true), errorCode.INVALID_TXN_STATE)
  assert.equal(stored(end(committed, committed, false)).status, 'PrepareAbort')
  assert.equal(decide.addPartitions(committed, open, ['orders 0'], 2, 40), errorCode.PRODUCER_FENCED)
})

test('in protocol 2 a producer whose transaction took too long may abort it and continue', () => {
  const open = ongoing()
  const aborted = decide.complete(decide.fence(open, 0), 0)
  assert.equal(decide.endWithNewEpoch(aborted, open, true, -1, 0), errorCode.INVALID_TXN_STATE)
  assert.equal(decide.endWithNewEpoch(aborted, open, false, -1, 0), errorCode.NONE)
})

test('in protocol 2 a producer gets a new id with the end of the transaction that uses up its last epoch', () => {
  const last = { ...ongoing(), producerEpoch: decide.lastEpoch }
  assert.ok(decide.needsSuccessor(last))
  const committing = stored(decide.endWithNewEpoch(last, last, true, 901, 0))
  // The markers need an epoch that the producer has never used.
  assert.deepEqual([committing.producerId, committing.producerEpoch], [900, 32_767])
  const next = decide.successor(committing)
  assert.deepEqual(next, { producerId: 901, producerEpoch: 0 })
  assert.equal(decide.addPartitions(committing, next, ['orders 0'], 2, 0), errorCode.CONCURRENT_TRANSACTIONS)
  const committed = decide.complete(committing, 0)
  assert.deepEqual(decide.successor(committed), next)
  assert.equal(decide.endWithNewEpoch(committed, last, true, -1, 0), errorCode.NONE)
  const fenced = { ...last, producerEpoch: decide.lastEpoch - 1 }
  assert.equal(decide.endWithNewEpoch(committed, fenced, true, -1, 0), errorCode.INVALID_PRODUCER_ID_MAPPING)
  assert.equal(stored(decide.addPartitions(committed, next, ['orders 0'], 2, 0)).status, 'Ongoing')
})

test('a commit that uses up the last epoch can be retried after a change of coordinator', () => {
  const last = { ...ongoing(), producerEpoch: decide.lastEpoch }
  const committing = stored(decide.endWithNewEpoch(last, last, true, 901, 0))
  // The stored record has no previous epoch.
  const loaded = { ...committing, previous: { producerId: -1, producerEpoch: -1 } }
  assert.equal(decide.endWithNewEpoch(decide.complete(loaded, 0), last, true, -1, 0), errorCode.NONE)
})

test('a producer with another id can neither extend nor end a transaction, even with the same epoch', () => {
  const open = ongoing()
  const stranger = { producerId: 5, producerEpoch: open.producerEpoch }
  const refusal = errorCode.INVALID_PRODUCER_ID_MAPPING
  for (const current of [open, null]) {
    assert.equal(decide.addPartitions(current, stranger, ['orders 1'], 0, 0), refusal)
    assert.equal(decide.end(current, stranger, true, 0), refusal)
    assert.equal(decide.endWithNewEpoch(current, stranger, true, -1, 0), refusal)
  }
  assert.equal(initialize(open, stranger), errorCode.PRODUCER_FENCED)
})

test('a producer that missed its new producer id may ask again, but only with its last epoch', () => {
  const last = { ...stored(initialize(null)), producerId: 5, producerEpoch: decide.lastEpoch }
  const renewed = stored(initialize(last, last))
  assert.deepEqual(initialize(renewed, last), renewed)
  assert.equal(initialize(renewed, { ...last, producerId: 4 }), errorCode.PRODUCER_FENCED)
  assert.equal(initialize(renewed, { producerId: 5, producerEpoch: 0 }), errorCode.PRODUCER_FENCED)
})

test('a producer whose transaction has timed out in its last epoch gets a new producer id when it aborts', () => {
  const last = { ...ongoing(), producerId: 5, producerEpoch: decide.lastEpoch }
  const aborting = decide.fence(last, 0)
  assert.equal(decide.endWithNewEpoch(aborting, last, false, -1, 0), errorCode.CONCURRENT_TRANSACTIONS)
  const aborted = decide.complete(aborting, 0)
  assert.equal(decide.endWithNewEpoch(aborted, last, true, 900, 0), errorCode.PRODUCER_FENCED)
  const renewed = stored(decide.endWithNewEpoch(aborted, last, false, 900, 0))
  assert.deepEqual(decide.successor(renewed), { producerId: 900, producerEpoch: 0 })
  assert.equal(decide.endWithNewEpoch(renewed, last, false, -1, 0), errorCode.NONE)
  assert.equal(
    decide.endWithNewEpoch(stored(initialize(aborted)), last, false, -1, 0),
    errorCode.INVALID_PRODUCER_ID_MAPPING,
  )
})

test('a replaced producer cannot obtain the epoch of its successor by recovering or aborting', () => {
  const first = stored(initialize(null))
  const second = stored(initialize(first))
  const third = stored(initialize(second))
  for (const replaced of [first, second]) {
    assert.equal(initialize(third, replaced), errorCode.PRODUCER_FENCED)
    assert.equal(decide.endWithNewEpoch(third, replaced, false, -1, 0), errorCode.PRODUCER_FENCED)
  }
})

test('a producer keeps its id while it has epochs left, and while its transaction is open', () => {
  assert.equal(decide.needsProducerId(stored(initialize(null)), null), false)
  assert.equal(decide.needsSuccessor(ongoing()), false)
  assert.equal(decide.needsProducerId({ ...ongoing(), producerEpoch: decide.lastEpoch }, null), false)
})

test('a transactional id expires only after it was idle for long enough, and never during a transaction', () => {
  const expiringAt = (nowMs: number) =>
    decide.transactionStatuses.filter(status =>
      decide.hasExpired({ ...ongoing(), status, updatedMs: 10 }, nowMs, 100),
    )
  assert.deepEqual(expiringAt(109), [])
  assert.deepEqual(expiringAt(110), ['Empty', 'CompleteCommit', 'CompleteAbort'])
})
