import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk } from '@vivarium/platform/node'
import { AlertQueue } from '../../src/alerts/alert-queue.ts'
import { parseAlertSettings } from '../../src/alerts/alert-settings.ts'
import { withLink } from '../../src/alerts/annotate.ts'
import { bodyFor, mailFor } from '../../src/alerts/forms.ts'
import { acknowledgementKey, diagnose, outageOf } from '../../src/alerts/impact.ts'
import { Incidents } from '../../src/alerts/incidents.ts'
import { isMatch } from '../../src/alerts/matching.ts'
import { Notifier } from '../../src/alerts/notifier.ts'
import type { MonitorConfig } from '../../src/config.ts'
import { dashboardRequests } from '../../src/dashboard-requests.ts'
import { Journal, type JournalPage } from '../../src/journal.ts'
import type { AlertRecord, BrokersRecord } from '../../src/records.ts'
import { GroupHistory } from '../../src/rules/groups/group-history.ts'
import { alert } from '../alerts.ts'

const about = (rule: string, value: number, labels: Record<string, string> = {}, summary = rule) =>
  alert({
    rule,
    value,
    labels: { cluster: 'c', ...labels },
    id: summary,
    fingerprint: [rule, ...Object.values(labels)].join('.'),
    annotations: { summary, advice: '', runbook: '' },
  })
const down = (broker: string) =>
  about(
    'BrokerDown',
    1,
    { broker },
    `${broker} is down (connect ECONNREFUSED 10.0.0.1:9092); it has replicas`,
  )

function twoBrokersDown(): AlertRecord[] {
  const brokers = { partitions: 2, underMinIsr: { count: 2, names: ['shop.orders-0', 'mail-1-0'] } }
  const open = [down('broker-1'), down('broker-2'), { ...about('UnderMinIsr', 2), state: 'pending' as const }]
  return new Incidents().update(open, { nowMs: 0, wallMs: 0, brokers: brokers as BrokersRecord }, () => false)
}

test('every notification format states the impact, then the cause, and links to the incident', () => {
  const sent = twoBrokersDown().map(one => withLink(one, 'https://example.org/kafka/'))
  const impact = 'Writes with acks=all fail on all 2 partitions'
  const cause = 'broker-1 is down (connection refused), broker-2 is down (connection refused)'
  const link = 'https://example.org/kafka/incidents/BrokerDown.broker-1-1000'
  const { subject, text } = mailFor(sent)
  assert.equal(subject, `[FIRING] ${impact}: BrokerDown (critical, c)`)
  assert.ok(text.startsWith(`${impact}\nCause: ${cause}\n\n${link}\n`), text)
  const body = (form: Parameters<typeof bodyFor>[0]) => bodyFor(form, sent, '', 0)
  assert.partialDeepStrictEqual(body('slack'), {
    text: `Firing: *${impact}* (critical, c)\nBrokerDown: ${cause}\n<${link}|Open the incident>`,
  })
  assert.partialDeepStrictEqual(body('pagerduty'), {
    links: [{ href: link }],
    payload: { summary: `${impact}. Cause: ${cause}` },
  })
  const posted = { generatorURL: link, annotations: { impact, cause, link } }
  assert.partialDeepStrictEqual(body('alertmanager-api'), [posted])
  assert.partialDeepStrictEqual(body('alertmanager'), {
    externalURL: 'https://example.org/kafka',
    alerts: [posted],
  })
})

test('a notification names the broadest failure as the impact, and the root alert as the cause', () => {
  const outage = (offline: number, underMinIsr: number) =>
    outageOf([about('OfflinePartitions', offline), about('UnderMinIsr', underMinIsr)], 10)
  assert.equal(outage(10, 10), 'Kafka is down: nothing can be read or written')
  assert.equal(outage(3, 3), 'Reads and writes fail on 3 of 10 partitions')
  assert.equal(outage(3, 8), 'Writes with acks=all fail on 8 of 10 partitions; 3 cannot be read')
  assert.equal(outageOf([down('broker-1'), about('UnderReplicated', 4)], 10), null)
  const disk = about('BrokerDiskFull', 1, { broker: 'broker-1' })
  const stuck = about('ConsumerStuck', 7, { group: 'billing' })
  const open = [stuck, about('UnderMinIsr', 4), down('broker-1'), disk]
  for (const one of open.slice(1)) assert.deepEqual(diagnose(one, open, 10).causes, [disk], one.rule)
  assert.deepEqual(diagnose(stuck, open, 10), {
    impact: 'Group billing makes no progress: 7 records are waiting',
    causes: [stuck],
    effects: [],
  })
})

