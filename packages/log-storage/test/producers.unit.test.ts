import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MalformedBytesError } from '@vivarium/bytes'
import { BatchCursor, buildBatch, encodeStored, endTxnMarker, errorCode } from '@vivarium/kafka-protocol'
import { LeaderEpochs } from '../src/leader-epochs.ts'
import type { LogError } from '../src/log-error.ts'
import { OpenTransactions } from '../src/producers/open-transactions.ts'
import { ProducerState } from '../src/producers/producer-state.ts'
import { SimulatedDirectory } from './simulated-directory.ts'

// A partition's producer state, transactions and leader epochs.

interface Written {
  offset?: number
  sequence?: number
  count?: number
  epoch?: number
  id?: number
  isTransactional?: boolean
  timestampMs?: number
}

function at(bytes: Buffer, offset: number): BatchCursor {
  bytes.writeBigInt64BE(BigInt(offset), 0)
  const cursor = new BatchCursor(bytes)
  cursor.next()
  return cursor
}

function batch(written: Written): BatchCursor {
  const {
    offset = 0,
    sequence = 0,
    count = 1,
    epoch = 0,
    id = 7,
    isTransactional = false,
    timestampMs = 1,
  } = written
  const records = Array.from({ length: count }, () => ({ key: null, value: null, timestampMs }))
  return at(
    buildBatch({ records, producerId: id, producerEpoch: epoch, baseSequence: sequence, isTransactional }),
    offset,
  )
}

function marker(
  isCommit: boolean,
  { offset = 0, epoch = 0, id = 7, coordinatorEpoch = 0 } = {},
): BatchCursor {
  const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch })
  const records = [{ key: Buffer.from([0, 0, 0, isCommit ? 1 : 0]), value, timestampMs: 1 }]
  const fields = { producerId: id, producerEpoch: epoch, isTransactional: true, isControl: true }
  return at(buildBatch({ records, ...fields }), offset)
}

/** The name of the error with which the client's batch is refused, or the answer. */
function answer(state: ProducerState, cursor: BatchCursor, origin: 'client' | 'coordinator' = 'client') {
  try {
    return state.check(cursor, origin)
  } catch (error) {
    const { code } = error as LogError
    return Object.entries(errorCode).find(([, known]) => known === code)![0]
  }
}

