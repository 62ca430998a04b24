import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecordWriter, readValues } from '../../../../packages/test-support/src/kafkajs-client.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { classpath, without } from '../../peers.ts'
import { java, linesOf } from '../../programs.ts'

// Vivarium's and Apache's brokers in one cluster take over from each other while a producer writes with
// acks=all.

const skip = without('apache-3.9')

interface Cluster extends AsyncDisposable {
  brokers: readonly BrokerProcess[]
  ensemble: Processes
}

async function start(zookeeper: 'ours' | 'apache', kinds: readonly ('ours' | 'apache')[]): Promise<Cluster> {
  const parts = new AsyncDisposableStack()
  try {
    const ensemble = parts.use(await Processes.configure(3, { config: { initLimit: 40 } }))
    for (const id of [1, 2, 3])
      if (zookeeper === 'ours') ensemble.start(id)
      else ensemble.startApache(id, classpath('apache-3.9'))
    await ensemble.serving([1, 2, 3])
    const servers = ensemble.clientPorts.map(port => `127.0.0.1:${port}`).join(',')
    const brokers = []
    for (const [id, kind] of kinds.entries()) {
      const broker = parts.use(
        await BrokerProcess.configure(id, servers, [
          'min.insync.replicas=2',
          'offsets.topic.replication.factor=3',
        ]),
      )
      await (kind === 'ours' ? broker.startOurs() : broker.startApache())
      brokers.push(broker)
    }
    return { brokers, ensemble, [Symbol.asyncDispose]: () => parts.disposeAsync() }
  } catch (error) {
    await parts.disposeAsync()
    throw error
  }
}

const addresses = (brokers: readonly BrokerProcess[]) => brokers.map(({ address }) => address)

/** The test's partition, as this broker reports it. */
async function describe(at: BrokerProcess): Promise<string> {
  const args = ['--bootstrap-server', at.address, '--describe', '--topic', 'ledger']
  return linesOf(await java('apache-3.9', 'org.apache.kafka.tools.TopicCommand', args)).join('\n')
}

async function inSync(at: BrokerProcess): Promise<number> {
  return /Isr: (\S*)/.exec(await describe(at))![1]!.split(',').length
}

async function makeTopic(
  brokers: readonly BrokerProcess[],
  shape = ['--partitions', '1', '--replication-factor', '3'],
): Promise<void> {
  const args = ['--bootstrap-server', brokers[0]!.address, '--create', '--topic', 'ledger']
  linesOf(await java('apache-3.9', 'org.apache.kafka.tools.TopicCommand', [...args, ...shape]))
}

async function acknowledgesMore(brokers: readonly BrokerProcess[], writer: RecordWriter): Promise<void> {
  const before = writer.acknowledged.size
  await until(
    () => writer.acknowledged.size > before + 50,
    () => `nothing is acknowledged:\n${brokers.map(({ output }) => output.slice(-3000)).join('\n----\n')}`,
  )
}

/** Kills and restarts one broker after another, and waits each time until all replicas are in sync again. */
async function killEach(
  brokers: readonly BrokerProcess[],
  kinds: readonly ('ours' | 'apache')[],
  writer: RecordWriter,
): Promise<void> {
  const writesMore = () => acknowledgesMore(brokers, writer)
  await writesMore()
  for (const [id, broker] of brokers.entries()) {
    const other = brokers[(id + 1) % brokers.length]!
    await broker.kill()
    await writesMore()
    await (kinds[id] === 'ours' ? broker.startOurs() : broker.startApache())
    await until(
      async () => (await inSync(other)) === 3,
      () => `broker ${id} does not get in sync:\n${broker.output}`,
    )
    await writesMore()
  }
}

