import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { after, before, test } from 'node:test'
import { Consumer as PlatformaticConsumer } from '@platformatic/kafka'
import { Admin, Cluster, readTopics } from '@vivarium/kafka-client'
import type { AlertRecord, LogRecord } from '@vivarium/monitor'
import { metricsPortDistance } from '../../src/commands/up/plan/planned.ts'
import { assertAllKept, read, records, startWriters, znodes } from '../ledger.ts'
import { type Notification, openDashboard, webhookReceiver } from '../listeners.ts'
import { runCommand } from '../run-command.ts'
import { RunningCluster, runTool } from '../running-cluster.ts'

// Tests `npm start` with real processes and independent clients. All tests use the same cluster, in this
// order.

let cluster: RunningCluster
let receiver: Awaited<ReturnType<typeof webhookReceiver>>

before(async () => {
  receiver = await webhookReceiver()
  cluster = await RunningCluster.startWithoutTimingAlerts('--webhook', receiver.url)
})

after(async () => {
  await cluster?.[Symbol.asyncDispose]()
  receiver?.close()
})

test('a ready cluster prints the address and log of every process, and three things to try', () => {
  for (const name of ['server-1', 'server-2', 'server-3', 'broker-0', 'broker-1', 'broker-2', 'dashboard'])
    assert.match(
      cluster.output,
      new RegExp(`${name} +│ (http://)?127\\.0\\.0\\.1:\\d+ +│ \\d+ +│ .*${name}\\.log`),
    )
  assert.match(cluster.output, /vivarium consume zookeeper-logs /)
  assert.match(cluster.output, /bin\/vivarium kill leader --data/)
})

