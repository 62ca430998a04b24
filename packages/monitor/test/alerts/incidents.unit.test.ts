import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { depthOf, explains, isCause, isFatal, isLasting, isOutage, isRoot } from '../../src/alerts/causes.ts'
import { Incidents } from '../../src/alerts/incidents.ts'
import type { AlertRecord } from '../../src/records.ts'
import { rules } from '../../src/rules/rules.ts'
import { alert } from '../alerts.ts'

/** A rule, optionally with its subject, and the seconds at which its alert is pending, fires and resolves. */
type Life = readonly [name: string, pending: number, firing: number, over: number]

/** Returns the notifications, one line for each time at which there are any. */
function notifications(lives: readonly Life[], silenced: readonly string[] = []): string[] {
  const incidents = new Incidents()
  const lines: string[] = []
  const seconds = lives.some(([, , , over]) => over > 999) ? 1_300 : 600
  for (let second = 0; second < seconds; second++) {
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
      lines.push(
        `${second} ${post[0]!.isUpdate ? 'update' : post[0]!.state}: ${post.map(({ fingerprint }) => fingerprint).join(', ')}`,
      )
  }
  return lines
}

test('two hung servers cause one notification and one resolution, whatever alerts follow', () => {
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

test('a full disk and the crashes that follow cause a single notification', () => {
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
      '202 update: BrokerDown broker-1',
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

test('silencing a failure does not suppress the notification of an outage', () => {
  for (const firing of [5, 10])
    assert.deepEqual(
      notifications(
        [
          ['BrokerDown broker-1', 0, 5, 999],
          ['UnderMinIsr', 0, firing, 999],
        ],
        ['BrokerDown broker-1'],
      ),
      [`${firing} firing: UnderMinIsr`],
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

const down: Life = ['BrokerDown 1', 0, 5, 999]
const brief: Life = ['BrokerDown 1', 0, 5, 20]
const [fires, resolves] = ['5 firing: BrokerDown 1', '20 resolved: BrokerDown 1']
const pair: Life[] = [
  ['ServerDown a', 0, 3, 20],
  ['ServerDown b', 0, 3, 20],
]
const ofPair = ['3 firing: ServerDown a, ServerDown b', '20 resolved: ServerDown a, ServerDown b']

// biome-ignore format: a table
const timelines: [title: string, lives: Life[], expected: string[], silenced?: string[]][] = [
  ['an outage within 20 s belongs to its cause', [down, ['UnderMinIsr', 24, 24, 999]], [fires, '26 update: BrokerDown 1']],
  ['an outage after 20 s is an escalation', [down, ['UnderMinIsr', 25, 25, 999]], [fires, '25 firing: UnderMinIsr']],
  ['other consequences have 90 s', [down, ['IsrShrinks', 94, 94, 999], ['SlowWrites', 95, 95, 999]], [fires, '95 firing: SlowWrites']],
  ['events within 90 s after the end are its aftermath', [brief, ['IsrShrinks', 109, 109, 999], ['SlowWrites', 110, 110, 999]], [fires, resolves, '110 firing: SlowWrites']],
  ['an aftermath is reported after 20 minutes', [brief, ['IsrShrinks', 10, 10, 9_999]], [fires, resolves, '1220 firing: IsrShrinks']],
  ['an outage after the resolution is new', [brief, ['UnderMinIsr', 21, 21, 999]], [fires, resolves, '21 firing: UnderMinIsr']],
  ['an outage during the recovery is not', [brief, ['UnderReplicated', 0, 9, 30], ['UnderMinIsr', 25, 25, 40]], [fires, '40 resolved: BrokerDown 1']],
  ['a pending consequence delays the resolution', [brief, ['UnderReplicated', 0, 999, 90]], [fires, '90 resolved: BrokerDown 1']],
  ['a crash loop pages once', [brief, ['UnderReplicated', 0, 1, 100], ['BrokerDown 1', 30, 35, 90]], [fires, '100 resolved: BrokerDown 1']],
  ['a cause that returns after the resolution pages again', [brief, ['BrokerDown 1', 21, 26, 999]], [fires, resolves, '26 firing: BrokerDown 1']],
  ['an incident lasts as long as any of its causes', [brief, ['BrokerDown 2', 0, 5, 30]], [`${fires}, BrokerDown 2`, '30 resolved: BrokerDown 1, BrokerDown 2']],
  ['the election that ends a double failure belongs to it', [...pair, ['LeaderChanged', 24, 24, 999]], ofPair],
  ['a later election does not', [...pair, ['LeaderChanged', 25, 25, 999]], [...ofPair, '25 firing: LeaderChanged']],
  ['a full disk explains a crash at any time, but only of its own process', [['BrokerDiskFull 1', 0, 0, 999], ['BrokerDown 1', 200, 200, 999], ['BrokerDown 2', 300, 300, 999]], ['7 firing: BrokerDiskFull 1', '300 firing: BrokerDown 2']],
  ['a crash explains only its own fatal errors', [down, ['UnrecoverableError 1', 9, 9, 999], ['UnrecoverableError 2', 9, 9, 999]], [fires, '9 firing: UnrecoverableError 2']],
  ['fatal errors wait for each other, and for nothing else', [['DataUnreadable a', 0, 0, 999], ['DataUnreadable b', 0, 2, 999], ['ConsumerStuck', 0, 1, 999], ['SlowWrites', 0, 999, 9]], ['1 firing: ConsumerStuck', '2 firing: DataUnreadable a, DataUnreadable b']],
  ['a disk that is full only briefly pages once, until its last fatal error is resolved', [['ServerDiskFull a', 0, 0, 6], ['DataUnreadable a', 0, 3, 300], ['NoSpaceLeft a', 0, 3, 310]], ['6 firing: DataUnreadable a, NoSpaceLeft a', '310 resolved: DataUnreadable a, NoSpaceLeft a']],
  ['an alert waits at most 7 s for its cause', [['UnderMinIsr', 0, 0, 999], ['BrokerDown 1', 0, 999, 99], ['NoLeader', 0, 999, 99]], ['7 firing: UnderMinIsr']],
  ['an alert waits neither for its consequences nor for unrelated causes', [['OfflinePartitions', 0, 0, 999], ['UnderMinIsr', 0, 5, 999], ['ServerDown a', 0, 999, 9], ['LeaderChanged', 0, 999, 9]], ['0 firing: OfflinePartitions']],
  ['the deepest cause leads, and critical consequences page nobody', [['UnderMinIsr', 0, 5, 999], ['DataUnreadable 1', 5, 5, 999], down], [fires]],
  ['an alert does not wait for a silenced cause', [['UnderMinIsr', 0, 1, 999], down], ['1 firing: UnderMinIsr'], ['BrokerDown 1']],
  ['a silenced cause takes no other with it', [down, ['BrokerDown 2', 0, 5, 9]], ['5 firing: BrokerDown 2', '9 resolved: BrokerDown 2'], ['BrokerDown 1']],
]
for (const [title, lives, expected, silenced] of timelines)
  test(title, () => assert.deepEqual(notifications(lives, silenced), expected))

test('a notification lists up to 20 consequences of its alert, and a restarted monitor resolves the alert without notifying it again', () => {
  const [now, cause] = [{ nowMs: 0, wallMs: 0 }, alert({})]
  for (const [count, last] of [
    [0, undefined],
    [20, 'NoLeader: server-1 is down'],
    [22, '… and 2 more'],
  ] as const) {
    const effects = Array.from({ length: count }, (_, i) => alert({ rule: 'NoLeader', fingerprint: `${i}` }))
    const incidents = new Incidents()
    const lines = incidents
      .update([cause, ...effects], now, () => false)[0]!
      .annotations.consequences?.split('\n')
    assert.deepEqual([lines?.length ?? 0, lines?.at(-1)], [Math.min(count, 21), last])
    const adopting = new Incidents()
    adopting.adopt(incidents.notified, 0)
    for (const next of [new Incidents(incidents.state), adopting]) {
      assert.deepEqual(
        next.update([cause], now, () => false),
        [],
      )
      assert.deepEqual(
        [next.update([], now, () => false).map(({ state }) => state), next.notified],
        [['resolved'], []],
      )
      next.update([], { ...now, nowMs: 90_000 }, () => false)
      assert.deepEqual(next.state, [])
    }
  }
})

test('a warning never suppresses a critical alert, and a disk that is not yet full suppresses no alerts', () => {
  const outage = alert({ rule: 'NoLeader', fingerprint: 'outage' })
  for (const cause of [alert({ severity: 'warning' }), alert({ rule: 'ServerDiskFull', value: 0.9 })])
    assert.equal(new Incidents().update([cause, outage], { nowMs: 0, wallMs: 0 }, () => false).length, 2)
})

test('the tables of causes name only rules that exist', () => {
  const source = readFileSync(new URL('../../src/alerts/causes.ts', import.meta.url), 'utf8')
  const names = new Set(source.match(/(?<=')[A-Z]\w+(?=')/g))
  assert.deepEqual([...names.difference(new Set(rules.map(({ name }) => name)))], [])
})

test('the table of which alerts suppress other alerts matches its snapshot', t => {
  const all = rules
    .map(({ name }) => alert({ rule: name, value: 100 }))
    .sort((a, b) => depthOf(a) - depthOf(b))
  const namesOf = (isSo: (one: AlertRecord) => boolean) =>
    all
      .filter(isSo)
      .map(({ rule }) => rule)
      .sort()
      .join(' ')
  const lines = [
    ...[isRoot, isFatal, isOutage, isLasting].map(isSo => `${isSo.name}: ${namesOf(isSo)}`),
    ...all.filter(isCause).map(cause => `${cause.rule} explains: ${namesOf(one => explains(cause, one))}`),
  ]
  t.assert.fileSnapshot(`${lines.join('\n')}\n`, join(import.meta.dirname, 'causes.txt'), {
    serializers: [String],
  })
})
