/**
 * Runs the servers of an installation as our systemd units do, and makes them use everything that a build can
 * lose: each kind of thread, each native addon, the libraries that load on first use, and the files beside the code.
 *
 * Most threads start only under load, and most addons have a silent fallback. So the scenario does not only check
 * results. It also looks into `/proc` to see that the thread has started, or that the addon is loaded.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { globSync, mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer, type ReceivedRecord, readTopics } from '@vivarium/kafka-client'
import { freePorts } from '../../packages/test-support/src/free-ports.ts'
import type { Installation } from './main-job.ts'
import { Service } from './services.ts'

const megabyte = 1024 * 1024
const widePartitions = 50

/** The installation's folder gets the configuration and the data. */
export async function runProductionJob(installation: Installation): Promise<void> {
  const { folder } = installation
  const [zookeeperPort, kafkaPort, registryPort, dashboardPort, kerberosPort] = await freePorts(5)
  const [zookeeper, kafka] = [`127.0.0.1:${zookeeperPort}`, `127.0.0.1:${kafkaPort}`]
  await using receiver = createServer((_, response) => response.writeHead(204).end()).listen(0, '127.0.0.1')
  await once(receiver, 'listening')
  const receivers = [{ url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/` }]
  const watched = { servers: [{ name: 'one', address: zookeeper }], bootstrapServers: [kafka] }
  mkdirSync(join(folder, 'remote'), { recursive: true })
  write(folder, {
    'zoo.cfg': ['dataDir=zookeeper', `clientPort=${zookeeperPort}`, 'admin.enableServer=false'],
    'server.properties': brokerSettings(folder, zookeeper, kafka),
    'schema-registry.properties': [
      `listeners=http://127.0.0.1:${registryPort}`,
      `kafkastore.bootstrap.servers=${kafka}`,
    ],
    'monitor.json': [JSON.stringify({ ...watched, stateDirectory: 'monitor', receivers })],
    'dashboard.json': [JSON.stringify({ ...watched, port: dashboardPort })],
  })

  await using server = await Service.start('zookeeper-server', installation)
  await server.until(() => server.output.includes('Serving the log at'))
  await using broker = await Service.start('broker', installation)
  await broker.until(() =>
    ['Serving the log at', 'Kafka Server started'].every(line => broker.output.includes(line)),
  )
  await loadBroker(broker, kafka, folder)

  await using registry = await Service.start('registry', installation)
  await registry.until(() => textAt(`http://127.0.0.1:${registryPort}/schemas/types`))
  await useSchemas(installation, kafka, `http://127.0.0.1:${registryPort}`)

  await using monitor = await Service.start('monitor', installation)
  await monitor.until(() => monitor.output.includes('Watching one'))
  // The command fails unless the receiver has accepted the alert.
  await run(installation, ['alerts', 'test', '--monitor', 'monitor.json'])

  await using dashboard = await Service.start('dashboard', installation)
  const page = await dashboard.until(() => textAt(`http://127.0.0.1:${dashboardPort}/`))
  const [, script] = /<script type="module"[^>]* src="([^"]+)"/.exec(page) ?? assert.fail(page)
  assert.ok(await textAt(new URL(script!, `http://127.0.0.1:${dashboardPort}/`)), `${script} is missing`)

  for (const service of [dashboard, monitor, registry, broker]) await service.stop()
  await callKerberos(installation, zookeeper, `127.0.0.1:${kerberosPort}`)
  await server.stop()
}

function brokerSettings(folder: string, zookeeper: string, kafka: string): string[] {
  return [
    'broker.id=1',
    `listeners=PLAINTEXT://${kafka}`,
    `zookeeper.connect=${zookeeper}`,
    'log.dirs=broker',
    `message.max.bytes=${4 * megabyte}`,
    'log.cleaner.backoff.ms=100',
    'offsets.topic.replication.factor=1',
    'offsets.topic.num.partitions=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'transaction.state.log.num.partitions=1',
    'remote.log.storage.system.enable=true',
    'remote.log.manager.task.interval.ms=100',
    'rlmm.config.remote.log.metadata.topic.replication.factor=1',
    'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
    `rsm.config.storage.root=${join(folder, 'remote')}`,
  ]
}

