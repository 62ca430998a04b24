import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Admin, Cluster as Client, TransactionalProducer } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { freePort } from '../../test-support/src/free-ports.ts'
import { until } from '../../test-support/src/until.ts'
import { compareReplicas } from '../src/commands/apache/kafka-replica-verification/replica-comparison.ts'
import { connectTo } from '../src/kafka-tools/cluster.ts'
import { runCommand } from './run-command.ts'

// Vivarium's own commands for any cluster: doctor, top, bench, clusters and completion.

const folder = mkdtempSync(join(tmpdir(), 'vivarium-any-'))
let cluster: TestCluster
let server: string[]

before(async () => {
  process.env.VIVARIUM_CLUSTERS = join(folder, 'clusters.json')
  // The benchmark saturates the event loop that the brokers share, which must not shrink ISRs or expire
  // sessions.
  const brokerSettings = { 'replica.lag.time.max.ms': 60_000, 'zookeeper.session.timeout.ms': 60_000 }
  cluster = await startCluster({ brokers: 3, brokerSettings })
  await cluster.createTopic('orders', { partitions: 3 })
  server = ['--bootstrap-server', cluster.bootstrapServers.join(',')]
})
after(async () => {
  await cluster?.stop()
  rmSync(folder, { recursive: true, force: true })
})

async function output(name: string, ...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runCommand(name, argv)
  assert.equal(exitCode, 0, stderr)
  return stdout
}

async function complete(line: string): Promise<string[]> {
  return (await output('complete', 'zsh', line)).split('\n').slice(0, -1)
}

/**
 * Completes a name from the cluster. Completion gives up on a cluster that is slow to respond, so this waits
 * for a result.
 */
function completeFromCluster(line: string): Promise<string[]> {
  return until(async () => {
    const words = await complete(line)
    return words.length > 0 && words
  }, `no completion for: ${line}`)
}

test('a cluster can be given a name, which replaces its addresses', async () => {
  await output('clusters', 'add', 'test', ...server)
  assert.equal(await output('kafka-topics', '--cluster', 'test', '--list'), 'orders\n')
  const unknown = await runCommand('kafka-topics', ['--cluster', 'tset', '--list'])
  assert.equal(unknown.exitCode, 1)
  assert.match(unknown.stderr, /There is no cluster tset in .*clusters\.json: it knows local, test/)
  const both = await runCommand('kafka-topics', ['--cluster', 'test', '--list', ...server])
  assert.match(both.stderr, /Only one of --cluster and --bootstrap-server/)
  process.env.VIVARIUM_CLUSTER = 'test'
  assert.equal(await output('kafka-topics', '--list'), 'orders\n')
  assert.match(await output('doctor'), /✔ brokers: all 3 respond/)
  await output('clusters', 'remove', 'test')
  assert.match((await runCommand('kafka-topics', ['--list'])).stderr, /There is no cluster test/)
  delete process.env.VIVARIUM_CLUSTER
  assert.match(await output('clusters'), /No clusters are saved yet/)
})

test('the Tab key completes commands, options, their values, topics and znodes', async () => {
  assert.deepEqual(await complete('vivarium kafka-delete'), ['kafka-delete-records'])
  assert.deepEqual(await complete('vivarium topics --desc'), ['--describe'])
  assert.deepEqual(await complete('kafka-leader-election.sh --election-type p'), ['preferred'])
  assert.deepEqual(await complete('vivarium kafka-transactions des'), ['describe', 'describe-producers'])
  assert.deepEqual(await complete('kafka-delete-records.sh --offset-json-file x'), [':file'])
  assert.deepEqual(await completeFromCluster(`kafka-topics.sh ${server.join(' ')} --describe --topic o`), [
    'orders',
  ])
  assert.deepEqual(await completeFromCluster(`zkCli.sh -server ${cluster.zookeeperConnect} ls /brokers/i`), [
    '/brokers/ids',
  ])
  const unreachable = `127.0.0.1:${await freePort()}`
  assert.deepEqual(await complete(`kafka-topics.sh --bootstrap-server ${unreachable} --topic o`), [])
})

