import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FetchSessions } from '../../src/replication/fetch-sessions.ts'
import { Partition } from '../../src/replication/partition.ts'

const sessionId = 7

/** A reader whose session has two partitions, in which it has caught up. */
function idleReader({ seesUncommitted }: { seesUncommitted: boolean }) {
  const logs = [0, 1].map(() => ({ highWatermark: 5, logStartOffset: 0 }))
  const partitions = logs.map(
    (log, partition) => new Partition(log as never, { brokerId: 1, topic: 'orders', partition } as never),
  )
  const sessions = new FetchSessions(1, () => sessionId - 1)
  let sessionEpoch = 0
  const open = ({ named = [] as number[], forgotten = [] as number[], currentLeaderEpoch = 4 } = {}) => {
    const positions = named.map(partition => ({ partition, currentLeaderEpoch, fetchOffset: 5 }))
    const request = {
      sessionId: sessionEpoch === 0 ? 0 : sessionId,
      sessionEpoch: sessionEpoch++,
      topics: [{ topic: 'orders', partitions: positions }],
      forgottenTopicsData: [{ topic: 'orders', partitions: forgotten }],
    }
    return sessions.open(request as never, false, () => '', 0)
  }
  /** Serves a request. Returns the partitions that it has looked at, with the high watermark that was last sent. */
  const fetch = (request?: Parameters<typeof open>[0], { isRead = true } = {}) => {
    const verdict = open(request)
    assert.ok(verdict.kind !== 'error')
    const seen = verdict.partitions.map(from => `${from.partition}@${from.lastHighWatermark}`)
    const readings = verdict.partitions.map(from => {
      from.lastHighWatermark = logs[from.partition]!.highWatermark
      from.lastLogStartOffset = logs[from.partition]!.logStartOffset
      return { from, partition: partitions[from.partition]!, isRead, hasMoved: false }
    })
    verdict.session.finish(readings, { seesUncommitted })
    return seen
  }
  fetch({ named: [0, 1] })
  return { open, fetch, partition: partitions[0]!, log: logs[0]! }
}

test('an append wakes the fetch of a follower, but not that of a consumer, which cannot read it yet', () => {
  for (const isFollower of [true, false]) {
    const { fetch, partition } = idleReader({ seesUncommitted: isFollower })
    partition.wake()
    assert.deepEqual(fetch(), isFollower ? ['0@5'] : [])
    assert.deepEqual(fetch(), [])
  }
})

test('a new high watermark, log start offset or role wakes the fetch of a consumer', () => {
  const changes: ((idle: ReturnType<typeof idleReader>) => unknown)[] = [
    ({ log }) => log.highWatermark++,
    ({ log }) => log.logStartOffset++,
    ({ partition }) => partition.stop(),
  ]
  for (const change of changes) {
    const idle = idleReader({ seesUncommitted: false })
    idle.partition.wake()
    change(idle)
    idle.partition.wake()
    assert.deepEqual(idle.fetch(), ['0@5'])
  }
})

test('a partition that has left the session no longer wakes it', () => {
  const { fetch, partition } = idleReader({ seesUncommitted: true })
  fetch({ forgotten: [0] })
  partition.wake()
  assert.deepEqual(fetch(), [])
})

test('a session subscribes to a partition once, and again only if its reader stays away for many changes', t => {
  const { fetch, partition } = idleReader({ seesUncommitted: true })
  const subscriptions = t.mock.method(partition, 'onChange').mock
  const changeAndFetch = (changes: number) => {
    for (let i = 0; i < changes; i++) partition.wake()
    assert.deepEqual(fetch(), ['0@5'])
  }
  for (let i = 0; i < 100; i++) changeAndFetch(3)
  assert.equal(subscriptions.callCount(), 0)
  changeAndFetch(100)
  changeAndFetch(1)
  assert.equal(subscriptions.callCount(), 1)
})

test('a partition that got no records for lack of room is read first in the next request', () => {
  const { fetch } = idleReader({ seesUncommitted: false })
  fetch({ named: [0, 1] }, { isRead: false })
  assert.deepEqual(fetch({ named: [0, 0] }), ['1@5', '0@5'])
})

test('a session serves one request at a time, so that no position changes under a read', () => {
  const { open } = idleReader({ seesUncommitted: false })
  assert.equal(open({ named: [0] }).kind, 'incremental')
  assert.deepEqual(open({ named: [0] }), { kind: 'error', error: 'wrong-epoch' })
})

test('a follower is sent the high watermark again in a new leader epoch, because it may have dropped a response', () => {
  const { fetch } = idleReader({ seesUncommitted: true })
  assert.deepEqual(fetch({ named: [0], currentLeaderEpoch: 4 }), ['0@5'])
  assert.deepEqual(fetch({ named: [0], currentLeaderEpoch: 5 }), ['0@-1'])
})