test('the pages of the servers, the brokers and the monitor refuse the host name of another site', async () => {
  for (const [port, setting] of [
    [cluster.zookeeperPort, 'vivarium.http.allowedHosts'],
    [cluster.kafkaPort, 'vivarium.http.allowed.hosts'],
    [cluster.dashboardPort, 'http.allowedHosts'],
  ] as const) {
    const url = `http://127.0.0.1:${port + metricsPortDistance}/health`
    await cluster.until(`${url} answers`, () =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
    const [response] = await once(get(url, { headers: { host: 'site.example' } }), 'response')
    assert.equal(response.statusCode, 403)
    assert.ok((await response.toArray()).join('').includes(`add site.example to ${setting}`))
  }
})

test('as soon as it is ready, groups of kafkajs and of @platformatic/kafka read log records of all servers', async () => {
  const isEveryServer = (records: readonly LogRecord[]) => new Set(records.map(r => r.server)).size === 3
  const [byKafkajs, byPlatformatic] = await Promise.all([
    read<LogRecord>(cluster, 'zookeeper-logs', isEveryServer),
    readWithPlatformatic('zookeeper-logs', isEveryServer),
  ])
  for (const { message, level, myid, server } of [...byKafkajs, ...byPlatformatic]) {
    assert.ok(message.length > 0)
    assert.match(level, /^(INFO|WARN|ERROR)$/)
    assert.equal(`server-${myid ?? server.at(-1)}`, server)
  }
})

test('killing the leader loses no acknowledged write, and raises an alert in the topic, the webhook and the dashboard', async () => {
  const victim = await cluster.leader()
  await using page = await openDashboard(cluster)
  await using writers = await startWriters(cluster)
  await cluster.until('both write', () => znodes.size > 20 && records.size > 20)
  const before = { znodes: znodes.size, records: records.size }
  cluster.kill(victim)
  await cluster.until('another leads', async () => (await cluster.leader()) !== victim)
  const heir = await cluster.leader()
  await cluster.until(
    'both write again',
    () => znodes.size > before.znodes + 20 && records.size > before.records + 20,
  )
  const tellsOfChange = ({ rule, state, labels }: AlertRecord) =>
    rule === 'LeaderChanged' && state === 'firing' && labels.from === victim && labels.to === heir
  await Promise.all([
    read<AlertRecord>(cluster, 'alerts', list => list.some(tellsOfChange)),
    read<AlertRecord>(cluster, 'alerts-history', list => list.some(tellsOfChange)),
    page.until(alerts => alerts.some(tellsOfChange)),
    told(({ alerts }) =>
      alerts.some(({ status, labels }) => status === 'firing' && labels.alertname === 'LeaderChanged'),
    ),
  ])
  await writers.stop()
  await assertAllKept(cluster)
})

test('the killed server is restarted, and the alert resolves everywhere', async () => {
  await cluster.until('the supervisor says so', () => /server-\d has been restarted/.test(cluster.output))
  await using page = await openDashboard(cluster)
  await Promise.all([
    page.until(alerts => alerts.every(({ state }) => state !== 'firing')),
    told(({ alerts }) =>
      alerts.some(({ status, labels }) => status === 'resolved' && labels.alertname === 'LeaderChanged'),
    ),
    read<AlertRecord>(cluster, 'alerts', list => {
      const newest = new Map(list.map(alert => [alert.fingerprint, alert.state]))
      return newest.size > 0 && [...newest.values()].every(state => state !== 'firing')
    }),
  ])
  assert.ok(cluster.bootstrapServers.every((_, id) => !cluster.output.includes(`broker-${id} exited`)))
})

test('after an ordinary restart, killing a leader raises an alert in the topic, at the webhook, on the page', async () => {
  assert.equal(await cluster.stop(), 0)
  await cluster.start()
  await assertAllKept(cluster)
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await cluster.until('the partitions are back at their preferred leaders', async () =>
    (await client.refresh(null)).every(({ partitions }) =>
      partitions.every(({ leader, replicas }) => leader === replicas[0]),
    ),
  )
  receiver.notifications.length = 0
  await using page = await openDashboard(cluster)
  const victim = await cluster.leader()
  const isAboutIt = ({ rule, state, labels }: Pick<AlertRecord, 'rule' | 'state' | 'labels'>) =>
    rule === 'LeaderChanged' && state === 'firing' && labels.from === victim
  cluster.kill(victim)
  await Promise.all([
    alertInTopic(isAboutIt),
    page.until(alerts => alerts.some(isAboutIt)),
    told(({ alerts }) => alerts.some(({ status, labels }) => status === 'firing' && labels.from === victim)),
  ])
  const groups = (await new Admin(client).listGroups()).map(({ groupId }) => groupId)
  assert.deepEqual(
    groups.filter(id => id.includes('vivarium')),
    [],
    'starts leave no groups behind',
  )
})

test('a log line reaches the webhook as an alert, and so does a test alert', async () => {
  await cluster.logError('server-1', 'Digests are not matching. Value is Zxid. 0x2')
  assert.match(
    await runTool('vivarium', 'alerts', 'test', '--data', cluster.folder),
    /^127\.0\.0\.1:\d+ \(alertmanager\): delivered\n$/,
  )
  for (const rule of ['DigestMismatch', 'TestAlert'])
    await told(({ alerts }) => alerts.some(({ labels }) => labels.alertname === rule))
})

test('alert rules can be tried on the recorded past', async () => {
  const args = ['rules', 'test', '--hours', '1', '--data', cluster.folder]
  assert.match(await runTool('vivarium', ...args), /these would have fired: .*LeaderChanged \d/)
  const own = ['--monitor', `${cluster.folder}/config/monitor.json`, '--rules', `${cluster.folder}/none.json`]
  writeFileSync(own.at(-1)!, '{ "rules": { "LeaderChanged": { "enabled": false } } }')
  assert.doesNotMatch(await runTool('vivarium', 'rules', 'test', ...own), /LeaderChanged/)
})

test('Ctrl-C stops everything gracefully and leaves no process behind', async () => {
  const names = ['server-1', 'broker-0', 'registry', 'monitor', 'dashboard']
  await cluster.until('all are up', () => names.every(name => cluster.pid(name) !== null))
  const pids = names.map(name => cluster.pid(name)!)
  assert.equal(await cluster.stop(), 0)
  assert.match(cluster.output, /Stopped\. Your data is kept/)
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' })
  for (const id of [0, 1, 2]) assert.match(lastLine(await cluster.log(`broker-${id}`)), /shut down completed/)
})

test('the commands that ask the monitor say that the cluster has stopped', async () => {
  for (const name of ['alerts', 'logs']) {
    const { exitCode, stderr } = await runCommand(name, ['--data', cluster.folder])
    assert.match(stderr, /No cluster is running on /)
    assert.equal(exitCode, 3)
  }
})

const lastLine = (text: string) => text.trimEnd().split('\n').at(-1)!

/** Resolves when such an alert is written. Reads without a group, which would take seconds to form. */
async function alertInTopic(isSo: (alert: AlertRecord) => boolean): Promise<void> {
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  for await (const found of readTopics(client, [{ topic: 'alerts', last: 20 }]))
    if (found.some(({ value }) => value !== null && isSo(JSON.parse(value.toString())))) return
}

async function readWithPlatformatic(
  topic: string,
  isEnough: (values: readonly LogRecord[]) => boolean,
): Promise<readonly LogRecord[]> {
  const consumer = new PlatformaticConsumer({
    clientId: 'test',
    groupId: 'test-platformatic',
    bootstrapBrokers: cluster.bootstrapServers,
    // By default, it gives up if the group coordinator of a new cluster is not ready after three seconds.
    retries: 60,
  })
  const stream = await consumer.consume({ topics: [topic], mode: 'earliest', maxWaitTime: 200 })
  const values: LogRecord[] = []
  for await (const { value } of stream) {
    values.push(JSON.parse(value.toString()))
    if (isEnough(values)) break
  }
  await consumer.close(true)
  return values
}

function told(isSo: (notification: Notification) => boolean): Promise<void> {
  return cluster.until('the webhook is told', () => receiver.notifications.some(isSo))
}