test('high latency during a failover is not reported as an impact until its alert fires', () => {
  const cause = down('broker-1')
  const impactWith = (...slow: AlertRecord[]) =>
    diagnose(cause, [about('UnderReplicated', 4), ...slow], 10).impact
  const pending: AlertRecord = {
    ...about('SlowWrites', 900, { broker: 'broker-2' }),
    state: 'pending',
    firedAt: null,
  }
  assert.equal(impactWith(pending), 'Reads and writes continue, with a replica missing on 4 of 10 partitions')
  assert.equal(
    impactWith(pending, about('SlowWrites', 600, { broker: 'broker-3' })),
    'Writes to Kafka are slow',
  )
})

test('alerts are routed by topic, group and severity', () => {
  const routed = (match: unknown, one: AlertRecord) => {
    const text = JSON.stringify({ receivers: [{ url: 'http://example.org', match }] })
    return isMatch(parseAlertSettings(text, 'alerts.json').receivers[0]!.match!, one)
  }
  const outage = twoBrokersDown()[0]!
  const stuck = about('ConsumerStuck', 1, { group: 'shop.billing' })
  for (const topic of ['shop.*', 'mail-1', ['x', '*.ord*s']]) assert.ok(routed({ topic }, outage), `${topic}`)
  for (const topic of ['shop', 'mail', 'shop?orders', 'shop.o*.orders'])
    assert.ok(!routed({ topic }, outage), topic)
  assert.ok(routed({ topic: 'unnamed' }, { ...outage, topics: ['a', '*'] }))
  assert.ok(routed({ group: 'shop.*', severity: 'critical' }, stuck))
  assert.ok(!routed({ group: 'shop.*', severity: ['info', 'warning'] }, stuck))
  assert.ok(!routed({ group: '*' }, outage))
  assert.throws(() => routed({ topics: 'a' }, outage), /receivers\.0\.match .*"topics"/)
})

/** A notifier with one Slack receiver, whose time the test moves. */
async function notifierWith(notified: AlertRecord[], receiver: object = {}, incidents = new Incidents()) {
  let nowMs = 0
  const posts: string[] = []
  const clock = {
    ...nodeClock,
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    after: (ms: number, task: () => void) => {
      const immediate = ms <= 100 ? setImmediate(task) : undefined
      return { cancel: () => clearImmediate(immediate) }
    },
  }
  const missing = () => Promise.reject(Object.assign(new Error('missing'), { code: 'ENOENT' }))
  const disk = { ...nodeDisk, stat: async () => null, readFile: missing, replaceFile: async () => {} }
  const post = async ({ body }: { body: string }) => {
    posts.push(JSON.parse(body).text.split(':')[0])
    return { status: 200, text: '' }
  }
  const receivers = [{ url: 'http://example.org', form: 'slack', minimum: 'info', ...receiver }]
  const config = { cluster: 'c', stateDirectory: 'state', receivers } as MonitorConfig
  const notifier = new Notifier(
    config,
    { clock, disk, log: silentLog, transport: { post } } as never,
    [],
    sent => incidents.successorsOf(sent),
  )
  await notifier.reload(() => notified)
  const postsAt = async (minute: number) => {
    nowMs = minute * 60_000
    notifier.receivers.deliver()
    for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate)
    return posts.splice(0)
  }
  return { notifier, postsAt }
}