test('words without dashes name the action and its topic or group', async () => {
  assert.equal(await output('topics', 'list', ...server), 'orders\n')
  assert.match(await output('topics', 'describe', 'orders', ...server), /^Topic: orders\t/)
  assert.equal(await output('offsets', 'orders', ...server), 'orders:0:0\norders:1:0\norders:2:0\n')
  const { stderr } = await runCommand('topics', ['list', 'orders', 'payments', ...server])
  assert.match(stderr, /^payments does not belong to any option\n/)
  assert.deepEqual(await complete('vivarium topics de'), ['describe', 'delete'])
  assert.deepEqual(await completeFromCluster(`vivarium topics ${server.join(' ')} describe o`), ['orders'])
})

test('work on a broker is announced to the monitor, and ended', async () => {
  assert.match(
    (await runCommand('maintenance', ['broker-1', ...server])).stderr,
    /^No monitor watches this cluster/,
  )
  await cluster.createTopic('alert-silences', { partitions: 1 })
  const { stdout } = await runCommand('maintenance', [
    'broker-1',
    ...server,
    '--minutes',
    '10',
    '--note',
    'new disk',
  ])
  assert.match(stdout, /^Alerts that broker-1 is down are silenced until \d\d:\d\d\.\n$/)
  assert.equal(
    await output('maintenance', 'broker-1', ...server, '--done'),
    'Alerts about broker-1 are no longer silenced.\n',
  )
  const written = await output('consume', 'alert-silences', ...server, '--last', '2', '--format', '%k: %s\\n')
  assert.match(
    written,
    /^maintenance broker-1: \{"until":\d{13},"note":"new disk"\}\nmaintenance broker-1: \n$/,
  )
  await output('topics', 'delete', 'alert-silences', ...server)
})

test('reading a misspelt topic does not create it', async () => {
  const { stderr } = await runCommand('consume', ['ordesr', ...server, '--timeout-ms', '300'])
  assert.match(stderr, /^WARN Topic 'ordesr' does not exist yet; did you mean orders\? Waiting for it\.\n/)
  assert.ok(!(await output('topics', 'list', ...server)).includes('ordesr'))
})

test('every tool prints JSON on request', async () => {
  const results = async (name: string, ...argv: string[]) =>
    JSON.parse(await output(name, ...server, ...argv, '--json'))
  assert.deepEqual(await results('kafka-topics', '--list'), [{ name: 'orders' }])
  const [topic] = await results('kafka-topics', '--describe', '--topic', 'orders')
  assert.deepEqual(
    topic.partitions.map(({ index }: { index: number }) => index),
    [0, 1, 2],
  )
  assert.deepEqual(await results('kafka-consumer-groups', '--list'), [])
  assert.deepEqual((await results('kafka-get-offsets', '--topic', 'orders'))[0], {
    topic: 'orders',
    partition: 0,
    offset: 0,
  })
  assert.equal((await results('kafka-broker-api-versions')).length, 3)
  const setting = ['--topic', 'orders', '--add-config', 'retention.ms=3600000']
  assert.equal((await results('kafka-configs', '--alter', ...setting)).length, 1)
  assert.equal((await results('kafka-configs', '--describe', '--topic', 'orders'))[0].value, '3600000')
  const timeout = ['--group', 'readers', '--add-config', 'consumer.session.timeout.ms=50000']
  assert.equal((await results('kafka-configs', '--alter', ...timeout)).length, 1)
  assert.equal((await results('kafka-configs', '--describe', '--entity-type', 'groups'))[0].value, '50000')
  await runCommand('kafka-console-producer', [...server, '--topic', 'orders'], 'one\n')
  const reading = ['--topic', 'orders', '--from-beginning', '--max-messages', '1']
  const record = JSON.parse(await output('kafka-console-consumer', ...server, ...reading, '--json'))
  assert.deepEqual([record.topic, record.key, record.value], ['orders', null, 'one'])
  const zk = async (...argv: string[]) =>
    JSON.parse(await output('zk-cli', '-server', cluster.zookeeperConnect, ...argv, '--json'))
  assert.equal((await zk('create', '/greeting', 'hello')).path, '/greeting')
  const { data, stat } = await zk('get', '/greeting')
  assert.deepEqual([data, stat.version], ['hello', 0])
  assert.deepEqual((await zk('ls', '/brokers')).children, ['generations', 'ids', 'seqid', 'topics'])
})

