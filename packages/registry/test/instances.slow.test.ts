import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { until } from '../../test-support/src/until.ts'
import { SchemaWriter } from '../src/topic/schema-writer.ts'
import { ask, startRegistry } from './registries.ts'

/** A schema that no other subject has. */
const schemaOf = (name: string) => JSON.stringify({ type: 'record', name, fields: [] })

test('the leader crashes during a thousand registrations: no id is assigned twice, and none is lost', async () => {
  await using cluster = await startCluster()
  const options = { sessionTimeoutMs: 1_500 }
  const instances = await Promise.all([1, 2, 3].map(() => startRegistry(cluster, options)))
  const urls = new Set(instances.map(({ url }) => url))
  // The first registration reveals the leader: only it serves a forwarded request.
  await ask(instances[0]!.url, 'POST', '/subjects/first/versions', { schema: schemaOf('First') })
  const asked = { schema: schemaOf('Second') }
  // No instance may serve it while the last one is still joining.
  const writer = await until(async () => {
    const answers = await Promise.all(
      instances.map(({ url }) =>
        ask(url, 'POST', '/subjects/second/versions', asked, { 'x-forward': 'true' }),
      ),
    )
    return instances[answers.findIndex(({ status }) => status === 200)]
  })
  const ids = new Map<string, number>()
  /** Registers as the clients of Confluent do: they try the next instance if one fails. */
  const register = async (name: string) => {
    for (let attempt = 0; ; attempt++) {
      const url = [...urls][attempt % urls.size]!
      const answer = await ask(url, 'POST', `/subjects/${name}/versions`, { schema: schemaOf(name) }).catch(
        () => null,
      )
      if (answer?.status === 200) return void ids.set(name, answer.body.id)
      assert.ok(answer === null || answer.status >= 500, JSON.stringify(answer?.body))
    }
  }
  const client = async (number: number) => {
    for (let at = 0; at < 250; at++) {
      if (number === 0 && at === 60) {
        urls.delete(writer.url)
        await writer.server.kill()
      }
      await register(`s${number}_${at}`)
    }
  }
  await Promise.all([0, 1, 2, 3].map(client))
  assert.equal(ids.size, 1_000)
  assert.equal(new Set(ids.values()).size, 1_000)
  const late = await startRegistry(cluster, options)
  for (const [name, id] of ids)
    assert.equal((await ask(late.url, 'GET', `/schemas/ids/${id}`)).body.schema, schemaOf(name))
  for (const { server } of [...instances, late]) if (server !== writer.server) await server.stop()
})

test('a leader that has been replaced without noticing cannot write', async () => {
  await using cluster = await startCluster()
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(client).createTopics([{ name: '_schemas', partitions: 1 }])
  const [first, second] = [1, 2].map(() => new SchemaWriter(client, '_schemas', 'registry')) as [
    SchemaWriter,
    SchemaWriter,
  ]
  const change = [{ key: { keytype: 'MODE' }, value: { mode: 'READONLY' } }] as const
  assert.equal(await first.claim(5_000), 1)
  assert.equal(await first.append(change, 5_000), 2)
  assert.equal(await second.claim(5_000), 3)
  await assert.rejects(first.append(change, 5_000), { name: 'ClaimLostError', message: /EPOCH|FENCED/ })
  assert.equal(await second.append(change, 5_000), 4)
})

test('an instance without brokers still serves the schemas that it knows, and shuts down', async () => {
  await using cluster = await startCluster()
  const { server, url } = await startRegistry(cluster)
  await ask(url, 'POST', '/subjects/known/versions', { schema: schemaOf('Known') })
  await cluster.broker(1).kill()
  assert.equal((await ask(url, 'GET', '/subjects/known/versions/latest')).body.id, 1)
  const again = await ask(url, 'POST', '/subjects/known/versions', { schema: schemaOf('Known') })
  assert.deepEqual(again.body, { id: 1 })
  await server.stop()
})
