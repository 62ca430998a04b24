// A list that is cut short keeps what matters most.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AlertRecord, MetricsRecord } from '@vivarium/monitor'
import type { ClusterEvent } from '../src/api/history.ts'
import { importantEvents } from '../src/api/important-events.ts'
import { maxRecentAlertChanges } from '../src/api/limits.ts'
import { RecentHistory } from '../src/server/history/recent-history.ts'
import { sampleOf } from '../src/server/history/samples.ts'
import { LiveState } from '../src/server/live/live-state.ts'

function historyOf(...severities: AlertRecord['severity'][]): readonly AlertRecord[] {
  const state = new LiveState('c', [])
  for (const [ts, severity] of severities.entries())
    state.addHistory({ id: `${ts}`, ts, severity, state: 'firing' } as AlertRecord)
  return state.history
}

test('a flood of warnings does not push a critical alert out of the history', () => {
  const history = historyOf('critical', ...Array(400).fill('warning'))
  assert.deepEqual([history.length, history[0]!.ts, history.at(-1)!.ts], [maxRecentAlertChanges, 400, 0])
})

test('old critical alerts do not keep a new warning out of the history', () => {
  assert.equal(historyOf(...Array(400).fill('critical'), 'warning')[0]!.severity, 'warning')
})

test('a short list of events has the outages and the changes, in the order of time', () => {
  const kinds: Omit<ClusterEvent, 'ts' | 'text'>[] = [
    { kind: 'config' },
    { kind: 'alert', severity: 'critical' },
    ...Array(10).fill({ kind: 'alert', severity: 'warning' }),
    { kind: 'resolved', severity: 'critical' },
  ]
  const events = kinds.map((event, ts) => ({ ...event, ts, text: '' }))
  assert.deepEqual(
    importantEvents(events, 3).map(({ ts }) => ts),
    [0, 1, 11],
  )
})

test('the samples in memory keep the values of every chart', () => {
  const records = [1, 2].map(n => {
    const counters = ['packets_received', 'cnt_latency', 'sum_latency', 'cnt_fsynctime', 'sum_fsynctime']
    const values = Object.fromEntries([...counters, 'num_alive_connections'].map(name => [name, n]))
    return { ts: n * 1_000, server: 'server-1', role: 'leader', values } as MetricsRecord
  })
  const recent = new RecentHistory()
  for (const record of records) recent.addServer(record)
  assert.deepEqual(sampleOf(recent.servers[1]!, recent.servers[0]!), sampleOf(records[1]!, records[0]!))
})
