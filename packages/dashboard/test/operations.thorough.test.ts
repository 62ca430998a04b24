import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { longTimeouts } from '../../test-support/src/long-timeouts.ts'
import { until } from '../../test-support/src/until.ts'
import type { BrokerDetails } from '../src/api/brokers.ts'
import type { ElectionResult } from '../src/api/elections.ts'
import type { FlowMap } from '../src/api/flow.ts'
import type { HotKeys, Remarks } from '../src/api/usage.ts'
import { Dashboard } from '../src/index.ts'

// An operator's requests, by an admin and by one who is limited to `shop-*`.

const parts = new AsyncDisposableStack()
let cluster: TestCluster
let client: Cluster
let origin: string
let auditFile: string

before(async () => {
  cluster = parts.use(await startCluster({ brokers: 2, brokerSettings: longTimeouts }))
  const { bootstrapServers, zookeeperConnect: address } = cluster
  client = parts.use(new Cluster({ bootstrapServers, clientId: 'checkout' }))
  const admin = new Admin(client)
  await admin.createTopics(
    ['shop-orders', 'shop-old', 'salaries'].map(name => ({ name, partitions: 2, replicationFactor: 2 })),
  )
  const producer = parts.adopt(new Producer(client), one => one.stop())
  await producer.send([
    ...Array.from({ length: 300 }, (_, n) => ({
      topic: 'shop-orders',
      partition: 1,
      key: n < 270 ? 'acme' : `c${n}`,
      value: 'x',
    })),
    { topic: 'salaries', value: 'x' },
  ])
  await admin.alterConfigs({ type: 'topic', name: 'shop-old' }, { 'retention.ms': '-1' })
  await producer.send([{ topic: 'shop-old', value: 'x', timestampMs: Date.now() - 8 * 86_400_000 }])
  for (const group of ['shop-billing', 'taxes'])
    await admin.alterConsumerGroupOffsets(group, [{ topic: 'shop-orders', partition: 1, offset: 100 }])
  const folder = parts.adopt(await mkdtemp(join(tmpdir(), 'operations-')), path =>
    rm(path, { recursive: true }),
  )
  const peopleFile = join(folder, 'people.json')
  auditFile = join(folder, 'audit.jsonl')
  const people = {
    anna: { role: 'administer', seesMasked: true },
    ben: { role: 'administer', topics: ['shop-*'], groups: ['shop-*'] },
  }
  const masks = [{ topics: ['shop-orders'], keys: true }]
  await writeFile(
    peopleFile,
    JSON.stringify({ people, masks, proxy: { header: 'X-User', addresses: ['127.0.0.1'] } }),
  )
  const dashboard = new Dashboard(
    {
      cluster: 'c',
      host: '127.0.0.1',
      port: 0,
      readOnly: false,
      bootstrapServers,
      servers: [{ name: 'server-1', address }],
      peopleFile,
      auditFile,
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  parts.defer(() => dashboard.stop())
  origin = `http://127.0.0.1:${await dashboard.start()}`
})

after(() => parts.disposeAsync())

/** `request` is a method and a path. */
async function ask<T>(user: string, request: string, body?: object, status = 200): Promise<T> {
  const [method, path] = request.split(' ') as [string, string]
  const headers = { 'x-user': user, 'content-type': 'application/json' }
  const response = await fetch(`${origin}/api${path}`, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  })
  const text = await response.text()
  assert.equal(response.status, status, `${request}: ${text}`)
  return JSON.parse(text) as T
}

test('the flow leads from producers to groups, and a limited user sees only their part', async () => {
  const edges = async (user: string) =>
    (await ask<FlowMap>(user, 'GET /flow?search=s')).edges
      .map(({ from, to, lag }) => `${from} → ${to} ${lag ?? ''}`.trim())
      .sort()
  const own = [
    'producer checkout → topic shop-old',
    'producer checkout → topic shop-orders',
    'topic shop-orders → group shop-billing 200',
  ]
  assert.deepEqual(await edges('ben'), own)
  assert.deepEqual(await edges('anna'), [
    'producer checkout → topic salaries',
    ...own,
    'topic shop-orders → group taxes 200',
  ])
})

test('a topic without groups is unused once its last record is a week old, and a skewed one is named', async () => {
  assert.deepEqual((await ask<Remarks>('anna', 'GET /remarks')).remarks, [
    { topic: 'shop-orders', kind: 'skewed', partitions: 2, partition: 1, share: 1 },
    { topic: 'shop-old', kind: 'unused', records: 1 },
  ])
})

test('hot keys are counted, and hidden from users for whom the topic has masks', async () => {
  const { sampled, distinct, keys } = await ask<HotKeys>('anna', 'GET /topics/shop-orders/keys')
  assert.deepEqual([sampled, distinct, keys[0]], [300, 31, { key: 'acme', records: 270, partition: 1 }])
  const masked = await ask<HotKeys>('ben', 'GET /topics/shop-orders/keys')
  assert.deepEqual(new Set(masked.keys.map(({ key }) => key)), new Set(['***']))
})

test('a limited user neither sees other topics nor changes the whole cluster', async () => {
  const [id] = client.brokers.keys()
  const { partitions } = await ask<BrokerDetails>('ben', `GET /brokers/${id}`)
  assert.deepEqual(new Set(partitions.map(({ topic }) => topic)), new Set(['shop-orders', 'shop-old']))
  for (const path of [
    '/flow?topic=salaries',
    '/topics/salaries/producers',
    '/topics/salaries/keys',
    '/topics/salaries/remarks',
    '/history/topics/salaries',
    '/moves/plan?goal=size',
    '/moves/plan?goal=replication&topic=salaries&replicas=1',
  ])
    await ask('ben', `GET ${path}`, undefined, 403)
  await ask('ben', 'POST /moves', { moves: [{ topic: 'salaries', partition: 0, from: [0], to: [1] }] }, 403)
  await ask('ben', 'DELETE /moves', undefined, 403)
  await ask('ben', 'POST /elections', { type: 'preferred' }, 403)
  await ask('ben', 'POST /elections', { type: 'preferred', topic: 'salaries' }, 403)
  await ask('ben', `PATCH /brokers/${id}`, { name: 'log.retention.ms', value: '1' }, 403)
  await ask('ben', 'POST /elections', { type: 'preferred', topic: 'shop-orders' })
})

test('a change of a broker’s configuration is checked, and audited without secrets', async () => {
  const [id] = client.brokers.keys()
  const change = (name: string, value: string, status: number) =>
    ask<{ error: string }>('anna', `PATCH /brokers/${id}`, { name, value }, status)
  assert.match((await change('log.retention.mss', '1', 400)).error, /has no configuration log.retention.mss/)
  assert.match((await change('broker.id', '7', 400)).error, /broker\.id/)
  await change('ssl.key.password', 'hunter2', 400)
  await change('log.retention.ms', '900000000', 200)
  await until(
    async () =>
      (await readFile(auditFile, 'utf8')).includes(`configure broker ${id} log.retention.ms=900000000`),
    () => 'the change is audited',
  )
  assert.doesNotMatch(await readFile(auditFile, 'utf8'), /hunter2/)
})

test('an unclean election revives one offline partition, and must name it', async () => {
  await ask('anna', 'POST /elections', { type: 'unclean', topic: 'salaries' }, 400)
  await ask('anna', 'POST /elections', { type: 'unclean', topic: 'salaries', partition: 2 }, 404)
  const state = async () => (await client.refresh(['salaries']))[0]!.partitions[0]!
  const [last, stale] = (await state()).replicas as [number, number]
  await cluster.broker(stale).stop()
  await until(
    async () => (await state()).isr.length === 1,
    () => 'the stopped broker is out of sync',
  )
  await cluster.broker(last).stop()
  await cluster.broker(stale).start()
  const election = { type: 'unclean', topic: 'salaries', partition: 0 }
  await until(
    // A broker that has just started may not know the topic yet.
    async () => (await client.refresh(['salaries']))[0]?.partitions[0]?.leader === -1,
    () => 'the partition is offline',
  )
  assert.deepEqual(await ask<ElectionResult>('anna', 'POST /elections', election), {
    elected: 1,
    failed: 0,
    errors: [],
  })
  await until(
    async () => (await state()).leader === stale,
    () => 'the out-of-sync replica leads',
  )
})

test('a change of settings that would cost records needs a confirmation', async () => {
  const admin = new Admin(client)
  await admin.createTopics([{ name: 'precious', partitions: 1 }])
  await using producer = new Producer(client)
  await producer.send({ topic: 'precious', key: 'k', value: 'v' })
  const settings = { 'retention.ms': '30' }
  const [id] = client.brokers.keys()
  for (const [request, body] of [
    ['PATCH /topics/precious', { settings }],
    [`PATCH /brokers/${id}`, { name: 'log.retention.ms', value: '7' }],
    [`PATCH /brokers/${id}`, { name: 'log.cleanup.policy', value: 'compact', isClusterWide: true }],
  ] as const)
    assert.match((await ask<{ error: string }>('anna', request, body, 428)).error, /1 record of precious/)
  const entries = await admin.describeConfigs({ type: 'topic', name: 'precious' })
  assert.deepEqual(
    entries.filter(({ isOwn }) => isOwn),
    [],
  )
  await ask('anna', 'PATCH /topics/precious', { settings: { 'retention.ms': '1d' } })
  await ask('anna', 'PATCH /topics/precious', { settings, isConfirmed: true })
})
