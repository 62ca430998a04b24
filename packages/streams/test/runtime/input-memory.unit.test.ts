import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecordCursor } from '@vivarium/kafka-client/internal'
import { buildBatch } from '../../../kafka-protocol/src/index.ts'
import { openQueues, queuesToPause } from '../../src/runtime/input-memory.ts'
import { PartitionQueue } from '../../src/runtime/partition-queue.ts'

const records = [{ offset: 0, timestampMs: 0, key: null, value: Buffer.alloc(1024 * 1024), headers: [] }]
const plain = buildBatch({ baseOffset: 0, records })
const compressed = buildBatch({ baseOffset: 0, records, compression: 1 })
const hasLeader = () => true

/** A queue whose partition has one record, which it has fetched if `batch` is given. */
function queueWith(batch?: Buffer): PartitionQueue {
  const partition = { topic: 'orders', partition: 0 }
  const queue = new PartitionQueue(partition, 0, 1, null)
  if (batch !== undefined) queue.add({ ...partition, records: new RecordCursor(batch, 0), endOffset: 1 })
  return queue
}

const tasksWith = (count: number, ...batches: (Buffer | undefined)[]) =>
  Array.from({ length: count }, () => ({ queues: batches.map(queueWith) }))

test('tasks take turns to decompress their batches', () => {
  const tasks = tasksWith(40, compressed)
  const opened = () => tasks.flatMap(({ queues }) => queues.filter(({ head }) => head !== null))
  const turns: number[] = []
  while (openQueues(tasks, hasLeader)) {
    turns.push(opened().length)
    for (const queue of opened()) queue.advance()
  }
  assert.deepEqual(turns, [16, 16, 8])
})

test('nothing is paused within the budget, and everything beyond it', () => {
  for (const [count, paused] of [
    [10, 0],
    [20, 21],
  ] as const) {
    const tasks = [...tasksWith(count, plain), ...tasksWith(1, undefined)]
    openQueues(tasks, hasLeader)
    assert.equal(queuesToPause(tasks, hasLeader).size, paused)
  }
})

test('beyond the budget, a task with records still reads its other input', () => {
  const tasks = tasksWith(20, plain, undefined)
  openQueues(tasks, hasLeader)
  const paused = queuesToPause(tasks, hasLeader)
  assert.ok(tasks.every(({ queues }) => paused.has(queues[0]!) && !paused.has(queues[1]!)))
})

test('tasks that are held back, or wait for a leader, do not keep others from reading', () => {
  const heldBack = tasksWith(20, plain)
  for (const { queues } of heldBack) queues[0]!.isHeldBack = true
  for (const stuck of [heldBack, tasksWith(20, plain, undefined)]) {
    const [other] = tasksWith(1, undefined)
    const tasks = [...stuck, other!]
    const onlyOther = (queue: PartitionQueue) => queue === other!.queues[0]
    openQueues(tasks, onlyOther)
    assert.ok(!queuesToPause(tasks, onlyOther).has(other!.queues[0]!))
  }
})

test('a finished cursor keeps no bytes, because its task keeps it as the last record', () => {
  const queue = queueWith(compressed)
  queue.open()
  const cursor = queue.head!
  queue.advance()
  assert.deepEqual([cursor.fetchedBytes, cursor.buffer.length], [0, 0])
})