test('a critical alert is repeated every hour, until somebody acknowledges its incident', async () => {
  const sent = twoBrokersDown()
  const { notifier, postsAt } = await notifierWith([...sent, alert({ severity: 'warning' })])
  assert.deepEqual(await postsAt(0), ['Firing', 'Firing'])
  assert.deepEqual(await postsAt(59), [])
  assert.deepEqual(await postsAt(60), ['Still firing'])
  assert.deepEqual(await postsAt(119), [])
  notifier.setSilence(acknowledgementKey(sent[1]!), { until: 1e12, note: 'anna' }, 1, 'topic')
  assert.deepEqual(await postsAt(300), [])
  assert.ok(!sent.some(notifier.isSilenced))
  notifier.setSilence(acknowledgementKey(sent[1]!), null, 2, 'topic')
  assert.deepEqual(await postsAt(301), ['Still firing'])
  const quiet = await notifierWith(sent, { remindMinutes: 0 })
  assert.deepEqual([await quiet.postsAt(0), await quiet.postsAt(600)], [['Firing'], []])
  const other = await notifierWith(sent, { match: { topic: ['other'] } })
  assert.deepEqual([await other.postsAt(0), await other.postsAt(600)], [[], []])
})

test('the reminders of an alert that has ended stop once the alerts in its place are handled', async () => {
  const [first, second] = [down('broker-1'), down('broker-2')]
  const crashedAgain = { ...first, startsAt: 5_000 }
  const cases = [
    { sent: [first], left: crashedAgain, key: acknowledgementKey(crashedAgain) },
    { sent: [first, second], left: second, key: second.fingerprint },
  ]
  for (const { sent, left, key } of cases) {
    const incidents = new Incidents()
    const update = (nowMs: number, open: AlertRecord[]) =>
      incidents.update(open, { nowMs, wallMs: nowMs }, () => false)
    const { notifier, postsAt } = await notifierWith(update(0, sent), {}, incidents)
    assert.deepEqual(await postsAt(0), ['Firing'])
    notifier.setSilence(key, { until: 1e12, note: '' }, 1, 'topic')
    assert.deepEqual(await postsAt(60), ['Still firing'], 'broker-1 is still down')
    update(5_000, [left])
    assert.deepEqual(await postsAt(120), [], key)
    notifier.setSilence(key, null, 2, 'topic')
    assert.deepEqual(await postsAt(180), ['Still firing'])
  }
})

test('an outage is notified and repeated once all its causes are silenced, unless it is handled too', async () => {
  const [first, second, outage] = [down('broker-1'), down('broker-2'), about('OfflinePartitions', 2)]
  const causes = [first.fingerprint, second.fingerprint]
  const cases = [
    { keys: causes, released: ['OfflinePartitions'], reminders: ['Still firing'] },
    { keys: [first.fingerprint], released: [], reminders: ['Still firing'] },
    { keys: [...causes, outage.fingerprint], released: [], reminders: [] },
    { keys: [...causes, acknowledgementKey(outage)], released: [], reminders: [] },
    { keys: [...causes, acknowledgementKey(first)], released: [], reminders: [] },
  ]
  for (const { keys, released, reminders } of cases) {
    const incidents = new Incidents()
    const open = [first, second, outage]
    const notified = incidents.update(open, { nowMs: 0, wallMs: 0 }, () => false)
    const { notifier, postsAt } = await notifierWith(notified, {}, incidents)
    const update = (nowMs: number, alerts: AlertRecord[]) =>
      incidents.update(alerts, { nowMs, wallMs: nowMs }, notifier.isSilenced, notifier.isAcknowledged)
    assert.deepEqual(await postsAt(0), ['Firing'])
    for (const key of keys) notifier.setSilence(key, { until: 1e12, note: '' }, 1, 'topic')
    notified.push(...update(1_000, open), ...update(2_000, open))
    assert.deepEqual(
      notified.slice(2).map(({ rule }) => rule),
      released,
      keys.join(),
    )
    await postsAt(1)
    assert.deepEqual(await postsAt(61), reminders, keys.join())
    assert.equal(update(3_000, []).filter(({ state }) => state === 'resolved').length, notified.length)
  }
})

test('a silenced reminder does not hold up the resolution', () => {
  const isSilenced = ({ state }: AlertRecord) => state === 'firing'
  const queue = new AlertQueue([alert({ isReminder: true })])
  const resolved = alert({ state: 'resolved' })
  queue.add([resolved], isSilenced)
  assert.deepEqual(queue.next(0, 50, isSilenced), [resolved])
})

