import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planBrokers } from '../../src/commands/up/plan/brokers.ts'
import type { UpOptions } from '../../src/commands/up/plan/planned.ts'

function replicationLines(brokers: number, base: string): string[] {
  const options = {
    host: '127.0.0.1',
    brokers,
    kafkaPort: 9092,
    protection: null,
    isFirstStart: false,
  } as UpOptions
  const { files } = planBrokers(options, base, 'zk', (...names) => `/${names.join('/')}`)
  return files.get('/config/broker-0.properties')!.match(/^.*(replication|isr|insync).*$/gm) ?? []
}

test('three brokers ignore the lines that limit the internal topics to one replica, at every start', () => {
  const single = [
    'offsets.topic.replication.factor=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
  ]
  assert.deepEqual(replicationLines(3, single.join('\n')), ['default.replication.factor=3'])
  assert.deepEqual(replicationLines(1, single.join('\n')), single)
})

test('other choices of the user stay', () => {
  const chosen = ['offsets.topic.replication.factor=5', 'min.insync.replicas=3']
  assert.deepEqual(replicationLines(5, chosen.join('\n')), [...chosen, 'default.replication.factor=3'])
})
