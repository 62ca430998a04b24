import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import { sleep } from '@vivarium/platform'
import { World } from '../../../simulator/src/index.ts'
import { ReplicaFetcher } from '../../src/replication/replica-fetcher.ts'

/** Follows a leader for some minutes. `codeAt` is its answer to a fetch at a time. */
async function follow(minutes: number, codeAt: (elapsedMs: number) => number) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const startMs = clock.monotonicMs()
  const warnings: string[] = []
  const fetchTimesMs: number[] = []
  const request = async (_leader: number, { name }: { name: string }, _version: unknown, body: never) => {
    await sleep(clock, 50)
    if (name === 'ListOffsets') {
      const { timestamp } = (body as { topics: [{ partitions: [{ timestamp: number }] }] }).topics[0]
        .partitions[0]
      return { topics: [{ partitions: [{ errorCode: 0, offset: timestamp === -1 ? 20 : 0 }] }] }
    }
    fetchTimesMs.push(clock.monotonicMs() - startMs)
    const fetched = {
      ...{ partitionIndex: 0, errorCode: codeAt(fetchTimesMs.at(-1)!), records: null },
      ...{ divergingEpoch: { epoch: -1 }, highWatermark: 10, logStartOffset: 0 },
    }
    return {
      errorCode: 0,
      sessionId: 0,
      responses: [{ topic: 'orders', topicId: ZERO_UUID, partitions: [fetched] }],
    }
  }
  const log = { warn: (message: string) => warnings.push(message), error: assert.fail }
  const options = {
    broker: { id: 2, epoch: 1 },
    channels: { request },
    clock,
    log,
    waitMs: 500,
    backoffMs: 1_000,
  }
  const fetcher = new ReplicaFetcher({ leader: 1, id: 0 }, options as never)
  const offsets = { logStartOffset: 0, logEndOffset: 10, safeOffset: 10 }
  fetcher.add({
    ...{ topic: 'orders', partition: 0, leaderEpoch: 1, isLeader: false, followHighWatermark() {} },
    log: { name: 'orders-0', topicId: null, leaderEpochs: { latest: 0 }, ...offsets },
  } as never)
  await world.pass(minutes * 60_000)
  fetcher.stop()
  return { warnings, fetchTimesMs }
}

for (const name of ['OFFSET_OUT_OF_RANGE', 'TOPIC_AUTHORIZATION_FAILED'] as const)
  test(`a follower that keeps getting ${name} says so once a minute, and backs off`, async () => {
    const { warnings, fetchTimesMs } = await follow(2, () => errorCode[name])
    assert.equal(warnings.length, 2)
    assert.match(warnings[0]!, new RegExp(`orders-0.*offset 10 .*${name}.*Fix: `))
    assert.ok(fetchTimesMs.filter(timeMs => timeMs > 60_000).length < 120)
  })

test('refusals that end within seconds cause no warning, however often they recur', async () => {
  const { warnings } = await follow(2, elapsedMs =>
    elapsedMs % 30_000 < 20_000 ? errorCode.NOT_LEADER_OR_FOLLOWER : errorCode.NONE,
  )
  assert.deepEqual(warnings, [])
})
