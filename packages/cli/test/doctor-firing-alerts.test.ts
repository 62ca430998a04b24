import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster, type TestCluster } from '../../testing/src/index.ts'
import { runCommand } from './run-command.ts'

const doctor = (cluster: TestCluster) =>
  runCommand('doctor', ['--bootstrap-server', cluster.bootstrapServers.join()])

test('doctor names the failed jobs whose alerts are firing', async () => {
  await using cluster = await startCluster()
  const diagnosis = async () => (await doctor(cluster)).stdout
  assert.doesNotMatch(await diagnosis(), /jobs/)
  const alert = (key: string, rule: string, state: string) => ({
    key,
    value: JSON.stringify({ rule, state, annotations: { summary: `about ${key}`, advice: 'look' } }),
  })
  await cluster.createTopic('alerts', { partitions: 1 })
  await cluster.produce('alerts', [
    alert('a', 'JobsDropped', 'firing'),
    alert('b', 'NewDeadLetters', 'firing'),
    alert('c', 'NewDeadLetters', 'firing'),
    alert('c', 'NewDeadLetters', 'resolved'),
    'not JSON',
  ])
  assert.deepEqual((await diagnosis()).match(/^! jobs: .*/gm), ['! jobs: about a', '! jobs: about b'])
})

test('doctor fails while records cannot be repaired', async () => {
  await using cluster = await startCluster()
  const alerts = (state: string) =>
    ['1', '2'].map(broker => {
      const labels = { broker, topic: 'orders', partition: '3', offsets: '0-4' }
      return { key: broker, value: JSON.stringify({ rule: 'RecordsDamaged', state, labels }) }
    })
  await cluster.createTopic('alerts', { partitions: 1 })
  await cluster.produce('alerts', alerts('firing'))
  const { exitCode, stdout } = await doctor(cluster)
  assert.match(stdout, /^✘ damaged records: .* good copy of offsets 0-4 of orders-3$/m)
  assert.equal(exitCode, 1)
  await cluster.produce('alerts', alerts('resolved'))
  assert.doesNotMatch((await doctor(cluster)).stdout, /damaged/)
})

test('doctor fails while a server rejects a changed file', async () => {
  await using cluster = await startCluster()
  const alert = (rule: string, part: string) => ({
    key: rule + part,
    value: JSON.stringify({
      rule,
      state: 'firing',
      labels: { part },
      annotations: { summary: `about ${part}` },
    }),
  })
  await cluster.createTopic('alerts', { partitions: 1 })
  await cluster.produce('alerts', [
    alert('UsersFileRejected', 'users'),
    alert('MonitorDegraded', 'settings'),
    alert('MonitorDegraded', 'canary'),
    alert('CertificateRejected', 'stores'),
  ])
  const { stdout } = await doctor(cluster)
  assert.deepEqual(stdout.match(/^. .*: about .*/gm), [
    '✘ dashboard: about users',
    '✘ monitor: about settings',
    '✘ certificates: about stores',
  ])
})
