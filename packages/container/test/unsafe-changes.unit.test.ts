import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DesiredRelease, StatefulSet } from '../src/tasks/release.ts'
import { type Installed, refusalsOf } from '../src/tasks/unsafe-changes.ts'

const desired: DesiredRelease = {
  name: 'kafka',
  chart: 'vivarium',
  prefix: 'kafka-',
  revision: '1',
  ensembleSize: 1,
  brokers: 2,
  protocol: 'SSL',
  adminSecret: '',
  storage: { zookeeper: 'small', broker: 'small' },
  generatedSecrets: [],
  plainNames: null,
  drainOnScaleDown: true,
  rebalanceOnScaleUp: true,
  warnings: [],
}

function statefulSet(component: string, replicas: number): StatefulSet {
  const annotations = {
    'vivarium/chart': 'vivarium',
    'vivarium/protocol': 'SSL',
    'vivarium/storage': 'small',
  }
  const labels = { 'app.kubernetes.io/instance': 'kafka', 'app.kubernetes.io/component': component }
  return {
    metadata: { name: `kafka-${component}`, annotations },
    spec: { replicas, template: { metadata: { labels }, spec: { containers: [] } } },
  }
}

const claims = ['data-kafka-zookeeper-0', 'data-kafka-broker-0', 'data-kafka-broker-1']
const running = { statefulSets: [statefulSet('zookeeper', 1), statefulSet('broker', 2)], claims }
const uninstalled = { statefulSets: [], claims }

test('the chart’s Job allows scaling, a second release, and a new protocol after an uninstall', () => {
  for (const change of [
    {},
    { brokers: 1 },
    { brokers: 5 },
    { ensembleSize: 3 },
    { name: 'other', prefix: 'other-', ensembleSize: 3 },
  ])
    assert.deepEqual(refusalsOf({ ...desired, ...change }, running), [])
  assert.deepEqual(refusalsOf({ ...desired, protocol: 'SASL_SSL' }, uninstalled), [])
})

test('the chart’s Job refuses a jump from a chart before 0.4, and no other', () => {
  const refusalsFrom = (version: string) => {
    const labels = { 'helm.sh/chart': `vivarium-${version}` }
    const statefulSets = running.statefulSets.map(set => ({ ...set, metadata: { ...set.metadata, labels } }))
    return refusalsOf(desired, { statefulSets, claims }).join()
  }
  for (const version of ['0.2.0', '0.3.0']) assert.match(refusalsFrom(version), /upgrade to chart 0\.6 first/)
  for (const version of ['0.4.0', '0.6.0', '0.10.0', '1.2.0']) assert.equal(refusalsFrom(version), '')
})

test('the chart’s Job refuses the changes that helm upgrade refuses', () => {
  const cases: [Partial<DesiredRelease>, Installed, RegExp][] = [
    [{ ensembleSize: 3 }, uninstalled, /keep the size of the ensemble/],
    [{}, { statefulSets: [], claims: claims.slice(1) }, /restore missing claims/],
    [{ ensembleSize: 0, brokers: 0 }, running, /would remove the servers/],
    [{ prefix: 'other-' }, running, /would rename kafka-broker/],
    [{ protocol: 'PLAINTEXT' }, running, /cut them off/],
    [{ storage: { zookeeper: 'small', broker: 'large' } }, running, /^broker.storage was small/],
    [{ brokers: 1, drainOnScaleDown: false }, running, /kafka-broker-1 without draining/],
    [{ brokers: 1 }, uninstalled, /kafka-broker-1 without draining/],
    [{ brokers: 0 }, running, /kafka-broker-0 without draining/],
    [{}, { statefulSets: [], claims: ['data-zookeeper-0'] }, /set plainNames=true/],
  ]
  for (const [change, installed, reason] of cases)
    assert.match(refusalsOf({ ...desired, ...change }, installed).join('\n'), reason)
})
