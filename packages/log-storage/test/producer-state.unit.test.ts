import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor, buildBatch, encodeStored, endTxnMarker, errorCode } from '@vivarium/kafka-protocol'
import { LogError } from '../src/log-error.ts'
import { ProducerState } from '../src/producers/producer-state.ts'

const producerId = 7

function cursorAt(bytes: Buffer): BatchCursor {
  const cursor = new BatchCursor(bytes)
  cursor.next()
  return cursor
}

/** The first batch of a producer in an epoch. */
function firstBatch(producerEpoch: number): BatchCursor {
  const records = [{ key: null, value: null, timestampMs: 1 }]
  return cursorAt(buildBatch({ records, producerId, producerEpoch, baseSequence: 0, isTransactional: true }))
}

function commitMarker(producerEpoch: number): BatchCursor {
  const value = encodeStored(endTxnMarker, 0, { coordinatorEpoch: 0 })
  const records = [{ key: Buffer.from([0, 0, 0, 1]), value, timestampMs: 1 }]
  return cursorAt(buildBatch({ records, producerId, producerEpoch, isTransactional: true, isControl: true }))
}

test('with a new epoch, a producer begins another transaction, even before the previous marker has arrived', () => {
  const state = new ProducerState()
  state.admitTransaction(producerId, 0)
  state.update(firstBatch(0))
  assert.equal(state.hasOpenTransaction(producerId, 0), true)
  assert.equal(state.hasOpenTransaction(producerId, 1), false)
  const isUnannounced = (error: unknown) =>
    error instanceof LogError && error.code === errorCode.INVALID_TXN_STATE
  assert.throws(() => state.check(firstBatch(1), 'client'), isUnannounced)
})

test('a marker ends the transaction that is being verified, unless it belongs to the previous one', () => {
  const isGranted = (hasNewEpoch: boolean) => {
    const state = new ProducerState()
    const admission = state.awaitAdmission({ producerId, producerEpoch: 1 }, 0, hasNewEpoch)
    state.update(commitMarker(1))
    return admission.grant()
  }
  assert.deepEqual([isGranted(false), isGranted(true)], [false, true])
})

test('a late batch of the previous transaction does not fail the next one, and is refused after its marker', () => {
  const state = new ProducerState()
  const present = state.awaitAdmission({ producerId, producerEpoch: 2 }, 0, true)
  const late = state.awaitAdmission({ producerId, producerEpoch: 1 }, 4, true)
  state.update(commitMarker(2))
  late.grant()
  assert.throws(() => state.check(firstBatch(1), 'client'), { code: errorCode.INVALID_PRODUCER_EPOCH })
  assert.equal(present.grant(), true)
  assert.equal(state.check(firstBatch(2), 'client'), 'new')
})

test('a batch with an epoch that the coordinator never gave out neither blocks a producer nor hides its marker', () => {
  const state = new ProducerState()
  state.awaitAdmission({ producerId, producerEpoch: 99 }, 0, true)
  const admission = state.awaitAdmission({ producerId, producerEpoch: 1 }, 0, false)
  assert.equal(admission.grant(), true)
  state.update(commitMarker(1))
  assert.equal(admission.grant(), false)
})
