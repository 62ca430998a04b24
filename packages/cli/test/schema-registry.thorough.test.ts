import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { startCluster } from '@vivarium/testing'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { runCommand } from './run-command.ts'

test('doctor finds records whose schema is gone', async () => {
  await using cluster = await startCluster({ schemaRegistry: true })
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  const registry = new RegistryClient(cluster.schemaRegistry)
  for (const subject of ['orders-value', 'visits-value'])
    await registry.register(subject, {
      schema: JSON.stringify({ type: 'record', name: subject.slice(0, 5), fields: [] }),
    })
  await cluster.createTopic('orders')
  await cluster.createTopic('visits')
  await using producer = new Producer(client)
  const value = (id: number) => Buffer.from([0, 0, 0, 0, id, 2, 65])
  await producer.send([
    { topic: 'orders', value: value(1) },
    { topic: 'visits', value: value(2) },
  ])
  const options = ['--bootstrap-server', cluster.bootstrapServers.join()]
  assert.doesNotMatch((await runCommand('doctor', options)).stdout, /schema/)
  for (const query of ['', '?permanent=true'])
    await fetch(`${cluster.schemaRegistry}/subjects/orders-value${query}`, { method: 'DELETE' })
  const { stdout, exitCode } = await runCommand('doctor', options)
  assert.match(stdout, /✘ orders: has records whose schema is gone.*: id 1 at offset 0 of partition 0\n/)
  assert.doesNotMatch(stdout, /visits/)
  assert.equal(exitCode, 1)
})

test('the group of a schema registry is not taken for a consumer group', async () => {
  await using cluster = await startCluster({ schemaRegistry: true })
  await new RegistryClient(cluster.schemaRegistry).register('a', { schema: '"string"' })
  const options = ['--bootstrap-server', cluster.bootstrapServers.join()]
  const described = await runCommand('kafka-consumer-groups', [
    ...options,
    '--describe',
    '--group',
    'schema-registry',
  ])
  assert.match(
    described.stdout + described.stderr,
    /GroupId schema-registry is not a consumer group \(sr\)\./,
  )
  assert.equal((await runCommand('kafka-consumer-groups', [...options, '--list'])).stdout.trim(), '')
})

test('a registry does not start if its clients would send it their passwords without TLS', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'client.properties')
  const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";'
  await writeFile(file, `security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login}\n`)
  const words = ['--bootstrap-server', '127.0.0.1:1', '--command-config', file, '--host', '0.0.0.0']
  const { exitCode, stderr } = await runCommand('registry', words)
  assert.match(stderr, /to 0\.0\.0\.0:8081 unencrypted.*--behind-tls-proxy/)
  assert.equal(exitCode, 1)
})