test('every shell gets a script that names the tools', async () => {
  for (const shell of ['bash', 'zsh', 'fish'])
    assert.match(await output('completion', shell), /vivarium'? complete .*kafka-topics\.sh/s)
})

test('top shows brokers, topics by rate and groups in 80 columns', async () => {
  const lines = (await output('top', ...server, '--interval', '0.2')).split('\n')
  assert.match(lines[0]!, /3 brokers, 1 topic, \d groups?, all in sync/)
  assert.ok(lines.every(line => line.length <= 80))
  assert.equal(lines.filter(line => /127\.0\.0\.1:\d+/.test(line)).length, 3)
  const figures = JSON.parse(await output('top', ...server, '--interval', '0.2', '--once', '--json'))
  assert.equal(figures.topics[0].name, 'orders')
})

test('the newest records are printed, also behind the end of a transaction, and those since a time', async () => {
  await cluster.createTopic('news', { partitions: 2 })
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers })
  const send = async (values: readonly string[], ageMs: number) => {
    await using producer = new TransactionalProducer(client, { transactionalId: 'news' })
    for (const [i, value] of values.entries())
      await producer.send([
        { topic: 'news', partition: i % 2, key: 'k', value, timestampMs: Date.now() - ageMs + i },
      ])
    await producer.commit()
  }
  await send(['a', 'b', 'c', 'd'], 7_200_000)
  await send(['e', 'f', 'g'], 60_000)
  const consume = (...argv: string[]) => output('consume', 'news', ...server, ...argv)
  assert.equal(await consume('--last', '4'), 'd\ne\nf\ng\n')
  assert.equal(await consume('--last', '1', '--partition', '1'), 'f\n')
  assert.equal(
    await consume('--last', '9', '--format', '%t/%p/%o %k=%s%%\\n'),
    await consume('--last', '7', '--format', '%t/%p/%o %k=%v%%\\n'),
  )
  assert.equal(await consume('--last', '1', '--format', '%t/%p/%o %k=%s%%\\n'), 'news/0/4 k=g%\n')
  const recent = await consume('--since', '1h', '--max-messages', '3')
  assert.deepEqual(recent.trimEnd().split('\n').sort(), ['e', 'f', 'g'])
  const { stderr } = await runCommand('consume', ['news', ...server, '--format', '%x'])
  assert.match(stderr, /^--format does not support %x\. It supports %t %p/)
})

test('the verifiable producer and consumer report the same records, and all replicas have them', async () => {
  await cluster.createTopic('numbers', { partitions: 1 })
  const events = async (name: string, ...argv: string[]) =>
    (await output(name, ...server, '--topic', 'numbers', '--max-messages', '30', ...argv))
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))
  const written = await events('kafka-verifiable-producer')
  assert.deepEqual(
    written
      .filter(({ name }) => name === 'producer_send_success')
      .map(({ offset, value }) => [offset, value]),
    Array.from({ length: 30 }, (_, i) => [i, String(i)]),
  )
  const read = await events('kafka-verifiable-consumer', '--group-id', 'verifying')
  const names = [...new Set(read.map(({ name }) => name))]
  const life = ['partitions_assigned', 'records_consumed', 'offsets_committed', 'partitions_revoked']
  assert.deepEqual(names, ['startup_complete', ...life, 'shutdown_complete'])
  const client = await connectTo({
    bootstrapServers: server[1]!,
    clientId: 't',
    requestTimeoutMs: 10_000,
    retryForMs: 10_000,
  })
  const place = { topic: 'numbers', partition: 0, replicas: [1, 2, 3], offset: 0 }
  // Followers learn the high watermark a moment later than the leader.
  let compared = await compareReplicas(client, [place], 1_000_000)
  while (compared.slowest.lag > 0) compared = await compareReplicas(client, [place], 1_000_000)
  await client.close()
  assert.deepEqual(compared.differences, [])
  assert.equal(compared.slowest.offset, 30)
  await output('kafka-topics', ...server, '--delete', '--topic', 'numbers')
})

test('bench measures, and deletes its topic', async () => {
  const sizes = ['--seconds', '1', '--record-size', '100', '--partitions', '2']
  const figures = JSON.parse(await output('bench', ...server, ...sizes, '--json'))
  assert.ok(figures.every(({ value }: { value: number }) => value > 0))
  const names: string[] = figures.map(({ name }: { name: string }) => name)
  assert.deepEqual(
    names,
    [...new Set(names.map(name => name.trim()))].filter(name => name !== ''),
  )
  assert.doesNotMatch(await output('kafka-topics', '--list', ...server), /vivarium-bench/)
})

