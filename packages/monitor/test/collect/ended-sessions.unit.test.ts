import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EndedSessions, type SessionEnd } from '../../src/collect/zookeeper/ended-sessions.ts'
import { noActivity } from '../../src/collect/zookeeper/merge-activity.ts'
import { clientRecordsOf } from '../../src/publish/client-records.ts'

const end = (zxid: number, origin: Partial<SessionEnd> = {}): SessionEnd => ({
  zxid: BigInt(zxid),
  endedAtMs: 1,
  isExpired: true,
  timeoutMs: 4_000,
  ephemerals: 1,
  connectedAtMs: 0,
  ...origin,
})
const page = (through: number, ...ends: SessionEnd[]) => ({
  ends,
  through: BigInt(through),
  hasMore: false,
  hasGap: false,
})

test('an end waits for all servers, gets its last address, and is handed out once', () => {
  const sessions = new EndedSessions(undefined, 0)
  assert.equal(sessions.take(0), null)
  sessions.add('a', page(1), 0)
  sessions.add('b', page(9, end(5, { client: 'new', connectedAtMs: 2 })), 0)
  assert.deepEqual(sessions.take(0), [])
  sessions.add('a', page(9, end(5, { client: 'old', connectedAtMs: 1 })), 0)
  assert.deepEqual(
    sessions.take(0)!.map(({ client }) => client),
    ['new'],
  )
  const restarted = new EndedSessions(sessions.handedThrough, 1_000)
  restarted.add('a', page(12, end(5), end(11)), 0)
  assert.deepEqual(restarted.take(0), [end(11)])
})

test('ends do not wait for a server that is gone, and continue after the ensemble was restored', () => {
  const sessions = new EndedSessions('100', 0)
  sessions.add('gone', page(0x100), 0)
  sessions.add('a', page(3), 70_000)
  assert.deepEqual(sessions.take(70_000), [])
  sessions.add('a', page(5, end(4)), 80_000)
  assert.deepEqual(sessions.take(80_000), [end(4)])
})

test('in a storm, the counts of each address are exact, and the details are bounded', () => {
  const ends = Array.from({ length: 10_000 }, (_, i) =>
    end(i, i % 500 === 0 ? {} : { client: `10.0.0.${i % 500}` }),
  )
  const records = clientRecordsOf(noActivity, ends, 'c', 0)
  assert.deepEqual([records.length, records[0]!.client], [500, 'unknown'])
  assert.ok(records.every(({ expiredSessions }) => expiredSessions === 20))
  assert.equal(records.flatMap(({ endedSessions }) => endedSessions).length, 1_000)
})
