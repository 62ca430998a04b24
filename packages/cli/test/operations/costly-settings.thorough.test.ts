// The short commands say which records a change of settings would cost, and make it only if the user agrees.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

const dayMs = 24 * 3_600_000
let servers: TestCluster
let cluster: Cluster
before(async () => {
  servers = await startCluster()
  cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
})
after(async () => {
  await cluster?.close()
  await servers?.stop()
})

async function run(line: string, answer?: string): Promise<string> {
  const [name, ...args] = [...line.split(' '), '--bootstrap-server', servers.bootstrapServers.join()]
  const options = { isShortName: !name!.startsWith('kafka-'), isTyped: answer !== undefined }
  const { exitCode, stdout, stderr } = await runCommand(name!, args, answer, options)
  return `${stdout}${stderr}exit ${exitCode}`
}

/** Creates a topic with one record for each of these ages. */
async function create(
  topic: string,
  agesInDays: number[],
  configs: Record<string, string> = {},
): Promise<void> {
  await new Admin(cluster).createTopics([{ name: topic, partitions: 1, configs }])
  await using producer = new Producer(cluster)
  for (const days of agesInDays)
    await producer.send({ topic, key: 'k', value: 'v', timestampMs: Date.now() - days * dayMs })
}

async function ownSettings(name: string): Promise<string[]> {
  const entries = await new Admin(cluster).describeConfigs({ type: 'topic', name })
  return entries.filter(({ isOwn }) => isOwn).map(({ name, value }) => `${name}=${value}`)
}

for (const command of ['topics', 'configs'])
  test(`vivarium ${command} alter makes a slip with a unit only with --yes or an answer`, async () => {
    const topic = `slip-${command}`
    await create(topic, [5, 3, 0])
    const slip = `${command} alter ${topic} retention.ms=30`
    assert.match(await run(slip), /delete up to 3 records of slip-\w+\.\nNothing has changed.*--yes.*exit 1/s)
    assert.match(await run(slip, 'n\n'), /Continue\? \(y\/n\) Nothing has changed.*exit 1/s)
    assert.deepEqual(await ownSettings(topic), [])
    assert.match(await run(`${command} alter ${topic} retention.ms=4d`, 'y\n'), /up to 1 record of.*exit 0/s)
    assert.match(await run(`${command} alter ${topic} retention.ms=2d --yes`), /up to 2 records of.*exit 0/s)
    assert.deepEqual(await ownSettings(topic), [`retention.ms=${2 * dayMs}`])
  })

test('a change that costs no record asks nothing, and neither do Apache’s scripts', async () => {
  await create('young', [1, 0])
  await create('empty', [])
  await create('table', [6], { 'cleanup.policy': 'compact' })
  for (const line of [
    'topics alter young retention.ms=3d',
    'topics alter young retention.ms=30d',
    'topics alter young retention.bytes=1GB',
    'topics alter empty retention.ms=30 retention.bytes=1 cleanup.policy=compact,delete',
    'topics alter table retention.ms=30',
    'kafka-configs --alter --topic young --add-config retention.ms=3600000',
  ])
    assert.match(await run(line), /^(?!.*This change).*exit 0$/s, line)
})

test('another cleanup policy, a size limit and the removal of a setting are estimated too', async () => {
  await create('events', [0, 0, 0, 0])
  await create('archive', [20, 10, 1], { 'retention.ms': '-1' })
  await create('state', [9, 0], { 'cleanup.policy': 'compact' })
  await create('microseconds', [-1_000_000, 0])
  for (const [line, loss] of [
    ['events cleanup.policy=compact', 'expose 4 records of events to compaction'],
    ['events retention.bytes=100', 'delete up to 3 records of events'],
    ['archive --delete-config retention.ms', 'delete up to 2 records of archive'],
    ['state cleanup.policy=delete', 'delete up to 1 record of state'],
    ['microseconds retention.ms=30', 'delete up to 2 records of microseconds'],
  ])
    assert.match(
      await run(`topics alter ${line} --dry-run`),
      new RegExp(`This change will ${loss}\\..*exit 0`, 's'),
    )
})

test('a default of the brokers counts the topics that have no setting of their own', async () => {
  await create('inherits', [0, 0, 0, 0, 0])
  await create('protected', [0], { 'retention.ms': '-1' })
  for (const owner of ['--broker-defaults', `--broker ${[...cluster.brokers.keys()][0]}`]) {
    const output = await run(`configs alter ${owner} log.retention.ms=7`)
    assert.match(output, /delete up to 5 records of inherits.*exit 1/s)
    assert.doesNotMatch(output, /protected/)
  }
  assert.match(await run('configs alter --broker-defaults log.retention.ms=30d'), /^Completed.*exit 0/s)
})