test('older records in the silences topic do not undo a change that the dashboard sent directly', async () => {
  const { notifier } = await notifierWith([])
  const silence = { until: 1e12, note: '' }
  const isSilencedAfter = (...change: [typeof silence | null, number, 'topic' | 'dashboard']) => {
    notifier.setSilence('ServerDown', ...change)
    return notifier.isSilenced(alert({}))
  }
  assert.ok(isSilencedAfter(silence, 10, 'dashboard'))
  assert.ok(isSilencedAfter(null, 5, 'topic'))
  assert.ok(!isSilencedAfter(null, 20, 'dashboard'))
  assert.ok(!isSilencedAfter(silence, 10, 'topic'))
  assert.equal(notifier.silencesToSave.length, 1)
  assert.ok(isSilencedAfter(silence, 30, 'topic'))
})

test('the journal is paginated, limits each kind of record, and ignores cursors from before a restart', () => {
  const journal = new Journal('1')
  journal.add('alert', alert({}))
  for (let ts = 0; ts < 100; ts++) journal.add('log', { ts, message: 'x'.repeat(100_000) } as never)
  const entries: JournalPage['entries'] = []
  let page: JournalPage = { entries: [], cursor: '0:50', hasMore: true }
  while (page.hasMore) {
    page = JSON.parse(journal.read(page.cursor))
    assert.ok(page.entries.length < 15)
    entries.push(...page.entries)
  }
  assert.deepEqual([entries[0]!.kind, entries.at(-1)!.record.ts], ['alert', 99])
  assert.ok(entries.length > 30 && entries.length < 45)
  assert.deepEqual(JSON.parse(journal.read(page.cursor)).entries, [])
})

test('a silence request from a browser is rejected, and any other silence request needs localhost, a client certificate or the token', async () => {
  const service = { readJournal: () => '{}', setSilence: async () => {} }
  const status = async (access: object, request: object, body = '{"key":"a","silence":null,"ts":1}') => {
    const asked = { query: new URLSearchParams(), authorization: null, remoteHost: '192.0.2.1', ...request }
    const chunks = ReadableStream.from([Buffer.from(body)])
    return (await dashboardRequests(service, access)('/silences', asked, chunks))!.status
  }
  const local = { remoteHost: '127.0.0.1' }
  assert.equal(await status({}, local), 200)
  assert.equal(await status({ tls: { ca: 'pem' } }, {}), 200)
  assert.equal(await status({ token: 'secret' }, { authorization: 'Bearer secret' }), 200)
  assert.equal(await status({ token: 'secret' }, local), 403)
  assert.equal(await status({ tls: {} }, {}), 403)
  assert.equal(await status({}, { ...local, origin: 'http://example.org' }), 403)
  assert.equal(await status({}, local, '{'), 400)
  assert.equal(await status({}, local, ' '.repeat(9_000)), 413)
})

test('a group or member counts as stalled after 30 seconds without a commit, unless it usually commits that rarely', () => {
  const stalledAt = (seconds: number, committed: (second: number) => number[]) => {
    const history = new GroupHistory()
    for (let second = 0; second <= seconds; second += 5) {
      const offsets = committed(second).map(
        (at, i) => [`t ${i}`, { committed: at, start: 0, end: 1e6 }] as const,
      )
      history.add({ ts: second * 1000, members: 2, partitions: new Map(offsets) })
    }
    return history.stalledMs([['t 0'], ['t 1', 't 2']]) / 1000
  }
  assert.equal(
    stalledAt(120, second => [Math.min(second, 100)]),
    0,
  )
  assert.equal(
    stalledAt(130, second => [Math.min(second, 100)]),
    30,
  )
  assert.equal(
    stalledAt(130, second => [Math.min(second, 100), second]),
    30,
  )
  assert.equal(
    stalledAt(130, second => [second, second, 0]),
    0,
  )
  assert.equal(
    stalledAt(950, second => [Math.floor(second / 240)]),
    0,
  )
})