test('doctor finds no problem in a healthy cluster, and says what to start when a broker is missing', async () => {
  const healthy = await runCommand('doctor', server)
  assert.equal(healthy.exitCode, 0, healthy.stdout)
  assert.match(healthy.stdout, /✔ partitions: all \d+ have a leader and their replicas in sync/)
  assert.match(healthy.stdout, /✔ clocks: brokers and ZooKeeper agree/)
  await cluster.broker(1).kill()
  const ill = await runCommand('doctor', [...server, '--json'])
  assert.equal(ill.exitCode, 1)
  const found: { severity: string; subject: string; fix: string }[] = JSON.parse(ill.stdout)
  const worst = found[0]!
  assert.equal(worst.severity, 'problem')
  assert.match(worst.subject, /broker 1/)
  assert.ok(
    found.some(({ subject }) => subject === 'ensemble'),
    ill.stdout,
  )
  assert.ok(worst.fix.length > 0)
})

test('doctor explains configurations and directories', async () => {
  const examine = async (...paths: string[]) => (await runCommand('doctor', paths)).stdout
  const data = join(folder, 'data')
  mkdirSync(join(data, 'version-2'), { recursive: true })
  writeFileSync(join(data, 'myid'), 'one\n')
  writeFileSync(join(data, 'version-2', 'log.1'), 'garbage')
  const found = await examine(data)
  assert.match(found, /✘ .*myid: holds "one", which is not a server id\n {4}Fix: write the N/)
  assert.match(found, /✘ .*version-2: has transaction logs but no snapshot/)
  writeFileSync(join(data, 'myid'), '1\n')
  // Doctor binds the configured port for a moment, and another test uses the default ones.
  const port = await freePort()
  const members = `server.1=localhost:2888:3888;${port}\nserver.2=192.0.2.1:2888:3888;${port}\n`
  writeFileSync(join(folder, 'zoo.cfg'), `dataDir=${data}\ninitLimit=10\nsyncLimit=5\n${members}`)
  assert.match(
    await examine(join(folder, 'zoo.cfg')),
    /✘ .*localhost: resolves to \S+ on this machine, where the other servers cannot reach it\n {4}Fix: set quorumListenOnAllIPs=true/,
  )
  assert.doesNotMatch(await examine(join(folder, 'zoo.cfg')), /not an address of this machine/)
  writeFileSync(join(data, 'myid'), '2\n')
  assert.match(
    await examine(join(folder, 'zoo.cfg')),
    /not an address of this machine\n {4}Fix: check that myid/,
  )
  writeFileSync(join(data, 'myid'), '1\n')
  const config = join(folder, 'server.properties')
  writeFileSync(
    config,
    `broker.id=1\nzookeeper.connect=localhost:2181\nlog.dirs=${data}\nnum.partitions=none\n`,
  )
  assert.match(await examine(config), /✘ .*num\.partitions=none .*\n {4}Fix: /)
  const broker = (id: number, zookeeper: string, directory: string) => {
    const listeners = `listeners=PLAINTEXT://127.0.0.1:${port}`
    writeFileSync(
      config,
      `broker.id=${id}\nzookeeper.connect=${zookeeper}\nlog.dirs=${directory}\n${listeners}\n`,
    )
    return examine(config)
  }
  assert.match(
    await broker(1, `127.0.0.1:${port}`, folder),
    /✘ zookeeper\.connect=127\.0\.0\.1:\d+: no server responds/,
  )
  assert.match(
    await broker(2, cluster.zookeeperConnect, folder),
    /✘ broker\.id=2: is used by the broker at 127\.0\.0\.1/,
  )
  const foreign = join(folder, 'foreign')
  mkdirSync(foreign)
  writeFileSync(join(foreign, 'meta.properties'), 'version=0\nbroker.id=8\ncluster.id=elsewhere\n')
  const wrong = await broker(7, cluster.zookeeperConnect, foreign)
  assert.match(wrong, /belongs to broker 8, but .* says broker\.id=7/)
  assert.match(wrong, /belongs to cluster elsewhere, but ZooKeeper holds cluster/)
  assert.match(await examine(join(folder, 'absent')), /✘ .*absent: does not exist/)
})

test('the Tab key completes consumer groups', async () => {
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(client).alterConsumerGroupOffsets('cashiers', [
    { topic: 'orders', partition: 0, offset: 0 },
  ])
  const line = `kafka-consumer-groups.sh ${server.join(' ')} --describe --group c`
  assert.deepEqual(await completeFromCluster(line), ['cashiers'])
})
