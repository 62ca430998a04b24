import assert from 'node:assert/strict'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { freePort, freeWatchPort } from '../../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { OAuthProvider } from '../../../test-support/src/oauth-provider.ts'
import { until } from '../../../test-support/src/until.ts'
import { runCommand } from '../run-command.ts'
import { startWatching } from '../watching.ts'

async function ownOptions(parts: AsyncDisposableStack) {
  const { path } = parts.use(await temporaryFolder())
  return { folder: path, own: ['--data', join(path, 'data'), '--port', String(await freeWatchPort())] }
}

const post = (url: string, body: object) =>
  fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })

test('watch needs only one broker address, writes nothing to the cluster, and keeps its data when the cluster goes down', async () => {
  await using parts = new AsyncDisposableStack()
  const cluster = parts.use(await startCluster({ brokers: 2 }))
  await cluster.produce('alerts', ['the user’s own'])
  const { own } = await ownOptions(parts)
  const args = ['--bootstrap-server', cluster.bootstrapServers[0]!, ...own]
  const first = await startWatching(parts, args)
  assert.match(
    first.output(),
    /✔ 2 brokers with 1 topic.*✔ 1 ZooKeeper server.*✖ logs\n +Fix: run `vivarium agent`/s,
  )
  assert.equal((await post(`${first.origin}/api/topics`, { name: 'new' })).status, 403)
  const silence = { key: 'BrokerDown', minutes: 5, note: 'kept' }
  assert.equal((await post(`${first.origin}/api/silences`, silence)).status, 201)
  await until(async () => (await first.live()).trouble === null)
  await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  assert.deepEqual(await new Admin(kafka).listTopics({ listInternal: true }), ['alerts'])
  assert.equal((await cluster.consume('alerts')).length, 1)

  await Promise.all([first.stop(), kafka.close()])
  await cluster[Symbol.asyncDispose]()
  const second = await startWatching(parts, args)
  assert.match(second.output(), /Cannot reach Kafka.*Going on with the settings of the last start/s)
  await until(async () => (await second.live()).silences[0]?.note === 'kept')
  await until(async () =>
    (await second.live()).alerts.some(({ rule }: { rule: string }) => rule === 'BrokerDown'),
  )
})

test('watch monitors a ZooKeeper ensemble without Kafka, using a settings file that it generated', async () => {
  await using parts = new AsyncDisposableStack()
  const cluster = parts.use(await startCluster({ brokers: 0 }))
  const { folder, own } = await ownOptions(parts)
  const file = join(folder, 'watch.json')
  const args = ['--zookeeper', cluster.zookeeperConnect, ...own, '--write-config', file]
  await assert.rejects(startWatching(parts, args), /Wrote .*watch\.json/)
  if (process.platform !== 'win32') assert.equal(statSync(file).mode & 0o777, 0o600)
  const { origin, live } = await startWatching(parts, [file])
  assert.deepEqual([(await live()).lacks, (await live()).brokers], ['Kafka', null])
  assert.equal((await fetch(`${origin}/api/topics`)).status, 404)
  await using store = new Cluster({
    bootstrapServers: JSON.parse(readFileSync(file, 'utf8')).store.bootstrapServers,
  })
  await until(async () => (await new Admin(store).listTopics()).includes('zookeeper-metrics'))
  await assert.rejects(startWatching(parts, [file]), /is in use/)
})

test('links in alerts use the public URL or the name of the machine, and the webhook’s format can be chosen', async () => {
  await using parts = new AsyncDisposableStack()
  const cluster = parts.use(await startCluster({ brokers: 0 }))
  const { folder, own } = await ownOptions(parts)
  const file = join(folder, 'watch.json')
  const args = ['--zookeeper', cluster.zookeeperConnect, ...own, '--write-config', file, '--host', '0.0.0.0']
  const settingsWith = async (...more: string[]) => {
    await assert.rejects(startWatching(parts, [...args, ...more]), /Wrote /)
    return JSON.parse(readFileSync(file, 'utf8'))
  }
  const url = `http://127.0.0.1:${await freePort()}/`
  const { forMonitor } = await settingsWith('--webhook', url, '--webhook-format', 'slack')
  assert.equal(forMonitor.dashboardUrl, `http://${hostname()}:${own.at(-1)}`)
  assert.deepEqual(forMonitor.receivers, [{ url, form: 'slack', minimum: 'warning' }])
  const publicUrl = 'https://ops.invalid/kafka'
  const proxied = await settingsWith('--public-url', publicUrl)
  assert.deepEqual([proxied.forMonitor.dashboardUrl, proxied.forDashboard.publicUrl], [publicUrl, publicUrl])
})

