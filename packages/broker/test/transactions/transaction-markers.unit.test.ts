import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, type WriteTxnMarkersRequest } from '@vivarium/kafka-protocol'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { type MarkerHost, TransactionMarkers } from '../../src/transactions/markers.ts'
import type { Transaction } from '../../src/transactions/transaction.ts'

/** A coordinator whose transaction has written to orders-0, and what it knows of the cluster. */
function coordinator({ hasTopic, isClusterKnown }: { hasTopic: boolean; isClusterKnown: boolean }) {
  const world = new World(1)
  const known = { hasTopic, isClusterKnown }
  const written: string[] = []
  const host = {
    clock: world.machine('10.0.0.1').start().clock,
    log: silentLog,
    settings: { values: { 'request.timeout.ms': 1_000 } },
    metadata: { partition: () => (known.hasTopic ? { leader: 2 } : null), isAlive: () => true },
    earlyRequests: known,
    channels: {
      request: async (broker: number, _api: unknown, _version: number, request: WriteTxnMarkersRequest) => {
        written.push(`${JSON.stringify(request.markers[0]!.topics)} → ${broker}`)
        const partitions = [{ partitionIndex: 0, errorCode: errorCode.NONE }]
        return { markers: [{ producerId: 7, topics: [{ name: 'orders', partitions }] }] }
      },
    },
  } as unknown as MarkerHost
  const partitions = new Set(['orders 0'])
  const transaction = {
    partitions,
    producerId: 7,
    producerEpoch: 0,
    status: 'PrepareCommit',
  } as unknown as Transaction
  let outcome: boolean | null = null
  void new TransactionMarkers(host)
    .write(transaction, () => 1)
    .then(isWritten => {
      outcome = isWritten
    })
  return { world, known, written, outcome: () => outcome }
}

test('a coordinator that has just started writes markers once it knows the topics', async () => {
  const { world, known, written, outcome } = coordinator({ hasTopic: false, isClusterKnown: false })
  await world.pass(1_000)
  assert.equal(outcome(), null)
  Object.assign(known, { hasTopic: true, isClusterKnown: true })
  await world.until('the transaction has ended', 1_000, () => outcome() !== null)
  assert.deepEqual([outcome(), written], [true, ['[{"name":"orders","partitionIndexes":[0]}] → 2']])
})

test('a transaction does not wait for partitions of a deleted topic', async () => {
  const { world, written, outcome } = coordinator({ hasTopic: false, isClusterKnown: true })
  await world.until('the transaction has ended', 1_000, () => outcome() !== null)
  assert.deepEqual([outcome(), written], [true, []])
})