test('a producer’s sequence numbers have no gap, and its last five batches are recognised', () => {
  const state = new ProducerState()
  assert.equal(answer(state, batch({ sequence: 5 })), 'new', 'an unknown producer may begin anywhere')
  for (let i = 0; i < 6; i++)
    state.update(batch({ offset: i * 2, sequence: i * 2, count: 2, timestampMs: i }))
  assert.equal(answer(state, batch({ sequence: 12 })), 'new')
  assert.equal(answer(state, batch({ sequence: 13 })), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  assert.deepEqual(answer(state, batch({ sequence: 2, count: 2 })), { firstOffset: 2, timestampMs: 1 })
  assert.equal(answer(state, batch({ sequence: 2, count: 1 })), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  assert.equal(
    answer(state, batch({ sequence: 0, count: 2 })),
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    'the sixth is forgotten',
  )
  assert.equal(answer(state, batch({ sequence: 13 }), 'coordinator'), 'new')
})

test('a new epoch begins with sequence 0, and an old one is refused', () => {
  const state = new ProducerState()
  state.update(batch({ epoch: 3, sequence: 8 }))
  assert.equal(answer(state, batch({ epoch: 4, sequence: 9 })), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  assert.equal(answer(state, batch({ epoch: 4 })), 'new')
  assert.equal(answer(state, batch({ epoch: 2, sequence: 9 })), 'INVALID_PRODUCER_EPOCH')
})

test('sequence numbers wrap around to 0', () => {
  const state = new ProducerState()
  state.update(batch({ sequence: 2 ** 31 - 1 }))
  assert.equal(answer(state, batch({ sequence: 0 })), 'new')
})

test('during verification, a transaction does not begin with a later batch', () => {
  const state = new ProducerState()
  const first = state.awaitAdmission({ producerId: 7, producerEpoch: 0 }, 2, false)
  state.awaitAdmission({ producerId: 7, producerEpoch: 0 }, 4, false)
  assert.equal(first.grant(), false, 'only the latest question counts')
  assert.equal(answer(state, batch({ sequence: 3, isTransactional: true })), 'OUT_OF_ORDER_SEQUENCE_NUMBER')
  state.admitTransaction(7, 0)
  assert.equal(answer(state, batch({ sequence: 2, isTransactional: true })), 'new')
})

test('a producer writes either in a transaction or outside of it', () => {
  const state = new ProducerState()
  assert.equal(answer(state, batch({ isTransactional: true })), 'INVALID_TXN_STATE')
  state.admitTransaction(7, 0)
  state.update(batch({ isTransactional: true }))
  assert.equal(answer(state, batch({ sequence: 1 })), 'INVALID_TXN_STATE')
  assert.equal(answer(state, batch({ sequence: 1, isTransactional: true })), 'new')
  assert.equal(state.update(marker(true, { offset: 1 })), null)
  assert.equal(answer(state, batch({ sequence: 1 })), 'new')
  assert.equal(answer(state, batch({ sequence: 1, isTransactional: true })), 'INVALID_TXN_STATE')
})

test('an abort marker names the transaction that it ends, and a marker of an older coordinator is refused', () => {
  const state = new ProducerState()
  state.update(batch({ offset: 3, isTransactional: true }))
  state.update(batch({ offset: 4, id: 8, isTransactional: true }))
  const aborted = state.update(marker(false, { offset: 5, coordinatorEpoch: 2 }))
  assert.deepEqual(aborted, { producerId: 7, firstOffset: 3, lastOffset: 5, lastStableOffset: 4 })
  assert.equal(state.update(marker(false, { offset: 6, coordinatorEpoch: 2 })), null, 'there is none to end')
  assert.equal(answer(state, marker(true, { coordinatorEpoch: 1 })), 'TRANSACTION_COORDINATOR_FENCED')
  assert.equal(answer(state, marker(true, { coordinatorEpoch: 2 })), 'new')
})

test('producers expire, except those with an open transaction', () => {
  const state = new ProducerState()
  state.update(batch({ id: 1, timestampMs: 100 }))
  state.update(batch({ id: 2, timestampMs: 101 }))
  state.update(batch({ id: 3, isTransactional: true }))
  state.expire(1100, 1000)
  assert.deepEqual(
    state.active().map(({ id }) => id),
    [2, 3],
  )
})

test('a producer of old records is kept for an hour after its last write, so that its retries are not appended again', () => {
  const [hourMs, dayMs] = [3_600_000, 86_400_000]
  const nowMs = 30 * dayMs
  const state = new ProducerState()
  state.update(batch({ offset: 5, timestampMs: 1 }), nowMs)
  state.expire(nowMs + hourMs - 1, dayMs)
  assert.deepEqual(state.check(batch({ timestampMs: 1 }), 'client'), { firstOffset: 5, timestampMs: 1 })
  state.expire(nowMs + hourMs, dayMs)
  assert.equal(state.size, 0)
})

test('a snapshot keeps what the next batch is compared with, and a damaged one is refused', () => {
  const state = new ProducerState()
  state.update(batch({ id: 0, offset: 9, sequence: 2 ** 31 - 1, count: 2, epoch: 4, timestampMs: 5 }))
  state.update(batch({ id: 1, offset: 0, isTransactional: true }))
  state.update(marker(true, { id: 2, offset: 12, coordinatorEpoch: 6 }))
  const restored = new ProducerState()
  restored.decode(state.encode())
  assert.deepEqual(restored.active(), state.active())
  assert.deepEqual(restored.active()[2], {
    id: 2,
    epoch: 0,
    lastOffset: -1,
    lastSequence: -1,
    lastTimestampMs: 1,
    coordinatorEpoch: 6,
    transactionStart: -1,
  })
  const repeated = batch({ id: 0, sequence: 2 ** 31 - 1, count: 2, epoch: 4 })
  assert.deepEqual(answer(restored, repeated), { firstOffset: 9, timestampMs: 5 })
  assert.equal(restored.transactions.firstOpenOffset, 0)
  for (const place of [1, 3, 20]) {
    const damaged = state.encode()
    damaged[place]! ^= 1
    assert.throws(() => restored.decode(damaged), MalformedBytesError)
  }
})

test('after a snapshot is loaded, retries are recognised, and readers stop at the oldest open transaction', () => {
  const state = new ProducerState()
  const retried = batch({ id: 2, offset: 1, count: 2, isTransactional: true })
  state.update(marker(true, { id: 1 }))
  state.update(retried)
  state.update(batch({ id: 1, offset: 3, isTransactional: true }))
  const restored = new ProducerState()
  restored.decode(state.encode())
  assert.deepEqual(answer(restored, retried), { firstOffset: 1, timestampMs: 1 })
  assert.equal(restored.transactions.firstOpenOffset, 1)
})

test('a snapshot recognises the retries of all five batches that may have been in flight', () => {
  const state = new ProducerState()
  const sent = (n: number) => batch({ offset: n, sequence: n, isTransactional: true, timestampMs: 10 + n })
  for (let n = 0; n < 6; n++) state.update(sent(n))
  const restored = new ProducerState()
  restored.decode(state.encode())
  for (let n = 1; n < 6; n++)
    assert.deepEqual(answer(restored, sent(n)), { firstOffset: n, timestampMs: 10 + n })
  assert.deepEqual(restored.active(), state.active())
  restored.update(marker(true, { offset: 6 }))
  assert.equal(restored.transactions.firstOpenOffset, new ProducerState().transactions.firstOpenOffset)
})

test('loading an older snapshot forgets later batches, so that a truncated batch is not taken for a duplicate', () => {
  const state = new ProducerState()
  const snapshot = state.encode()
  state.update(batch({}))
  state.update(batch({ id: 8, offset: 1, isTransactional: true }))
  state.decode(snapshot)
  assert.deepEqual([answer(state, batch({})), state.transactions.firstOpenOffset], ['new', null])
})

test('an abort marker with a new epoch covers all batches of the transaction, and fences their producer', () => {
  const state = new ProducerState()
  for (const offset of [0, 1]) state.update(batch({ offset, sequence: offset, isTransactional: true }))
  const aborted = state.update(marker(false, { offset: 2, epoch: 1 }))
  assert.deepEqual(aborted, { producerId: 7, firstOffset: 0, lastOffset: 2, lastStableOffset: 3 })
  assert.equal(answer(state, batch({ sequence: 2 })), 'INVALID_PRODUCER_EPOCH')
  assert.equal(answer(state, batch({ epoch: 1 })), 'new')
})

test('a partition accepts the marker of a producer that never wrote to it', () => {
  assert.equal(answer(new ProducerState(), marker(true), 'coordinator'), 'new')
})

test('a log knows which producers may have committed; in a snapshot, any marker may be a commit', () => {
  const state = new ProducerState()
  state.update(marker(true, { id: 1 }))
  state.update(marker(false, { id: 1, epoch: 1 }))
  state.update(marker(false, { id: 2 }))
  state.update(batch({ id: 3, isTransactional: true }))
  const among = (...ids: number[]) => Array.from(state.possibleCommits(new Set(ids)), ([id]) => id)
  assert.deepEqual([among(1, 2, 3), among(1, 9), among(2, 3, 9)], [[1], [1], []])
  state.decode(state.encode())
  assert.deepEqual(among(1, 2, 3), [1, 2])
})

test('a pending verification survives one check for expired producers, but not two', () => {
  const state = new ProducerState()
  const admission = state.awaitAdmission({ producerId: 7, producerEpoch: 0 }, 0, false)
  state.expire(0, 1_000)
  assert.equal(admission.grant(), true)
  state.expire(0, 1_000)
  assert.equal(admission.grant(), false)
})

test('a marker that fences a producer also ends its pending verification', () => {
  const state = new ProducerState()
  const admission = state.awaitAdmission({ producerId: 7, producerEpoch: 0 }, 0, true)
  state.update(marker(false, { epoch: 1 }))
  assert.equal(admission.grant(), false)
})

test('a producer of old records gets time to retry after a restart, too', () => {
  const state = new ProducerState()
  state.update(batch({ timestampMs: 1 }))
  state.decode(state.encode())
  state.expire(5_000, 1_000)
  assert.equal(state.size, 1)
  state.expire(6_000, 1_000)
  assert.equal(state.size, 0)
})

test('read_committed readers stop at the first transaction whose marker is not yet replicated', () => {
  const open = new OpenTransactions()
  for (const first of [10, 20, 30]) open.begin(first)
  assert.equal(open.complete(20, 40), 10)
  assert.equal(open.complete(10, 41), 30)
  assert.deepEqual([open.firstOpenOffset, open.lastStableOffset(5), open.lastStableOffset(41)], [30, 5, 10])
  assert.equal(open.lastStableOffset(42), 30)
  assert.equal(open.complete(30, 50), 51)
  assert.deepEqual(
    [open.firstOpenOffset, open.lastStableOffset(50), open.lastStableOffset(51)],
    [null, 30, 51],
  )
})

test('a log without consumers drops completed transactions from memory once they are replicated', async () => {
  const directory = new SimulatedDirectory(1)
  const log = await directory.run((await directory.open()).create('t', 0))
  for (const { buffer } of [batch({ isTransactional: true }), marker(true, { offset: 1 })])
    log.appendAsFollower(buffer)
  await directory.run(log.written())
  const isRemembered = () => log.producers.transactions.lastStableOffset(1) === 0
  log.highWatermark = 1
  assert.equal(isRemembered(), true)
  log.highWatermark = 2
  assert.equal(isRemembered(), false)
})

test('leader epochs tell where a leader’s records end', () => {
  const epochs = new LeaderEpochs()
  assert.equal(epochs.assign(-1, 0), false)
  assert.deepEqual(
    [epochs.assign(0, 0), epochs.assign(0, 5), epochs.assign(2, 10), epochs.assign(1, 12)],
    [true, false, true, false],
  )
  assert.deepEqual(
    [epochs.epochOf(0), epochs.epochOf(9), epochs.epochOf(10), new LeaderEpochs().epochOf(3)],
    [0, 0, 2, -1],
  )
  const end = (epoch: number) => Object.values(epochs.endOffsetFor(epoch, 17))
  assert.deepEqual(
    [end(0), end(1), end(2), end(3)],
    [
      [0, 10],
      [0, 10],
      [2, 17],
      [-1, -1],
    ],
  )
  epochs.assign(3, 8)
  assert.deepEqual(
    epochs.entries,
    [
      { epoch: 0, startOffset: 0 },
      { epoch: 3, startOffset: 8 },
    ],
    'epoch 2 was never there',
  )
})

test('leader epochs follow the start and the end of the log', () => {
  const epochs = new LeaderEpochs([
    { epoch: 1, startOffset: 5 },
    { epoch: 2, startOffset: 10 },
    { epoch: 4, startOffset: 20 },
  ])
  epochs.prepend([
    { epoch: 0, startOffset: 0 },
    { epoch: 1, startOffset: 3 },
  ])
  assert.deepEqual(
    epochs.entries.map(({ startOffset }) => startOffset),
    [0, 3, 10, 20],
  )
  epochs.truncateFromStart(10)
  assert.deepEqual(epochs.entries, [
    { epoch: 2, startOffset: 10 },
    { epoch: 4, startOffset: 20 },
  ])
  epochs.truncateFromStart(12)
  assert.deepEqual(epochs.entries[0], { epoch: 2, startOffset: 12 })
  assert.deepEqual(epochs.endOffsetFor(1, 30), { epoch: 1, endOffset: 12 })
  epochs.truncateFromEnd(20)
  assert.equal(epochs.latest, 2)
})