test('a user with access to only some topics sees these topics, and is told which ACLs are missing', async () => {
  await using parts = new AsyncDisposableStack()
  const [adminPort, port] = [await freePort(), await freePort()]
  const cluster = parts.use(await InspectableCluster.start(0))
  const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
  await cluster.startBroker(0, [
    `listeners=PLAINTEXT://127.0.0.1:${adminPort},SASL_PLAINTEXT://127.0.0.1:${port}`,
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.sasl_plaintext.plain.sasl.jaas.config=${login} user_team="secret";`,
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'super.users=User:ANONYMOUS',
  ])
  for (const topic of ['mine', 'other']) await cluster.createTopic(topic)
  const grant = ['--add', '--allow-principal', 'User:team', '--operation', 'Describe', '--topic', 'mine']
  await runCommand('kafka-acls', ['--bootstrap-server', `127.0.0.1:${adminPort}`, ...grant])
  const { folder, own } = await ownOptions(parts)
  const file = join(folder, 'client.properties')
  writeFileSync(
    file,
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login} username="team" password="secret";`,
  )
  const { origin, headers, live, output } = await startWatching(parts, [
    '--bootstrap-server',
    `127.0.0.1:${port}`,
    '--command-config',
    file,
    ...own,
  ])
  assert.match(output(), /with 1 topic.*--operation Describe --operation DescribeConfigs --cluster/s)
  assert.equal((await fetch(`${origin}/api/topics/mine`, { headers })).status, 200)
  assert.equal((await fetch(`${origin}/api/topics/mine`)).status, 401, 'other local users lack the token')

  const data = own[own.indexOf('--data') + 1]!
  const { store, forMonitor } = JSON.parse(readFileSync(join(data, 'watch.json'), 'utf8'))
  const { port: monitorPort, token } = forMonitor.http
  const statusOf = async (path: string, init = {}) =>
    (await fetch(`http://127.0.0.1:${monitorPort}${path}`, init)).status
  await until(async () => (await statusOf('/ready')) === 200, 'the monitor’s health needs no token')
  assert.equal(await statusOf('/status'), 403)
  assert.equal(await statusOf('/status', { headers: { authorization: 'Bearer wrong' } }), 403)
  assert.equal(await statusOf('/journal', { method: 'POST' }), 403)
  assert.equal(await statusOf('/status', { headers: { authorization: `Bearer ${token}` } }), 200)
  await until(async () => (await live()).trouble === null, 'the dashboard reads the store')
  assert.equal((await runCommand('alerts', ['--data', data])).stderr, '')
  const { bootstrapServers } = store
  await using stranger = new Cluster({ bootstrapServers, retryForMs: 0 })
  await assert.rejects(new Admin(stranger).listTopics(), /SASL/i)
  await using owner = new Cluster({ bootstrapServers, ...store.client })
  assert.ok((await new Admin(owner).listTopics()).includes('alerts'))
  if (process.platform !== 'win32') assert.equal(statSync(data).mode & 0o7, 0, 'the data is closed to others')
})

test('watch authenticates with OAuth, and the canary measures the broker’s latency', async () => {
  await using parts = new AsyncDisposableStack()
  const provider = parts.use(await OAuthProvider.start({ watcher: 'its secret' }))
  const cluster = parts.use(await InspectableCluster.start(0))
  const port = await freePort()
  await cluster.startBroker(0, [
    `listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:${port}`,
    'sasl.enabled.mechanisms=OAUTHBEARER',
    ...provider.brokerSettings,
  ])
  const { folder, own } = await ownOptions(parts)
  const file = join(folder, 'client.properties')
  const args = ['--bootstrap-server', `127.0.0.1:${port}`, '--command-config', file, '--canary', ...own]
  const logInWith = (secret: string) => {
    const lines = [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=OAUTHBEARER',
      `sasl.oauthbearer.token.endpoint.url=${provider.url}/tokens`,
      `sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="watcher" clientSecret="${secret}";`,
    ]
    writeFileSync(file, lines.join('\r\n'))
    return startWatching(parts, args)
  }
  await assert.rejects(logInWith('wrong'), /Cannot reach Kafka .*OAuth token/)
  const { origin, headers, live } = await logInWith('its secret')
  await until(async () => (await live()).brokers.brokers[0].canaryMs > 0)
  assert.match(await (await fetch(`${origin}/api/topics`, { headers })).text(), /vivarium-canary/)
})
