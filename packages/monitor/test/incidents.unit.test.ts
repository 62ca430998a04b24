import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Incidents } from '../src/alerts/incidents.ts'
import type { AlertRecord } from '../src/records.ts'
import { rules } from '../src/rules/rules.ts'
import { alert } from './alerts.ts'

/** A rule, optionally with its subject, and the seconds at which its alert is pending, fires and resolves. */
type Life = readonly [name: string, pending: number, firing: number, over: number]

/** Returns the notifications, one line for each time at which there are any. */
function notifications(lives: readonly Life[], silenced: readonly string[] = []): string[] {
  const incidents = new Incidents()
  const lines: string[] = []
  for (let second = 0; second < 600; second++) {
    const open = lives
      .filter(([, pending, , over]) => second >= pending && second < over)
      .map(([name, , firing]) => {
        const [rule = '', server] = name.split(' ')
        const { severity } = rules.find(one => one.name === rule)!
        const labels = server === undefined ? {} : { server }
        return alert({
          rule,
          labels,
          severity,
          fingerprint: name,
          value: 1,
          state: second < firing ? 'pending' : 'firing',
        })
      })
    const isSilenced = ({ fingerprint }: AlertRecord) => silenced.includes(fingerprint)
    const sent = incidents
      .update(open, { nowMs: second * 1000, wallMs: 0 }, isSilenced)
      .filter(one => !isSilenced(one))
    for (const [, post] of Map.groupBy(sent, one => `${one.state} ${one.incident ?? one.fingerprint}`))
      lines.push(`${second} ${post[0]!.state}: ${post.map(({ fingerprint }) => fingerprint).join(', ')}`)
  }
  return lines
}

test('two hung servers are one notification and one resolution, whatever is noticed afterwards', () => {
  assert.deepEqual(
    notifications([
      ['ServerDown a', 0, 3, 60],
      ['ServerDown b', 1, 4, 61],
      ['QuorumAtRisk', 0, 3, 63],
      ['NoLeader', 1, 11, 62],
      ['QuorumLost c', 10, 13, 73],
      ['LeaderUnavailable c', 66, 66, 366],
      ['SessionLost broker-1', 70, 70, 370],
    ]),
    ['4 firing: ServerDown a, ServerDown b', '63 resolved: ServerDown a, ServerDown b'],
  )
})

test('a full disk is one notification, with the crashes that follow', () => {
  assert.deepEqual(
    notifications([
      ['ServerDiskFull a', 0, 0, 100],
      ['BrokerDiskFull broker-1', 3, 3, 100],
      ['ServerDown a', 30, 33, 105],
      ['BrokerDown broker-1', 15, 20, 110],
      ['DataUnreadable a', 30, 30, 105],
    ]),
    [
      '7 firing: ServerDiskFull a, BrokerDiskFull broker-1',
      '110 resolved: ServerDiskFull a, BrokerDiskFull broker-1',
    ],
  )
})

test('a warning that follows from a failure is sent with it, and on its own if the failure resolves in time', () => {
  assert.deepEqual(
    notifications([
      ['ServerDown a', 0, 3, 9],
      ['LeaderChanged', 0, 1, 14],
    ]),
    ['3 firing: ServerDown a, LeaderChanged', '9 resolved: ServerDown a, LeaderChanged'],
  )
  assert.deepEqual(
    notifications([
      ['ServerDown a', 0, 3, 2],
      ['LeaderChanged', 0, 1, 7],
    ]),
    ['2 firing: LeaderChanged', '7 resolved: LeaderChanged'],
  )
})

test('a later failure, a later outage and an unrelated alert each get a notification', () => {
  assert.deepEqual(
    notifications([
      ['BrokerDown broker-1', 0, 5, 999],
      ['ConsumerStuck', 0, 8, 999],
      ['BrokerDown broker-2', 100, 105, 999],
      ['OfflinePartitions', 200, 215, 999],
    ]),
    [
      '5 firing: BrokerDown broker-1',
      '8 firing: ConsumerStuck',
      '105 firing: BrokerDown broker-2',
      '215 firing: OfflinePartitions',
    ],
  )
})

test('a consequence that outlasts its cause is announced before the cause is resolved', () => {
  assert.deepEqual(
    notifications([
      ['BrokerDown broker-1', 0, 5, 20],
      ['OfflinePartitions', 0, 15, 200],
    ]),
    [
      '5 firing: BrokerDown broker-1',
      '50 firing: OfflinePartitions',
      '50 resolved: BrokerDown broker-1',
      '200 resolved: OfflinePartitions',
    ],
  )
})

test('a silenced failure hides no outage', () => {
  assert.deepEqual(
    notifications(
      [
        ['BrokerDown broker-1', 0, 5, 999],
        ['UnderMinIsr', 0, 10, 999],
      ],
      ['BrokerDown broker-1'],
    ),
    ['10 firing: UnderMinIsr'],
  )
})

test('the new leader is announced even if its election takes longer than the notification', () => {
  assert.deepEqual(
    notifications([
      ['ServerDown a', 0, 3, 999],
      ['LeaderChanged', 3, 4, 999],
    ]),
    ['4 firing: ServerDown a, LeaderChanged'],
  )
  assert.deepEqual(
    notifications([
      ['ServerDown a', 0, 3, 999],
      ['LeaderChanged', 8, 9, 999],
    ]),
    ['3 firing: ServerDown a', '9 firing: LeaderChanged'],
  )
})

test('a resolved incident does not absorb the consequences of the next one', () => {
  const second = notifications([
    ['ServerDown a', 0, 3, 9],
    ['ServerDown b', 40, 43, 999],
    ['LeaderChanged', 40, 41, 999],
  ])[2]
  assert.equal(second, '43 firing: ServerDown b, LeaderChanged')
})
