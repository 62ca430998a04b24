import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, GroupConsumer } from '@vivarium/kafka-client'
import { freePort } from '../../../test-support/src/free-ports.ts'
import { sourceFlags } from '../../../test-support/src/server-process.ts'
import { until } from '../../../test-support/src/until.ts'
import { runCommand } from '../run-command.ts'

// Runs the tools against one ZooKeeper server and one broker, each in its own process.

const folder = mkdtempSync(join(tmpdir(), 'vivarium-kafka-tools-'))
const children: ChildProcess[] = []
let bootstrap = ''
let zookeeper = ''

before(async () => {
  const [zkPort, port] = [await freePort(), await freePort()]
  zookeeper = `127.0.0.1:${zkPort}`
  bootstrap = `127.0.0.1:${port}`
  mkdirSync(join(folder, 'zk'))
  start('zookeeper-server', 'zoo.cfg', [
    `dataDir=${join(folder, 'zk')}`,
    `clientPort=${zkPort}`,
    'clientPortAddress=127.0.0.1',
    'admin.enableServer=false',
  ])
  start('broker', 'server.properties', [
    'broker.id=1',
    `listeners=PLAINTEXT://${bootstrap}`,
    `log.dirs=${join(folder, 'kafka')}`,
    `zookeeper.connect=${zookeeper}`,
    'offsets.topic.num.partitions=1',
    'offsets.topic.replication.factor=1',
    'group.initial.rebalance.delay.ms=0',
  ])
  await until(async () => (await kafka('topics', '--list')).exitCode === 0, 'not true: the broker serves')
})

after(async () => {
  const gone = children.map(child => new Promise(resolve => child.once('exit', resolve)))
  for (const child of children) child.kill('SIGKILL')
  await Promise.all(gone)
  rmSync(folder, { recursive: true, force: true })
})

function start(packageName: string, configName: string, lines: string[]): void {
  const config = join(folder, configName)
  writeFileSync(config, `${lines.join('\n')}\n`)
  const main = fileURLToPath(new URL(`../../../${packageName}/src/main.ts`, import.meta.url))
  children.push(spawn(process.execPath, [...sourceFlags, main, config], { stdio: 'ignore' }))
}

/** Runs `kafka-<name>` with `--bootstrap-server` and the options in `line`. */
function kafka(name: string, line: string, input = '') {
  return runCommand(
    `kafka-${name}`,
    ['--bootstrap-server', bootstrap, ...line.split(' ').filter(Boolean)],
    input,
  )
}

