import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type RaisedAlert, raisedAlerts } from '@vivarium/kafka-client/monitoring'
import { parseAlertSettings } from '../../src/alerts/alert-settings.ts'
import { Story } from '../scenes.ts'

const errors: RaisedAlert = {
  name: 'ManyErrors',
  labels: { server: 'server-3', kind: 'io' },
  severity: 'warning',
  summary: '5 errors',
}

/** Delivers a record that was written `ageSeconds` ago, and lets a second pass. */
function raise(story: Story, alert: RaisedAlert, ageSeconds = 0): void {
  const timestampMs = story.engine.state.view.wallMs - ageSeconds * 1000
  story.engine.raise([{ partition: 0, offset: 0, timestampMs, alert }])
  story.play(1)
}

const transitions = ({ alerts }: Story) =>
  alerts.map(({ rule, state, severity }) => `${rule} ${state} ${severity}`)

test('repeated records fire once, and the alert expires five minutes after the last', () => {
  const story = new Story()
  story.play(400, { raised: [errors, { ...errors, labels: { kind: 'io', server: 'server-3' } }] })
  story.play(298)
  assert.deepEqual(transitions(story), ['ManyErrors firing warning'])
  story.play(3)
  assert.deepEqual(transitions(story), ['ManyErrors firing warning', 'ManyErrors resolved warning'])
  assert.deepEqual(Object.keys(story.engine.state.view.raised.alerts), [])
})

test('old records neither raise, resolve nor shorten an alert, and a record from the future does not prolong it', () => {
  const story = new Story()
  raise(story, errors, 301)
  raise(story, { ...errors, name: 'ServerDown' }, 301)
  assert.deepEqual(transitions(story), [])
  raise(story, errors, -86_400)
  raise(story, { ...errors, isResolved: true }, 60)
  raise(story, errors, 290)
  story.play(290)
  assert.deepEqual(story.firing(), ['ManyErrors'])
  story.play(10)
  assert.deepEqual(story.firing(), [])
})

test('a program resolves its alert, and a worse severity fires again', () => {
  const story = new Story()
  raise(story, errors)
  raise(story, { ...errors, severity: 'critical' })
  raise(story, { ...errors, isResolved: true })
  assert.deepEqual(transitions(story), [
    'ManyErrors firing warning',
    'ManyErrors firing critical',
    'ManyErrors resolved warning',
    'ManyErrors resolved critical',
  ])
})

test('a program can neither imitate nor resolve the alert of a rule', () => {
  const story = new Story()
  const ownRules = { Mine: { log: 'never' } }
  story.engine.rules = parseAlertSettings(
    JSON.stringify({ ownRules, rules: { NoData: { enabled: false } } }),
    '',
  ).rules
  const metrics = { 'server-3': { role: 'down', values: {}, error: 'refused' } } as const
  const names = ['NoData', 'NOLEADER', 'Mine', 'TestAlert']
  const resolution = { ...errors, name: 'ServerDown', labels: { server: 'server-3' }, isResolved: true }
  story.play(60, { metrics, raised: [...names.map(name => ({ ...errors, name })), resolution] })
  assert.deepEqual(story.firing().sort(), ['QuorumAtRisk', 'RaisedAlertRefused', 'ServerDown'])
})

test('the number of alerts is bounded, for each name and in total', () => {
  const story = new Story()
  const many = (name: string) =>
    Array.from({ length: 80 }, (_, id) => ({ ...errors, name, labels: { id: `${id}` } }))
  story.play(2, { raised: ['A', 'B', 'C', 'D', 'E'].flatMap(many) })
  const counts = Object.entries(Object.groupBy(story.firing(), name => name)).map(
    ([name, all]) => `${name} ${all!.length}`,
  )
  assert.deepEqual(counts, ['A 50', 'B 50', 'C 50', 'D 50', 'RaisedAlertRefused 1'])
})

test('a flood of warnings leaves room for a bounded number of critical alerts', () => {
  const story = new Story()
  const flood = (name: string, severity: RaisedAlert['severity']) =>
    Array.from({ length: 60 }, (_, n) => ({ ...errors, name, severity, labels: { id: `${severity} ${n}` } }))
  const warnings = ['A', 'B', 'C', 'D'].flatMap(name => flood(name, 'warning'))
  story.play(2, { raised: [...warnings, ...flood('A', 'critical')] })
  assert.equal(transitions(story).filter(text => text === 'A firing critical').length, 50)
})

test('the text of an alert is one bounded line', () => {
  const story = new Story()
  raise(story, { ...errors, labels: { note: 'a\r\nb' }, summary: `x\n\u001b[2J${'y'.repeat(5_000)}` })
  const { labels, annotations } = story.alerts[0]!
  assert.deepEqual([labels.note, annotations.summary], ['a b', `x [2J${'y'.repeat(994)}`])
})

test('an alert survives a restart, a lost state and an outage of the brokers', () => {
  const first = new Story()
  raise(first, errors)
  const restarted = new Story(JSON.parse(JSON.stringify(first.engine.state)))
  restarted.play(200)
  restarted.play(200, { own: { publishing: { stalledMs: 20_000, reason: 'down' } } })
  restarted.play(50)
  assert.deepEqual(transitions(restarted), [])
  restarted.play(11)
  assert.deepEqual(transitions(restarted), ['ManyErrors resolved warning'])

  const blank = new Story()
  blank.engine.adopt(first.alerts)
  blank.play(5)
  raise(blank, errors)
  blank.play(60)
  assert.deepEqual(transitions(blank), [])
})

test('the format names the field that the monitor would refuse', () => {
  const write = (change: object) => () => raisedAlerts.value.serialize({ ...errors, ...change })
  assert.throws(write({ name: 'many errors' }), /at name$/)
  assert.throws(write({ severity: 'fatal' }), /at severity$/)
  assert.throws(write({ labels: { alertname: 'ServerDown' } }), /at labels\.alertname$/)
  assert.throws(write({ labels: { count: 5 } }), /a string at labels\.count$/)
  assert.throws(write({ expiresInSeconds: 1e9 }), /at expiresInSeconds$/)
})