/** Makes the broker start its threads for inspection, sendfile, compaction and shared directories. */
async function loadBroker(broker: Service, kafka: string, folder: string): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers: kafka })
  const topics = {
    large: {},
    wide: {},
    compacted: { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' },
    tiered: { 'remote.storage.enable': 'true', 'segment.ms': '1' },
  }
  await new Admin(cluster).createTopics(
    Object.entries(topics).map(([name, configs]) => ({
      name,
      partitions: name === 'wide' ? widePartitions : 1,
      configs,
    })),
  )
  const read = async (topic: string) => {
    const options = { untilEnd: true, fetchMaxBytes: 64 * megabyte, maxPartitionFetchBytes: 64 * megabyte }
    const all: ReceivedRecord[] = []
    for await (const records of readTopics(cluster, [{ topic }], options)) all.push(...records)
    return all
  }
  const startsThread = async (work: () => Promise<unknown>) => {
    const before = broker.eventLoops
    await work()
    return broker.eventLoops.some(id => !before.includes(id))
  }

  await using producer = new Producer(cluster, { maxRequestBytes: 4 * megabyte })
  // LZ4 would store purely random bytes as they are, and the broker would not need its addon.
  const value = Buffer.concat([randomBytes(2 * megabyte), Buffer.alloc(megabyte / 2)])
  const writeCompressed = async () => {
    for (const compression of ['snappy', 'lz4', 'zstd', 'gzip'] as const)
      await producer.sendBatch([{ topic: 'large', value }], { compression })
  }
  await broker.until(() => startsThread(writeCompressed))
  await writeCompressed()
  assert.ok((await read('large')).every(record => value.equals(record.value!)))

  // The send thread starts at a high rate of sendfile calls. A busy machine may not reach that rate, so the start
  // is not required. If the thread starts and fails, `Service.stop` notices.
  const slices = Array.from({ length: widePartitions }, (_, partition) => ({
    topic: 'wide',
    partition,
    value: value.subarray(0, (partition % 10 === 0 ? 300 : 40) * 1024),
  }))
  await producer.send(slices)
  const readWide = async () => {
    const records = await read('wide')
    assert.equal(
      records.filter(record => slices[record.partition]!.value.equals(record.value!)).length,
      widePartitions,
    )
  }
  for (let round = 0; round < 5; round++)
    if (await startsThread(() => Promise.all(Array.from({ length: 20 }, readWide)))) break

  await broker.until(async () => {
    await producer.send({ topic: 'compacted', key: 'k', value: 'v' })
    return (await read('compacted'))[0]!.offset > 0
  })
  await broker.until(async () => {
    await producer.send({ topic: 'tiered', value: 'v' })
    return globSync('**/*.log', { cwd: join(folder, 'remote') }).length > 0
  })
  for (const addon of [/crc32/, /snappy/, /lz4/, /koffi/]) assert.match(broker.addons.join('\n'), addon)
}

/** The tools load the codecs of Avro and Protobuf on first use. */
async function useSchemas(installation: Installation, kafka: string, url: string): Promise<void> {
  const schemas = {
    avsc: '{ "type": "record", "name": "Order", "fields": [{ "name": "item", "type": "string" }] }',
    proto: 'syntax = "proto3"; import "google/protobuf/any.proto"; message Order { string item = 1; }',
  }
  const registry = ['--schema-registry', url]
  for (const [topic, schema] of Object.entries(schemas)) {
    write(installation.folder, { [`order.${topic}`]: [schema] })
    await run(installation, ['schemas', 'register', `${topic}-value`, `order.${topic}`, ...registry])
    const source = [topic, '--bootstrap-server', kafka, ...registry]
    await run(installation, ['produce', ...source], '{"item":"tea"}\n')
    const reading = ['--partition', '0', '--from-beginning', '--max-messages', '1']
    assert.match(await run(installation, ['consume', ...source, ...reading]), /"item": ?"tea"/)
  }
}

/** Only the system's GSSAPI library can tell that a keytab lacks a key, and it needs no KDC for that. */
async function callKerberos(installation: Installation, zookeeper: string, address: string): Promise<void> {
  const login = 'useKeyTab=true storeKey=true keyTab="empty.keytab" principal="kafka/localhost@EXAMPLE.COM"'
  write(installation.folder, {
    'empty.keytab': ['\x05\x02'],
    'server.properties': [
      'broker.id=2',
      'log.dirs=kerberos',
      `zookeeper.connect=${zookeeper}`,
      `listeners=SASL_PLAINTEXT://${address}`,
      'security.inter.broker.protocol=SASL_PLAINTEXT',
      'sasl.enabled.mechanisms=GSSAPI',
      'sasl.kerberos.service.name=kafka',
      `listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required ${login};`,
    ],
  })
  await using broker = await Service.start('broker', installation)
  await broker.exited()
  // On a machine without the library, koffi reports the files that it has tried.
  assert.match(broker.output, /the keytab has no key for this principal|libgssapi\S*\.so/)
}

function write(folder: string, files: Readonly<Record<string, readonly string[]>>): void {
  for (const [name, lines] of Object.entries(files)) writeFileSync(join(folder, name), lines.join('\n'))
}

/** Runs a command of `vivarium`, and resolves to its output. */
async function run(
  { command, folder, env }: Installation,
  args: readonly string[],
  input = '',
): Promise<string> {
  const options = { cwd: folder, env, timeout: 120_000 }
  const running = promisify(execFile)(command[0], [...command.slice(1), ...args], options)
  running.child.stdin!.end(input)
  return (await running).stdout
}

/** Resolves to null unless the server answers with a success. */
async function textAt(url: string | URL): Promise<string | null> {
  const response = await fetch(url).catch(() => null)
  return response?.ok ? response.text() : null
}