test('a topic is created, described, given more partitions, and deleted', async () => {
  const created = await kafka(
    'topics',
    '--create --topic life --partitions 2 --replication-factor 1 --config retention.ms=1000',
  )
  assert.deepEqual(created, { exitCode: 0, stdout: 'Created topic life.\n', stderr: '' })
  const again = await kafka('topics', '--create --topic life --partitions 1')
  assert.deepEqual(
    [again.exitCode, again.stdout],
    [1, "Error while executing topic command : Topic 'life' already exists.\n"],
  )
  assert.equal((await kafka('topics', '--alter --topic life --partitions 3')).exitCode, 0)
  await until(async () => {
    const { stdout } = await kafka('topics', '--describe --topic life')
    return stdout.split('\tLeader: 1\tReplicas: 1\tIsr: 1\t').length === 4
  }, 'not true: three partitions are led')
  const { stdout } = await kafka('topics', '--describe --topic life')
  assert.match(
    stdout,
    /^Topic: life\tTopicId: [\w-]{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: retention\.ms=1000\n/,
  )
  assert.equal((await kafka('topics', '--delete --topic life')).exitCode, 0)
  await until(
    async () => !(await kafka('topics', '--list')).stdout.includes('life\n'),
    'not true: the topic is gone',
  )
})

test('a tool that asks ZooKeeper instead of a broker says so', async () => {
  const { stdout } = await runCommand('kafka-topics', ['--bootstrap-server', zookeeper, '--list'])
  assert.match(stdout, / : 127\.0\.0\.1:\d+ is a ZooKeeper server\. Fix: use a broker/)
})

test('kafka-topics --zookeeper creates a topic', async () => {
  const argv = '--create --replication-factor 1 --partitions 1 --topic zookeeper-logs'.split(' ')
  const created = await runCommand('kafka-topics', ['--zookeeper', zookeeper, ...argv])
  assert.deepEqual(created, { exitCode: 0, stdout: 'Created topic zookeeper-logs.\n', stderr: '' })
  await until(
    async () =>
      (await kafka('topics', '--describe --topic zookeeper-logs')).stdout.includes(
        '\tPartition: 0\tLeader: 1\t',
      ),
    'not true: the partition is led',
  )
  const described = await runCommand('kafka-topics', [
    '--zookeeper',
    zookeeper,
    '--describe',
    '--topic',
    'zookeeper-logs',
  ])
  assert.match(described.stdout, /\tTopic: zookeeper-logs\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\n$/)
})

test('records are produced and consumed in order, with keys, headers and nulls', async () => {
  await kafka('topics', '--create --topic talk --partitions 1 --replication-factor 1')
  const sent = await kafka(
    'console-producer',
    '--topic talk --compression-codec zstd --property parse.key=true --property key.separator=: --property null.marker=NULL',
    'a:1\nb:NULL\na:2\n',
  )
  assert.deepEqual(sent, { exitCode: 0, stdout: '', stderr: '' })
  const read = await kafka(
    'console-consumer',
    '--topic talk --from-beginning --max-messages 3 --property print.key=true --property print.offset=true --property print.headers=true',
  )
  assert.deepEqual(read, {
    exitCode: 0,
    stdout: 'Offset:0\tNO_HEADERS\ta\t1\nOffset:1\tNO_HEADERS\tb\tnull\nOffset:2\tNO_HEADERS\ta\t2\n',
    stderr: 'Processed a total of 3 messages\n',
  })
  const one = await kafka('console-consumer', '--topic talk --partition 0 --offset 2 --max-messages 1')
  assert.equal(one.stdout, '2\n')
  assert.equal((await kafka('get-offsets', '--topic talk')).stdout, 'talk:0:3\n')
})

test('records with the broker’s time are printed with that type of timestamp, also to members of a group', async () => {
  const config = '--config message.timestamp.type=LogAppendTime'
  await kafka('topics', `--create --topic stamped --partitions 1 --replication-factor 1 ${config}`)
  await kafka('console-producer', '--topic stamped', 'a\n')
  for (const group of ['', '--group stamped-readers ']) {
    const options = '--from-beginning --max-messages 1 --property print.timestamp=true'
    const read = await kafka('console-consumer', `--topic stamped ${group}${options}`)
    assert.match(read.stdout, /^LogAppendTime:\d{13}\ta\n$/)
  }
})

test('a line with U+2028 is one record, byte for byte', async () => {
  await kafka('topics', '--create --topic pages --partitions 1 --replication-factor 1')
  const line = '{"text":"first\u2028second"}\n'
  await kafka('console-producer', '--topic pages', line)
  const read = await kafka('console-consumer', '--topic pages --from-beginning --max-messages 1')
  assert.equal(read.stdout, line)
  assert.equal((await kafka('get-offsets', '--topic pages')).stdout, 'pages:0:1\n')
})

test('measuring a producer creates its topic, as Apache’s tool does', async () => {
  const props = `--producer-props bootstrap.servers=${bootstrap}`
  const { stdout, stderr, exitCode } = await runCommand(
    'kafka-producer-perf-test',
    `--topic fresh --num-records 10 --record-size 10 --throughput -1 ${props}`.split(' '),
  )
  assert.equal(exitCode, 0, stderr)
  assert.match(stdout, /^10 records sent/)
})

test('a group continues after its last printed record, shows its lag, and can be reset and deleted', async () => {
  await kafka('topics', '--create --topic queue --partitions 1 --replication-factor 1')
  await kafka('console-producer', '--topic queue', 'a\nb\nc\nd\n')
  const first = await kafka('console-consumer', '--topic queue --group g --from-beginning --max-messages 3')
  assert.equal(first.stdout, 'a\nb\nc\n')
  const described = await kafka('consumer-groups', '--describe --group g')
  assert.match(described.stdout, /\ng {15}queue {11}0 {10}3 {15}4 {15}1 {15}- {15}- {15}-\n$/)
  assert.match(described.stderr, /Consumer group 'g' has no active members\./)
  const second = await kafka('console-consumer', '--topic queue --group g --max-messages 1')
  assert.equal(second.stdout, 'd\n')
  await kafka('consumer-groups', '--reset-offsets --group g --topic queue --shift-by -3 --execute')
  const third = await kafka('console-consumer', '--topic queue --group g --max-messages 3')
  assert.equal(third.stdout, 'b\nc\nd\n')
  const deleted = await kafka('consumer-groups', '--delete --group g')
  assert.equal(deleted.stdout, "Deletion of requested consumer groups ('g') was successful.\n")
  const gone = await kafka('consumer-groups', '--describe --group g')
  assert.deepEqual([gone.exitCode, gone.stdout], [1, "\nError: Consumer group 'g' does not exist.\n"])
})

test('a misspelt topic in a file of offsets is named, and no offset is reset', async () => {
  await kafka('topics', '--create --topic orders --partitions 1 --replication-factor 1')
  const file = join(folder, 'offsets.csv')
  writeFileSync(file, 'orders,0,0\nordres,0,0\n')
  const options = ['--reset-offsets', '--group', 'typo', '--from-file', file, '--execute']
  const reset = await runCommand('kafka-consumer-groups', ['--bootstrap-server', bootstrap, ...options])
  assert.equal(reset.exitCode, 1)
  assert.match(reset.stdout + reset.stderr, /Topic 'ordres' does not exist/)
  assert.match((await kafka('consumer-groups', '--describe --group typo')).stdout, /does not exist/)
})

test('a stream application with members is reset only if that is forced', async () => {
  await kafka('topics', '--create --topic clicks --partitions 1 --replication-factor 1')
  await using client = new Cluster({ bootstrapServers: bootstrap })
  await using member = new GroupConsumer(client, { groupId: 'counter', topics: ['clicks'] })
  // Its heartbeats tell it that it was removed. It then joins again.
  const reading = member.poll(60_000)
  await until(
    async () => (await new Admin(client).describeConsumerGroups(['counter']))[0].state === 'Stable',
    'not true: the member has joined',
  )
  const refused = await kafka('streams-application-reset', '--application-id counter')
  assert.match(refused.stderr, /^ERROR: Consumer group 'counter' is still active and has following members: /)
  const { exitCode, stderr } = await kafka('streams-application-reset', '--application-id counter --force')
  assert.deepEqual([exitCode, stderr], [0, ''])
  await member.close()
  await reading
})

test('topic settings are changed and described', async () => {
  await kafka('topics', '--create --topic set --partitions 1 --replication-factor 1')
  const altered = await kafka(
    'configs',
    '--alter --topic set --add-config cleanup.policy=[compact,delete],retention.ms=5',
  )
  assert.equal(altered.stdout, 'Completed updating config for topic set.\n')
  await until(
    async () =>
      (await kafka('configs', '--describe --topic set')).stdout.includes(
        '  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:',
      ),
    'not true: the setting is told',
  )
  assert.equal((await kafka('configs', '--alter --topic set --delete-config retention.ms')).exitCode, 0)
  const wrong = await kafka('configs', '--alter --topic set --add-config nonsense=1')
  assert.deepEqual(
    [wrong.exitCode, wrong.stderr],
    [1, 'Error while executing config command: Unknown topic config name: nonsense\n'],
  )
})

test('the supported versions of a broker are listed', async () => {
  const { exitCode, stdout } = await kafka('broker-api-versions', '')
  assert.equal(exitCode, 0)
  assert.match(
    stdout,
    new RegExp(
      `^${bootstrap} \\(id: 1 rack: null\\) -> \\(\n\tProduce\\(0\\): \\d+ to \\d+ \\[usable: \\d+\\],\n`,
    ),
  )
})

/** Creates a topic with the records 1 to `count`, and returns the arguments with which a consumer reads them. */
async function numbersIn(topic: string, count: number): Promise<string[]> {
  await kafka('topics', `--create --topic ${topic} --partitions 1 --replication-factor 1`)
  await kafka(
    'console-producer',
    `--topic ${topic}`,
    Array.from({ length: count }, (_, i) => `${i + 1}\n`).join(''),
  )
  return ['--bootstrap-server', bootstrap, '--topic', topic, '--from-beginning']
}

const cliMain = fileURLToPath(new URL('../../src/main.ts', import.meta.url))

async function groupState(groupId: string) {
  await using cluster = new Cluster({ bootstrapServers: bootstrap })
  const offsets = await new Admin(cluster).listConsumerGroupOffsets(groupId)
  const { stdout, stderr } = await kafka('consumer-groups', `--describe --group ${groupId}`)
  return {
    offsets: offsets.map(({ offset }) => offset),
    isEmpty: /has no active members/.test(stdout + stderr),
  }
}

test('a consumer whose output pipe closes leaves its group, and does not commit what the pipe has discarded', async t => {
  const argv = await numbersIn('headed', 200_000)
  for (const group of [[], ['--group', 'headed']]) {
    const child = spawn(process.execPath, [
      ...sourceFlags,
      cliMain,
      'kafka-console-consumer',
      ...argv,
      ...group,
    ])
    t.after(() => child.kill('SIGKILL'))
    child.stdout.once('data', () => child.stdout.destroy())
    const [stderr, [exitCode]] = await Promise.all([child.stderr.toArray(), once(child, 'exit')])
    assert.deepEqual([exitCode, stderr.join('')], [0, ''])
  }
  assert.deepEqual(await groupState('headed'), { offsets: [0], isEmpty: true })
})

test('a consumer that fails to print a record leaves its group, and does not commit that record', async () => {
  await numbersIn('unfit', 3)
  const line = '--topic unfit --from-beginning --group unfit --value-deserializer LongDeserializer'
  assert.equal((await kafka('console-consumer', line)).exitCode, 1)
  assert.deepEqual(await groupState('unfit'), { offsets: [0], isEmpty: true })
})

test('a full disk behind standard output is reported in one line', {
  skip: !existsSync('/dev/full'),
}, async t => {
  const argv = [...(await numbersIn('unwritable', 3)), '--max-messages', '3']
  const full = openSync('/dev/full', 'w')
  t.after(() => closeSync(full))
  const { status, stderr } = spawnSync(
    process.execPath,
    [...sourceFlags, cliMain, 'kafka-console-consumer', ...argv],
    { stdio: ['ignore', full, 'pipe'], encoding: 'utf8', timeout: 60_000 },
  )
  assert.equal(status, 1)
  assert.match(stderr, /^Cannot write to standard output: ENOSPC: .*\n$/)
})

test('the help of the console producer states the number of retries that applies by default', async () => {
  const { stdout } = await runCommand('kafka-console-producer', ['--help'])
  assert.match(stdout, /--message-send-max-retries .*\(default: 1200\)/)
})
