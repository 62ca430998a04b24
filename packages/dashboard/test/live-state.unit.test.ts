import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AlertRecord, BrokersRecord, GroupRecord, MetricsRecord } from '@vivarium/monitor'
import { LiveState } from '../src/server/live/live-state.ts'
import { summarize } from '../src/server/live/summarize.ts'

const state = () => new LiveState('c', [{ name: 'server-1', address: 'h:2181' }])
const metrics = (ts: number, values: Record<string, number>, role: MetricsRecord['role'] = 'leader') =>
  ({ ts, server: 'server-1', cluster: 'c', role, values, scrapeMs: 1 }) satisfies MetricsRecord
const alert = (id: string, kind: AlertRecord['state']) =>
  ({ id, fingerprint: 'f', rule: 'ServerDown', state: kind, ts: Number(id) }) as AlertRecord

test('an update contains the changes since the last one, and always the age of the data', () => {
  const s = state()
  s.setAlert('f', alert('1', 'firing'))
  assert.deepEqual(Object.keys(s.takeUpdate(5)).sort(), ['alerts', 'lastDataMs', 'nowMs', 'trouble'])
  assert.deepEqual(Object.keys(s.takeUpdate(6)).sort(), ['lastDataMs', 'nowMs', 'trouble'])
  s.addMetrics(metrics(7, {}))
  assert.equal(s.takeUpdate(9_000).lastDataMs, 7)
})

test('latency is the mean of the last interval, not since the start', () => {
  const s = state()
  s.addMetrics(metrics(1000, { cnt_latency: 1_000_000, sum_latency: 1_000_000 }))
  s.addMetrics(metrics(2000, { cnt_latency: 1_000_010, sum_latency: 1_002_000 }))
  assert.deepEqual(
    s.snapshot(0).samples.map(({ latencyMs }) => latencyMs),
    [null, 200],
  )
})

test('a restarted server counts from zero, and one that is down leaves a gap', () => {
  const s = state()
  s.addMetrics(metrics(1000, { packets_received: 100 }))
  s.addMetrics(metrics(2000, { packets_received: 150 }))
  s.addMetrics(metrics(3000, {}, 'down'))
  s.addMetrics(metrics(4000, { packets_received: 10 }))
  s.addMetrics(metrics(5000, { packets_received: 30 }))
  assert.deepEqual(
    s.snapshot(0).samples.map(({ role, requestsPerSecond }) => [role, requestsPerSecond]),
    [
      ['leader', null],
      ['leader', 50],
      ['down', null],
      ['leader', null],
      ['leader', 20],
    ],
  )
})

test('the rate of written records is zero, not negative, after a topic was deleted', () => {
  const s = state()
  for (const [ts, written] of [
    [1000, 100],
    [3000, 300],
    [4000, 50],
  ])
    s.setBrokers({ ts, written } as BrokersRecord)
  assert.deepEqual(s.snapshot(0).throughput, [
    { ts: 3000, recordsPerSecond: 100 },
    { ts: 4000, recordsPerSecond: 0 },
  ])
})

test('the live state’s snapshot is no larger after a day than after an hour', () => {
  const s = state()
  const size = () => JSON.stringify(s.snapshot(0)).length
  const run = (from: number, to: number) => {
    for (let second = from; second < to; second++) {
      s.addMetrics(metrics(1e12 + second * 1000, { packets_received: second }))
      s.setBrokers({ ts: 1e12 + second * 1000, written: second } as BrokersRecord)
      s.addHistory(alert(String(1e12 + second), 'firing'))
      if (second % 10 === 0) s.takeUpdate(0)
    }
  }
  run(0, 10_000)
  const before = size()
  run(10_000, 40_000)
  assert.ok(size() < before * 1.05, `${before} → ${size()}`)
})

test('alerts show their newest state, and the history shows each change once', () => {
  const s = state()
  s.setAlert('f', alert('1', 'firing'))
  for (const id of ['1', '2', '2']) s.addHistory(alert(id, 'firing'))
  s.addHistory(alert('3', 'pending'))
  assert.deepEqual(
    s.snapshot(0).history.map(({ id }) => id),
    ['2', '1'],
  )
  s.setAlert('f', alert('2', 'resolved'))
  assert.deepEqual(s.snapshot(0).alerts, [])
})

