import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import type { AlertRecord, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from '@vivarium/monitor'
import { nodeClock } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { History } from '../src/server/history/history.ts'
import { RecentHistory } from '../src/server/history/recent-history.ts'
import { StoredHistory } from '../src/server/history/stored-history.ts'
import { seriesOf } from '../src/web/series.ts'

// A page that has just started shows last night, too: it reads the monitor's topics.

const hourMs = 3_600_000
/** Last midnight or so, at the start of a step of the week's chart. */
const nightMs = Math.floor(Date.now() / (0.75 * hourMs)) * 0.75 * hourMs - 12 * hourMs

let cluster: TestCluster
let client: Cluster
let past: History

before(async () => {
  cluster = await startCluster()
  client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  past = new History(nodeClock, new StoredHistory(client), new RecentHistory())
  for (const topic of [
    'zookeeper-metrics',
    'kafka-metrics',
    'consumer-lag',
    'zookeeper-logs',
    'kafka-logs',
    'alerts-history',
  ])
    await cluster.createTopic(topic)
  const producer = new Producer(client)
  const write = (topic: string, ts: number, value: object, key: string | null = null) =>
    producer.send([{ topic, key, value: JSON.stringify(value), timestampMs: ts }])
  let writing: Promise<unknown>[] = []
  for (let ts = nightMs; ts < nightMs + 2 * hourMs; ts += 10_000) {
    const seconds = (ts - nightMs) / 1000
    for (const server of ['server-1', 'server-2']) {
      const isLeader = (server === 'server-1') === ts < nightMs + hourMs
      const role: MetricsRecord['role'] = isLeader ? 'leader' : 'follower'
      const look = { ts, server, cluster: 'c', role, values: { packets_received: seconds * 50 }, scrapeMs: 1 }
      writing.push(write('zookeeper-metrics', ts, look satisfies MetricsRecord))
    }
    writing.push(write('kafka-metrics', ts, { ts, cluster: 'c', written: seconds * 7 } as BrokersRecord))
    const entry = {
      ts,
      server: 'broker-1',
      level: 'INFO',
      class: 'Log',
      message: `Rolled ${seconds}`,
      template: 'r',
    }
    writing.push(write('kafka-logs', ts, entry as LogRecord))
    const isOffline = seconds > 1_200 && seconds < 1_800
    for (const group of isOffline ? ['other', 'shop'] : ['other', 'shop', 'interrupted']) {
      const progress = { written: seconds * 10, lag: seconds * 4 }
      writing.push(write('consumer-lag', ts, { ts, group, ...progress } as GroupRecord, group))
    }
    // The monitor does not write more at a time, either.
    await Promise.all(writing)
    writing = []
  }
  const alert = (id: string, state: AlertRecord['state'], ts: number) =>
    writing.push(write('alerts-history', ts, { id, state, ts, rule: 'LeaderChanged' } as AlertRecord))
  alert('early', 'firing', nightMs)
  alert('pending', 'pending', nightMs + hourMs)
  alert('fired', 'firing', nightMs + hourMs + 1_000)
  alert('over', 'resolved', nightMs + hourMs + 9_000)
  const late = { server: 'server-1', level: 'WARN', class: 'Log', message: 'Published late', template: 'l' }
  writing.push(write('zookeeper-logs', nightMs + 400_000, { ...late, ts: nightMs + 90_000 } as LogRecord))
  await Promise.all(writing)
  producer.stop()
})

after(async () => {
  await client?.close()
  await cluster?.stop()
})

test('charts of a past hour have its rates and its leaders', async () => {
  const range = { from: nightMs + hourMs / 2, to: nightMs + 1.5 * hourMs }
  const { samples, throughput } = await past.charts(range)
  for (const { ts } of [...samples, ...throughput]) assert.ok(ts >= range.from && ts <= range.to)
  assert.deepEqual(new Set(samples.map(({ requestsPerSecond }) => requestsPerSecond)), new Set([50]))
  assert.deepEqual(new Set(throughput.map(({ recordsPerSecond }) => recordsPerSecond)), new Set([7]))
  const leaders = samples.filter(({ role }) => role === 'leader')
  assert.deepEqual(
    leaders
      .filter(({ ts }) => ts < nightMs + hourMs)
      .map(({ server }) => server)
      .at(-1),
    'server-1',
  )
  assert.deepEqual(leaders.at(-1)?.server, 'server-2')
})

test('a server’s chart line has no gaps, wherever the time range begins', async () => {
  for (const shiftMs of [0, 7_000, 13_000]) {
    const from = nightMs + hourMs / 4 + shiftMs
    const { samples, stepMs } = await past.charts({ from, to: from + 1.5 * hourMs })
    const [, line] = seriesOf(samples, ['server-1'], one => one.requestsPerSecond, stepMs / 1000)
    assert.deepEqual(new Set(line), new Set([50]))
  }
})

test('charts of a week have no more points than those of an hour, and gaps where nothing was measured', async () => {
  const { samples, stepMs } = await past.charts({ from: nightMs - 100 * hourMs, to: nightMs + 20 * hourMs })
  assert.equal(stepMs, 0.75 * hourMs)
  assert.equal(samples.length, 2 * 3)
})

test('the log of a past time is found, also when the newest entries are later', async () => {
  const range = { from: nightMs + 60_000, to: nightMs + 119_000 }
  const query = { level: 'INFO', search: '', server: '', template: '', ...range } as const
  const logs = await past.logs(query)
  const { kinds } = logs.kinds(query)
  assert.deepEqual(
    kinds.map(({ message, count }) => [message, count]),
    [
      ['Published late', 1],
      ['Rolled 110', 6],
    ],
  )
  assert.equal(logs.entries(query)[0]?.message, 'Rolled 110')
})

test('the alerts of a past time are listed, without conditions that never became one', async () => {
  const alerts = await past.alerts({ from: nightMs + 1, to: nightMs + 2 * hourMs })
  assert.deepEqual(
    alerts.map(({ id }) => id),
    ['over', 'fired'],
  )
})

test('a group’s history shows its write rate, its read rate and its lag', async () => {
  const { points } = await past.group('shop', { from: nightMs + 600_000, to: nightMs + hourMs })
  assert.deepEqual(new Set(points.map(({ writtenPerSecond }) => writtenPerSecond)), new Set([10]))
  assert.deepEqual(new Set(points.map(({ readPerSecond }) => readPerSecond)), new Set([6]))
  assert.equal(points[0]!.lag, ((points[0]!.ts - nightMs) / 1000) * 4)
  assert.deepEqual((await past.group('unknown', { from: nightMs, to: nightMs + 60_000 })).points, [])
})

test('a group’s lines have a gap for the time in which it could not be sampled', async () => {
  const { points } = await past.group('interrupted', { from: nightMs + 600_000, to: nightMs + hourMs })
  const gaps = points.filter(({ lag }) => lag === null)
  assert.deepEqual(gaps, [
    { ts: nightMs + 1_799_999, lag: null, unknownLag: 0, writtenPerSecond: null, readPerSecond: null },
  ])
})

/** Asks for everything that an incident page shows. */
function loadIncidentPage(history: History, range: { from: number; to: number }) {
  return Promise.all([
    history.events(range),
    history.charts(range),
    history.notableLogs(range, range.from + 180_000),
  ])
}

test('repeated requests for a past time range read from Kafka only once', async t => {
  const requests = t.mock.method(client, 'broker')
  const range = { from: nightMs + 600_000, to: nightMs + 900_000 }
  const load = () => Promise.all([loadIncidentPage(past, range), past.group('shop', range)])
  const first = await load()
  assert.notEqual(requests.mock.callCount(), 0)
  requests.mock.resetCalls()
  assert.deepEqual(await load(), first)
  assert.equal(requests.mock.callCount(), 0)
})

test('a time range that is held in memory is not read from Kafka', async t => {
  const recent = new RecentHistory(nightMs)
  recent.addTransition({ id: 'first', ts: nightMs } as AlertRecord)
  for (let ts = nightMs; ts < nightMs + hourMs; ts += 6_000) {
    recent.addServer({ ts, server: 'server-1', role: 'leader', values: {} } as MetricsRecord)
    recent.addBrokers({ ts, written: ts } as BrokersRecord)
  }
  const requests = t.mock.method(client, 'broker')
  const history = new History(nodeClock, new StoredHistory(client), recent)
  const [, charts] = await loadIncidentPage(history, { from: nightMs + 60_000, to: nightMs + 360_000 })
  assert.deepEqual([charts.throughput.length, requests.mock.callCount()], [51, 0])
})

test('the last hour is searched behind a flood, also in exceptions, and the page says what it has thinned out', async () => {
  const startMs = Date.now() - 600_000
  const recent = new RecentHistory(startMs)
  const entry = { server: 'broker-1', class: 'Log', level: 'INFO' }
  const flood = Array.from({ length: 30_000 }, (_, n) => ({ message: `Fetched ${n}.`, template: 'f' }))
  const rare = {
    level: 'ERROR',
    message: 'Failed',
    template: 'e',
    stack: 'IOException: disk full\n  at write',
  }
  const entries = [rare, ...flood].map((own, n) => ({ ...entry, ...own, ts: startMs + n }) as LogRecord)
  await using producer = new Producer(client)
  await producer.send(
    entries.map(log => ({ topic: 'kafka-logs', value: JSON.stringify(log), timestampMs: log.ts })),
  )
  for (const log of entries) recent.addLog(log)
  const history = new History(nodeClock, new StoredHistory(client), recent)
  const find = async (search: string) => {
    const query = { level: 'INFO', search, server: '', from: Date.now() - hourMs, to: Date.now() } as const
    const { kinds, thinnedUntilMs, unsearchedUntilMs } = (await history.logs(query)).kinds(query)
    return [kinds.map(({ message }) => message), thinnedUntilMs !== undefined, unsearchedUntilMs]
  }
  assert.deepEqual(await find('DISK full'), [['Failed'], false, undefined])
  assert.deepEqual(await find('Fetched 7.'), [['Fetched 7.'], false, undefined])
  assert.deepEqual(await find('nowhere'), [[], false, undefined])
  assert.deepEqual(await find(''), [['Failed', 'Fetched 29999.'], true, undefined])
})

test('a critical alert is found behind a flood of warnings and of conditions that never fire', async () => {
  const from = Date.now() - 600_000
  const flood = ['firing', 'pending'].flatMap(state => Array(3_000).fill({ state, severity: 'warning' }))
  const changes = [{ state: 'firing', severity: 'critical' }, ...flood].map((own, n) => ({
    ...own,
    id: `a${n}`,
    ts: from + n,
  }))
  await using producer = new Producer(client)
  await producer.send(
    changes.map(alert => ({ topic: 'alerts-history', value: JSON.stringify(alert), timestampMs: alert.ts })),
  )
  const alerts = await past.alerts({ from, to: Date.now() })
  assert.deepEqual([alerts.length, alerts[0]!.id, alerts.at(-1)!.id], [2_000, 'a3000', 'a0'])
})

for (const [when, before, after] of [
  ['before', 0, 13_000],
  ['within', 12_000, 13_000],
] as const)
  test(`an entry ${when} a burst is found, although the monitor has published the burst a second later`, async () => {
    const startMs = Date.now() - (when === 'before' ? 6 : 4) * hourMs
    const recent = new RecentHistory(startMs)
    const flood = (length: number) => Array(length).fill({ level: 'INFO', message: 'Fetched', template: 'f' })
    const rare = { level: 'ERROR', message: 'Failed', template: 'e' }
    const entries = [...flood(before), rare, ...flood(after)].map(
      (own, n) =>
        ({ ...own, server: 'server-1', ts: startMs + (n >> 6), source: { offset: n } }) as LogRecord,
    )
    await using producer = new Producer(client)
    await producer.send(
      entries.map(log => ({
        topic: 'zookeeper-logs',
        value: JSON.stringify(log),
        timestampMs: startMs + 1_000,
      })),
    )
    for (const log of entries) recent.addLog(log)
    const query = {
      level: 'INFO',
      search: 'failed',
      server: '',
      from: startMs,
      to: startMs + hourMs,
    } as const
    const page = (await new History(nodeClock, new StoredHistory(client), recent).logs(query)).kinds(query)
    assert.deepEqual([page.entries, page.unsearchedUntilMs], [1, undefined])
  })