for (const { title, zookeeper, kinds } of [
  {
    title: 'an Apache broker among ours, on our ensemble',
    zookeeper: 'ours',
    kinds: ['ours', 'apache', 'ours'],
  },
  {
    title: 'a broker of ours among Apache’s, on Apache’s ensemble',
    zookeeper: 'apache',
    kinds: ['apache', 'ours', 'apache'],
  },
] as const) {
  test(`${title}: each broker is killed under load, and no acknowledged record is lost`, {
    skip,
  }, async () => {
    await using cluster = await start(zookeeper, kinds)
    const { brokers } = cluster
    await makeTopic(brokers)
    await using writer = new RecordWriter(addresses(brokers), 'ledger')
    await killEach(brokers, kinds, writer)
    await writer.stop()
    await readValues(addresses(brokers), 'ledger', writer.acknowledged)
  })
}

test('our controller elects an Apache broker that returns alone as the last in-sync replica', {
  skip,
}, async () => {
  await using cluster = await start('ours', ['ours', 'apache', 'ours'])
  const { brokers } = cluster
  const [controller, apache, follower] = brokers as [BrokerProcess, BrokerProcess, BrokerProcess]
  const untilReported = (state: RegExp) =>
    until(
      async () => state.test(await describe(controller)),
      () => `the partition does not match ${state}:\n${controller.output.slice(-3000)}`,
    )
  await makeTopic(brokers, ['--replica-assignment', '1:2'])
  await using writer = new RecordWriter(addresses(brokers), 'ledger')
  await acknowledgesMore(brokers, writer)
  await writer.stop()
  await follower.stop()
  await apache.kill()
  await untilReported(/Leader: none.*Isr: 1\s/)
  await apache.startApache()
  await untilReported(/Leader: 1\s/)
  await follower.startOurs()
  await untilReported(/Isr: 1,2/)
  await readValues(addresses(brokers), 'ledger', writer.acknowledged)
})

test('Apache’s brokers on a Vivarium ensemble: its leader is killed repeatedly under load, and no acknowledged record is lost', {
  skip,
}, async () => {
  const kinds = ['apache', 'apache', 'apache'] as const
  await using cluster = await start('ours', kinds)
  const { brokers, ensemble } = cluster
  await makeTopic(brokers)
  await using writer = new RecordWriter(addresses(brokers), 'ledger')
  await acknowledgesMore(brokers, writer)
  for (let round = 0; round < 3; round++) {
    const leader = await ensemble.serving([1, 2, 3])
    await ensemble.kill(leader)
    await acknowledgesMore(brokers, writer)
    // Creating a topic proves that Apache's controller works with the new leader.
    const topic = ['--create', '--topic', `made-${round}`, '--partitions', '1', '--replication-factor', '3']
    linesOf(
      await java('apache-3.9', 'org.apache.kafka.tools.TopicCommand', [
        '--bootstrap-server',
        brokers[0]!.address,
        ...topic,
      ]),
    )
    ensemble.start(leader)
    await ensemble.serving([1, 2, 3])
    await acknowledgesMore(brokers, writer)
  }
  await killEach(brokers, kinds, writer)
  await writer.stop()
  await readValues(addresses(brokers), 'ledger', writer.acknowledged)
})

test('a broker refuses the log.dirs of another one: ours those of Apache’s, and the reverse', {
  skip,
}, async () => {
  await using ensemble = await Processes.configure(3, { config: { initLimit: 40 } })
  for (const id of [1, 2, 3]) ensemble.start(id)
  await ensemble.serving([1, 2, 3])
  const servers = ensemble.clientPorts.map(port => `127.0.0.1:${port}`).join(',')
  await using first = await BrokerProcess.configure(1, servers)
  await using second = await BrokerProcess.configure(1, servers, [`log.dirs=${first.logDir}`])
  await first.startOurs()
  await assert.rejects(second.startApache(), /Failed to acquire lock on file \.lock/)
  await first.stop()
  await first.startApache()
  await assert.rejects(second.startOurs(), /log\.dirs=.* is in use by another server \(pid \d+\)/)
})