test('pages get messages of the same size for thousands of groups and alerts, and all are counted', () => {
  const messageAbout = (total: number) => {
    const s = state()
    for (let index = 0; index < total; index++) {
      const group = `g${index}`
      s.setGroup(group, { group, verdict: 'stuck' } as GroupRecord)
      s.setAlert(group, { ...alert(group, 'firing'), fingerprint: group })
      s.addHistory({ ...alert(String(index), 'firing'), fingerprint: group })
    }
    return summarize(s.takeUpdate(0))
  }
  const large = messageAbout(5_000)
  assert.deepEqual(large.consumers, { stuck: { count: 5_000, names: ['g0', 'g1', 'g2'] } })
  assert.equal(large.alerts!.length + large.unlisted!['firing ServerDown']!, 5_000)
  assert.ok(JSON.stringify(large).length < JSON.stringify(messageAbout(50)).length * 1.1)
})

test('a critical alert is listed, however many warnings have its name', () => {
  const s = state()
  for (let index = 0; index < 50; index++) {
    const severity = index === 25 ? 'critical' : 'warning'
    s.setAlert(`${index}`, {
      ...alert(`${index}`, 'firing'),
      fingerprint: `${index}`,
      severity,
      startsAt: index,
    })
  }
  assert.ok(summarize(s.takeUpdate(0)).alerts!.some(({ severity }) => severity === 'critical'))
})

test('the charts of the last minutes have a point every five seconds, and every change of the role', () => {
  const s = state()
  for (const [ts, cnt_latency, role] of [
    [1_000, 0, 'leader'],
    [2_000, 10, 'leader'],
    [3_000, 10, 'looking'],
    [4_000, 20, 'leader'],
    [6_000, 30, 'leader'],
  ] as const)
    s.addMetrics(metrics(ts, { cnt_latency, sum_latency: cnt_latency * 3 }, role))
  assert.deepEqual(
    s.charts().samples.map(({ ts, role, latencyMs }) => [ts, role, latencyMs]),
    [
      [1_000, 'leader', 3],
      [3_000, 'looking', null],
      [4_000, 'leader', 3],
      [6_000, 'leader', 3],
    ],
  )
})

test('the dashboard’s own broker pings take precedence over older samples from the monitor', () => {
  const s = state()
  const record = { ts: 1, written: 0, brokers: [0, 1, 2].map(id => ({ id, isUp: true })) }
  s.setBrokers(record as BrokersRecord)
  s.setAnswers(
    new Map([
      [1, { isUp: false, silentMs: 0 }],
      [2, { isUp: true, silentMs: 4_000 }],
    ]),
  )
  s.setBrokers({ ...record, ts: 2 } as BrokersRecord)
  const shown = [
    { id: 0, isUp: true },
    { id: 1, isUp: false },
    { id: 2, isUp: true, silentMs: 4_000 },
  ]
  assert.deepEqual(s.takeUpdate(0).brokers!.brokers, shown)
  s.setAnswers(new Map())
  assert.deepEqual(s.takeUpdate(0).brokers!.brokers, record.brokers)
})

test('the status of the monitor replaces stale topics, until they have caught up', () => {
  const s = state()
  s.addMetrics(metrics(1_000, {}))
  const status = {
    cluster: 'c',
    ageMs: 0,
    servers: [metrics(60_000, {}, 'down')],
    brokers: null,
    version: '1',
  }
  const shown = () => {
    const { servers, alerts, lastDataMs } = s.snapshot(0)
    return [servers[0]!.metrics!.role, alerts.length, lastDataMs]
  }
  s.setStatus({ ...status, alerts: [alert('1', 'firing')], history: [] }, 60_000)
  s.setStatus(status, 61_000)
  assert.deepEqual(shown(), ['down', 1, 61_000])
  s.setStatus(null, 62_000)
  s.addMetrics(metrics(6_000, {}))
  assert.deepEqual(shown(), ['down', 1, 61_000], 'a buffered record is older than the status')
  s.addMetrics(metrics(65_000, {}))
  assert.deepEqual(shown(), ['leader', 0, 65_000])
})

test('new samples are still accepted after the monitor’s clock was set back', () => {
  const s = state()
  s.addMetrics(metrics(3_600_000, {}))
  s.addMetrics(metrics(1_000, {}, 'down'))
  assert.equal(s.snapshot(0).servers[0]!.metrics!.role, 'down')
})

test('the time of the last backup stays known while all brokers are down', () => {
  const live = state()
  live.setBrokers({ ts: 1, brokers: [{ id: 0, isUp: true, lastBackupMs: 500 }] } as BrokersRecord)
  live.setBrokers({ ts: 2, brokers: [{ id: 0, isUp: false }] } as BrokersRecord)
  assert.equal(live.snapshot(3).brokers?.lastBackupMs, 500)
})
