// The dashboard keeps its promises about drains, throttles, grants and writes.
import assert from 'node:assert/strict'
import { mkdtempDisposable, readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { DeliveryTimeoutError } from '@vivarium/kafka-client/internal'
import { nodeClock, nodeDisk } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { Hono } from 'hono'
import { until } from '../../test-support/src/until.ts'
import { Access } from '../src/server/access.ts'
import { answerError } from '../src/server/http.ts'
import { Moves } from '../src/server/moves/moves.ts'
import { ThrottleFile } from '../src/server/moves/throttle-file.ts'

test('a drained broker gets no replicas of new topics, also if it was dead, until the drain is undone', async t => {
  await using servers = await startCluster({ brokers: 3 })
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const admin = new Admin(cluster)
  const moves = new Moves(cluster, nodeClock)
  t.after(() => moves.close())
  const create = async (name: string) => {
    await admin.createTopics([{ name, partitions: 6, replicationFactor: 2 }])
    return new Set((await cluster.topic(name)).partitions.flatMap(({ replicas }) => replicas))
  }
  const [broker] = [...(await create('before'))].filter(id => id !== cluster.controllerId) as [number]
  const plan = () => moves.plan({ goal: 'empty', broker })
  assert.deepEqual((await plan()).drain, { isDrained: false, obstacle: null, warnings: [] })
  await moves.drain(broker, null)
  await until(async () => !(await moves.rebalance())!.isRunning, 'the drain does not end', 60_000)
  assert.ok(!(await create('after')).has(broker))
  await moves.undrain(broker)
  await until(async () => (await create(`again-${Date.now()}`)).has(broker))

  await servers.broker(broker).stop()
  await moves.drain(broker, null)
  await until(async () => !(await moves.rebalance())!.isRunning, 'the drain does not end', 60_000)
  assert.partialDeepStrictEqual(await plan(), { moves: [], drain: { isDrained: true } })
  await assert.rejects(moves.plan({ goal: 'empty', broker: 77 }), /there is no broker 77/)
})

test('a throttle ends with its reassignment, even if the dashboard restarts meanwhile', async t => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'throttle-'))
  await using servers = await startCluster({ brokers: 2 })
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'orders', partitions: 1, replicationFactor: 1 }])
  await producer.send(Array.from({ length: 6 }, () => ({ topic: 'orders', value: Buffer.alloc(900_000) })))
  const from = [...(await cluster.topic('orders')).partitions[0]!.replicas]
  const to = [...cluster.brokers.keys()].filter(id => id !== from[0])
  const start = () =>
    new Moves(cluster, nodeClock, { file: new ThrottleFile(nodeDisk, join(folder.path, 'throttle')) })
  const first = start()
  await first.start({ moves: [{ topic: 'orders', partition: 0, from, to }], limit: 2_000_000 })
  first.close()
  const second = start()
  t.after(() => second.close())
  await until(async () => (await second.progress()).limit === 2_000_000)
  await second.resume()
  await until(async () => (await readdir(folder.path)).length === 0, 'the throttle stays', 60_000)
  await until(async () => (await second.progress()).limit === null)
  await second.start({ moves: [{ topic: 'orders', partition: 0, from: to, to: from }], limit: 50_000_000 })
  await until(async () => (await readdir(folder.path)).length === 0, 'the throttle stays', 60_000)
})

test('a user with stray white space is refused, and a new password replaces that of every mechanism', async () => {
  await using servers = await startCluster()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const access = new Access(cluster)
  await assert.rejects(access.setPassword('dave ', 'long enough'), /stray white space/)
  await assert.rejects(
    access.limit({ entity: { user: ' dave' }, limits: { producer_byte_rate: 1 } }),
    /stray white space/,
  )
  await new Admin(cluster).alterUserScramCredentials('dave', 'the old one', { mechanism: 'SCRAM-SHA-256' })
  const oldKey = async () =>
    JSON.parse((await servers.znodes('/config/users'))['/config/users/dave']!).config['SCRAM-SHA-256']
  const before = await oldKey()
  await access.setPassword('dave', 'the new one')
  assert.notEqual(await oldKey(), before)
})

test('a write without an answer has an unknown outcome, and a read just fails', async () => {
  const api = new Hono()
    .onError(answerError)
    .all('/', () => Promise.reject(new DeliveryTimeoutError('no answer')))
  assert.match(await (await api.request('/', { method: 'POST' })).text(), /The outcome is unknown/)
  assert.doesNotMatch(await (await api.request('/')).text(), /unknown/)
})
