// Builds deploy/docker/Dockerfile, and runs it with the variables, commands and health checks that Compose files have for other images.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { freePorts } from '../../packages/test-support/src/free-ports.ts'
import { until } from '../../packages/test-support/src/until.ts'
import { Image } from './image.ts'
import { without } from './peers.ts'
import { linesOf } from './programs.ts'

const timeoutMs = 180_000

describe('the container image', { skip: without('buildah') }, () => {
  let folder: string
  let image: Image

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'image-'))
    image = await Image.build(folder)
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  test('a ZooKeeper server, a broker and a registry pass the usual health checks, and stop gracefully', async t => {
    const [client, kafka, registry, ...pages] = (await freePorts(5)).map(String) as [
      string,
      string,
      string,
      string,
      string,
    ]
    const ofZooKeeper = { ZOOKEEPER_CLIENT_PORT: client, VIVARIUM_HTTP_PORT: pages[0] }
    assert.equal((await image.exec('zkServer.sh status', ofZooKeeper)).exitCode, 1)
    const ofBroker = {
      KAFKA_ZOOKEEPER_CONNECT: `localhost:${client}`,
      KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://localhost:${kafka}`,
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
      VIVARIUM_HTTP_PORT: pages[1],
    }
    const services = [
      image.run(ofZooKeeper),
      image.run(
        ofBroker,
        'bash',
        '-c',
        `cub zk-ready localhost:${client} 120 && exec /etc/confluent/docker/run`,
      ),
      image.run({
        SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: `PLAINTEXT://localhost:${kafka}`,
        SCHEMA_REGISTRY_LISTENERS: `http://127.0.0.1:${registry}`,
      }),
    ]
    t.after(() => Promise.all(services.map(service => service.stop())))
    const logs = () => services.map(service => service.output()).join('\n')
    for (const check of [
      `cub kafka-ready -b localhost:${kafka} 1 100`,
      `cub kafka-ready 1 100 -z localhost:${client}`,
      `cub sr-ready 127.0.0.1 ${registry} 100`,
      'bin/zkServer.sh status | grep "Mode: standalone"',
      `echo ruok | nc -w 20 localhost ${client} | grep imok`,
      `zookeeper-shell localhost:${client} ls /brokers/ids`,
      `bash -lc 'kafka-topics --bootstrap-server localhost:${kafka} --list'`,
      `/opt/bitnami/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:${kafka}`,
      `curl --fail localhost:${pages[1]}/ready && wget --output-document=- 127.0.0.1:${registry}/subjects`,
    ]) {
      const { exitCode, stderr } = await image.exec(check, ofZooKeeper)
      assert.equal(exitCode, 0, `${check}: ${stderr}\n${logs()}`)
    }
    assert.match(
      (await image.exec(`cub kafka-ready -b localhost:${kafka} 2 0`)).stderr,
      /expected 2 brokers, but found only 1/,
    )
    for (const service of services.toReversed()) assert.equal(await service.stop(), 0, service.output())
  })

  test('a single KRaft node keeps its records through a restart, as a user without privileges', async t => {
    const [kafka, controller, pages] = await freePorts(3)
    const env = {
      KAFKA_NODE_ID: '1',
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: `1@localhost:${controller}`,
      KAFKA_LISTENERS: `PLAINTEXT://localhost:${kafka},CONTROLLER://localhost:${controller}`,
      KAFKA_LOG_DIRS: '/tmp/kraft-combined-logs',
      CLUSTER_ID: 'MkU3OEVBNTcwNTJENDM2Qk',
      VIVARIUM_HTTP_PORT: String(pages),
    }
    const start = async () => {
      const node = image.run(env)
      t.after(() => node.stop())
      await until(() => /\] started/.test(node.output()), node.output, timeoutMs)
      return node
    }
    const topic = `--bootstrap-server localhost:${kafka} --topic events`
    const first = await start()
    linesOf(await image.exec(`id -u | /opt/kafka/bin/kafka-console-producer.sh ${topic}`))
    assert.equal(await first.stop(), 0)
    await start()
    const read = `kafka-console-consumer.sh ${topic} --partition 0 --offset earliest --max-messages 1`
    assert.deepEqual(linesOf(await image.exec(read)), ['1000'])
  })

  test('a single node starts through the steps that Testcontainers for Go runs', async t => {
    const [kafka, controller, pages] = await freePorts(3)
    const env = {
      KAFKA_BROKER_ID: '1',
      KAFKA_NODE_ID: '1',
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: `1@localhost:${controller}`,
      KAFKA_LISTENERS: `PLAINTEXT://localhost:${kafka},CONTROLLER://localhost:${controller}`,
      KAFKA_REST_BOOTSTRAP_SERVERS: `PLAINTEXT://localhost:${kafka}`,
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: String(2n ** 63n - 1n),
      KAFKA_LOG_DIRS: '/tmp/testcontainers',
      VIVARIUM_HTTP_PORT: String(pages),
    }
    const steps = [
      'cd /etc/confluent/docker',
      'source ./bash-config',
      'sed -i /ZOOKEEPER/d configure',
      'echo kafka-storage format -c /etc/kafka/kafka.properties >>configure',
      'echo >ensure',
      './configure',
      'exec ./launch',
    ]
    const node = image.run(env, 'bash', '-c', steps.join(' && '))
    t.after(() => node.stop())
    const lines = /Transitioning from RECOVERY to RUNNING.*Kafka Server started/s
    await until(() => lines.test(node.output()), node.output, timeoutMs)
    linesOf(await image.exec(`kafka-topics --bootstrap-server localhost:${kafka} --list`))
  })

  test('a misspelt role is named', async () => {
    const container = image.run({}, 'brokr')
    assert.equal(await container.exitCode, 2)
    assert.match(container.output(), /brokr is neither a server nor a program/)
  })
})
