import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ReceivedRecord } from '@vivarium/kafka-client'
import { inOrder } from '../src/replay.ts'

async function* stream(...batches: number[][]): AsyncGenerator<ReceivedRecord[]> {
  for (const batch of batches) yield batch.map(timestampMs => ({ timestampMs }) as ReceivedRecord)
}

test('recorded topics are replayed in order of time, even if their lengths differ', async () => {
  const streams = [stream([1, 4], [9]), stream(), stream([2, 3, 5, 6]), stream([7], [8])]
  const times: number[] = []
  for await (const { timestampMs } of inOrder(streams)) times.push(timestampMs)
  assert.deepEqual(times, [1, 2, 3, 4, 5, 6, 7, 8, 9])
})
