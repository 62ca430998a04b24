import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { type ListOffsetsRequest, listOffsets } from '@vivarium/kafka-protocol'
import { ActivityReader } from '@vivarium/monitor/internal/client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork } from '@vivarium/platform/node'
import { Schemas } from '@vivarium/registry/internal/codecs'
import { app, text, topic } from '@vivarium/streams'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { Hono } from 'hono'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { registryWith } from '../../test-support/src/schema-registry.ts'
import { until } from '../../test-support/src/until.ts'
import type { BrokerDetails } from '../src/api/brokers.ts'
import type { MovePlan, RunningMoves } from '../src/api/moves.ts'
import type { RecordEvent, RecordView, TopicSchemas } from '../src/api/records.ts'
import type { StreamsDetails } from '../src/api/streams.ts'
import { Access } from '../src/server/access.ts'
import { Incidents } from '../src/server/alerts/incidents.ts'
import { Silences } from '../src/server/alerts/silences.ts'
import { createApi } from '../src/server/api.ts'
import { Brokers } from '../src/server/brokers/brokers.ts'
import { Flow } from '../src/server/flow/flow.ts'
import { readAllOffsets } from '../src/server/groups/group-offsets.ts'
import { Groups } from '../src/server/groups/groups.ts'
import { History } from '../src/server/history/history.ts'
import { RecentHistory } from '../src/server/history/recent-history.ts'
import { StoredHistory } from '../src/server/history/stored-history.ts'
import { LiveState } from '../src/server/live/live-state.ts'
import { Moves } from '../src/server/moves/moves.ts'
import { Records } from '../src/server/records/records.ts'
import { Transfers } from '../src/server/records/transfers.ts'
import { Subjects } from '../src/server/schemas/subjects.ts'
import { Streams } from '../src/server/streams.ts'
import { Topics } from '../src/server/topics/topics.ts'
import { TopicUsage } from '../src/server/topics/usage.ts'
import { openToAll } from '../src/server/users/permissions.ts'
import { ZnodeAudit } from '../src/server/znodes/znode-audit.ts'
import { ZnodeHistory } from '../src/server/znodes/znode-history.ts'
import { Znodes } from '../src/server/znodes/znodes.ts'

let brokers: InspectableCluster
let cluster: Cluster
let api: Hono
const closing: (() => unknown)[] = []

const visit = JSON.stringify({ type: 'record', name: 'Visit', fields: [{ name: 'page', type: 'string' }] })

before(async () => {
  brokers = await InspectableCluster.start(2)
  cluster = new Cluster({ bootstrapServers: brokers.bootstrap })
  const registry = await registryWith([{ subject: 'views-value', schema: visit }])
  const records = new Records(cluster, new Schemas(new RegistryClient(registry.url)))
  const silences = new Silences(cluster)
  const znodes = new Znodes(() => new ZooKeeper({ connect: brokers.zooKeeperConnect }), silentLog)
  const moves = new Moves(cluster, nodeClock)
  closing.push(
    () => registry.close(),
    () => records.close(),
    () => silences.close(),
    () => znodes.close(),
    () => moves.close(),
    () => cluster.close(),
  )
  const history = new History(nodeClock, new StoredHistory(cluster), new RecentHistory())
  const topics = new Topics(cluster)
  const live = new LiveState('vivarium', [])
  const offsets = { get: () => readAllOffsets(cluster) }
  const services = {
    topics,
    flow: new Flow(cluster, { topics, offsets, live }),
    usage: new TopicUsage(cluster, topics, offsets),
    records,
    transfers: new Transfers(records),
    live,
    groups: new Groups(cluster),
    streams: new Streams(cluster),
    subjects: new Subjects(null, cluster),
    znodes,
    activity: new ActivityReader([], { clock: nodeClock, network: nodeNetwork }),
    znodeAudit: new ZnodeAudit(cluster),
    silences,
    history,
    incidents: new Incidents(nodeClock, history, live),
    brokers: new Brokers(cluster, new Topics(cluster)),
    access: new Access(cluster),
    moves,
    znodeHistory: new ZnodeHistory(nodeDisk, undefined, { connect: brokers.zooKeeperConnect }),
    connectors: null,
    audit: null,
  }
  api = new Hono().use(openToAll).route('/', createApi(services))
})

after(async () => {
  for (const close of closing) await close()
  await brokers?.[Symbol.asyncDispose]()
})

/** Calls the API. `status` is the expected one. */
async function ask<T>(method: string, path: string, body?: unknown, status = 200): Promise<T> {
  const response = await api.request(path, {
    method,
    ...(body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
  })
  const text = await response.text()
  assert.equal(response.status, status, `${method} ${path}: ${text}`)
  return JSON.parse(text) as T
}

async function read(
  topic: string,
  query: string,
): Promise<{ messages: RecordView[]; events: RecordEvent[] }> {
  const response = await api.request(`/topics/${topic}/messages?${query}`)
  const lines = (await response.text()).trim().split('\n')
  const events = lines.map(line => JSON.parse(line) as RecordEvent)
  return { events, messages: events.flatMap(event => ('messages' in event ? event.messages : [])) }
}

const values = (messages: readonly RecordView[]) =>
  messages.map(({ value }) => (value !== null && 'text' in value ? value.text : null))

test('partitions are reassigned as planned, and the throttle is removed when the reassignments end', async () => {
  const topic = { name: 'moving', partitions: 2, replicas: 1 }
  await ask('POST', '/topics', topic, 201)
  const replicasOf = async () =>
    (await cluster.refresh(['moving']))[0]!.partitions.map(({ replicas }) => replicas)
  const [broker] = (await replicasOf())[0]!
  const plan = await ask<MovePlan>('GET', `/moves/plan?goal=empty&broker=${broker}`)
  const moves = plan.moves
    .filter(move => move.topic === 'moving')
    .map(({ topic: name, partition, from, to }) => ({ topic: name, partition, from, to }))
  assert.ok(moves.length > 0)
  await ask('POST', '/moves', { moves, limit: 50_000_000 }, 201)
  await until(
    async () => (await replicasOf()).every(([id]) => id !== broker),
    () => 'the partitions did not move',
  )
  await until(
    async () => {
      const { moves: running, limit } = await ask<RunningMoves>('GET', '/moves')
      return running.length === 0 && limit === null
    },
    () => 'the limit stays',
  )
  const { error } = await ask<{ error: string }>('POST', '/moves', { moves }, 409)
  assert.match(error, /has changed since/)
  await ask('DELETE', '/topics/moving')
})

test('a broker is described with its disks, partitions and settings, and an unknown broker is not found', async () => {
  const [id] = [...cluster.brokers.keys()]
  const broker = await ask<BrokerDetails>('GET', `/brokers/${id}`)
  assert.equal(broker.isUp, true)
  assert.equal(broker.directories.length, 1)
  assert.equal(broker.partitions.length, broker.held)
  assert.ok(broker.settings.some(({ name, value }) => name === 'broker.id' && value === String(id)))
  await ask('GET', '/brokers/77', undefined, 404)
  await ask('GET', '/brokers/first', undefined, 400)
})

test('a topic is created, listed, changed and deleted', async () => {
  const topic = { name: 'orders', partitions: 2, replicas: 2, settings: { 'retention.ms': '1000000' } }
  await ask('POST', '/topics', topic, 201)
  assert.match((await ask<{ error: string }>('POST', '/topics', topic, 409)).error, /TOPIC_ALREADY_EXISTS/)
  const { total, rows } = await ask<{ total: number; rows: unknown[] }>('GET', '/topics?search=ORD')
  assert.equal(total, 1)
  assert.deepEqual(rows, [
    {
      name: 'orders',
      partitions: 2,
      replicas: 2,
      offline: 0,
      behind: 0,
      records: 0,
      sizeBytes: 0,
      recordsPerSecond: null,
    },
  ])
  await ask('PATCH', '/topics/orders', {
    partitions: 3,
    settings: { 'retention.ms': null, 'max.message.bytes': '5000' },
  })
  const details = await ask<{
    partitions: unknown[]
    settings: { name: string; value: string; isOwn: boolean }[]
  }>('GET', '/topics/orders')
  assert.equal(details.partitions.length, 3)
  assert.deepEqual(
    details.settings.filter(({ isOwn }) => isOwn).map(({ name, value }) => [name, value]),
    [['max.message.bytes', '5000']],
  )
  await ask('DELETE', '/topics/orders')
  await ask('GET', '/topics/orders', undefined, 404)
  const refused = await ask<{ error: string }>('POST', '/topics', { ...topic, name: 'a b' }, 400)
  assert.match(refused.error, /^name: takes letters/)
})

const byName = {
  sort: 'name',
  descending: 'false',
  internal: 'false',
  services: 'true',
  from: 0,
  count: 10,
} as const

test('the topic list is up to date even if nobody has opened it for a long time', async () => {
  let nowMs = 0
  const topics = new Topics(cluster, { nowMs: () => nowMs })
  const records = async () =>
    (await topics.list({ ...byName, search: 'late' })).rows.map(({ name, records }) => [name, records])
  assert.deepEqual(await records(), [])
  await new Admin(cluster).createTopics([{ name: 'late', partitions: 1 }])
  nowMs += 3_600_000
  assert.deepEqual(await records(), [['late', 0]])
  await ask('POST', '/topics/late/messages', { key: null, value: 'x' }, 201)
  nowMs += 3_600_000
  assert.deepEqual(await records(), [['late', 1]])
})

test('the monitor’s topics are listed by themselves only while a user sees no others', async () => {
  await new Admin(cluster).createTopics(['monitor-dlq', 'first'].map(name => ({ name, partitions: 1 })))
  const topics = new Topics(cluster)
  const listed = async (...visible: string[]) => {
    const page = await topics.list({ ...byName, search: '', services: 'alone' }, name =>
      visible.includes(name),
    )
    return [page.rows.map(({ name }) => name), page.hasOnlyServices]
  }
  assert.deepEqual(await listed(), [[], undefined])
  assert.deepEqual(await listed('monitor-dlq'), [['monitor-dlq'], true])
  assert.deepEqual(await listed('monitor-dlq', 'first'), [['first'], undefined])
})

test('with many topics, neither the broker page nor planning by size requests offsets, and planning by traffic requests only a few offsets', async () => {
  await new Admin(cluster).createTopics(
    Array.from({ length: 30 }, (_, index) => ({ name: `idle-${index}`, partitions: 1 })),
  )
  await ask('POST', '/topics', { name: 'busy', partitions: 1 }, 201)
  await ask('POST', '/topics/busy/messages', { value: 'x' }, 201)
  /** Topics of whose offsets the brokers were asked. */
  const asked = new Set<string>()
  const counting = new Proxy(cluster, {
    get(target, name) {
      const value = Reflect.get(target, name)
      if (name === 'broker')
        return (...request: Parameters<Cluster['broker']>) => {
          if (request[1] === (listOffsets as unknown))
            for (const { name: one } of (request[2] as ListOffsetsRequest).topics) asked.add(one)
          return target.broker(...request)
        }
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
  const moves = new Moves(counting, nodeClock, { manyTopics: 0 })
  assert.equal((await moves.plan({ goal: 'size' })).brokers[0]!.before.bytesPerSecond, null)
  const [id] = cluster.brokers.keys()
  await new Brokers(counting, new Topics(counting)).describe(id!)
  assert.deepEqual([...asked], [])
  await moves.plan({ goal: 'traffic' })
  assert.ok(asked.has('busy'))
  assert.deepEqual(
    [...asked].filter(name => name.startsWith('idle-')),
    [],
  )
})

test('many topics are listed before their numbers are known', async () => {
  const topics = new Topics(cluster, { manyTopics: 0 })
  const query = { ...byName, search: 'orders' }
  await new Admin(cluster).createTopics([{ name: 'many-orders', partitions: 1 }])
  const numbers = async () => (await topics.list(query)).rows.map(({ name, records }) => [name, records])
  assert.deepEqual(await numbers(), [['many-orders', null]])
  await until(
    async () => (await numbers())[0]![1] === 0,
    () => 'no numbers come',
  )
})

test('records with a schema are produced from JSON, searched by its fields, and read as JSON', async () => {
  await ask('POST', '/topics', { name: 'views', partitions: 1 }, 201)
  const schemas = await ask<TopicSchemas>('GET', '/topics/views/schemas')
  assert.deepEqual(schemas, { key: null, value: { id: 1, kind: 'Avro', name: 'Visit', text: visit } })
  for (const page of ['/start', '/help', '/end'])
    await ask(
      'POST',
      '/topics/views/messages',
      { value: JSON.stringify({ page }), withSchema: ['value'] },
      201,
    )
  const { messages } = await read('views', 'search=page=/help')
  const help = { text: '{"page":"/help"}', schema: 'Avro, 1: Visit' }
  assert.deepEqual(
    messages.map(({ value }) => value),
    [help],
  )
  assert.deepEqual((await ask<RecordView>('GET', '/topics/views/messages/0/1')).value, help)
  const wrong = { value: '{"page":1}', withSchema: ['value'] }
  assert.match(
    (await ask<{ error: string }>('POST', '/topics/views/messages', wrong, 400)).error,
    /^value: .*1/,
  )
})

test('records are produced, and read from any position', async () => {
  await ask('POST', '/topics', { name: 'mail', partitions: 2 }, 201)
  for (let n = 0; n < 12; n++)
    await ask('POST', '/topics/mail/messages', { partition: n % 2, key: `k${n}`, value: `{"n":${n}}` }, 201)
  const n = (messages: readonly RecordView[]) => values(messages).map(text => JSON.parse(text!).n)
  assert.deepEqual(n((await read('mail', 'partition=0')).messages), [10, 8, 6, 4, 2, 0])
  assert.deepEqual(n((await read('mail', 'from=oldest&partition=1&limit=2')).messages), [1, 3])
  assert.deepEqual(n((await read('mail', 'from=offset&at=4&partition=1')).messages), [9, 11])
  assert.deepEqual((await read('mail', `from=time&at=${Date.now() + 60_000}`)).messages, [])
  const found = await read('mail', 'search=n=7')
  assert.deepEqual(n(found.messages), [7])
  assert.deepEqual(found.events.at(-1), { finished: 'end' })
  assert.deepEqual(found.events.at(-2), { progress: { scanned: 12, total: 12, bytes: 86 } })
  assert.deepEqual((await read('mail', 'limit=3')).events.at(-1), { finished: 'limit' })
})

test('a record can be produced again unchanged, even if it is a tombstone or holds binary data', async () => {
  const message = { partition: 0, key: 'AAH/', value: '//4=', encoding: 'base64', headers: [['h', 'AAE=']] }
  await ask('POST', '/topics/mail/messages', message, 201)
  await ask('POST', '/topics/mail/messages', { partition: 0, key: 'k', value: null }, 201)
  const { messages } = await read('mail', 'partition=0&limit=2')
  assert.equal(messages[0]!.value, null)
  const { key, value, headers, offset } = messages[1]!
  assert.deepEqual(
    { key, value, headers },
    { key: { base64: 'AAH/' }, value: { base64: '//4=' }, headers: [['h', { base64: 'AAE=' }]] },
  )
  assert.deepEqual(await ask('GET', `/topics/mail/messages/0/${offset}`), messages[1])
  await ask('GET', '/topics/mail/messages/0/999', undefined, 404)
})

test('a live tail shows new records until the page is closed', async () => {
  const response = await api.request('/topics/mail/messages?from=live')
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  // The first report shows that the search follows the topic.
  assert.match((await reader.read()).value!, /progress/)
  await ask('POST', '/topics/mail/messages', { key: null, value: 'news' }, 201)
  let text = ''
  while (!text.includes('news')) text += (await reader.read()).value
  await reader.cancel()
})

test('all records of a topic are deleted, and the topic can still be used', async () => {
  await ask('DELETE', '/topics/mail/records')
  assert.deepEqual((await read('mail', '')).messages, [])
  await ask('POST', '/topics/mail/messages', { key: null, value: 'again' }, 201)
  assert.deepEqual(values((await read('mail', '')).messages), ['again'])
})

test('the offsets of a group are reset as the preview announced, and the group is deleted', async () => {
  await ask('POST', '/topics', { name: 'jobs', partitions: 1 }, 201)
  for (let n = 0; n < 5; n++) await ask('POST', '/topics/jobs/messages', { key: null, value: 'x' }, 201)
  await new Admin(cluster).alterConsumerGroupOffsets('workers', [{ topic: 'jobs', partition: 0, offset: 4 }])
  assert.deepEqual(await ask('GET', '/groups'), ['workers'])
  const page = { total: 1, found: 1, rows: [{ id: 'workers', look: null }] }
  assert.deepEqual(await ask('GET', '/lag?search=WORK'), page)
  assert.deepEqual(await ask('GET', '/topics/jobs/groups'), [{ id: 'workers', look: null, lag: 1 }])
  assert.deepEqual(await ask('GET', '/lag?search=none'), { total: 1, found: 0, rows: [] })
  const committed = async () =>
    (await ask<{ partitions: { committed: number }[] }>('GET', '/groups/workers')).partitions[0]!.committed
  const reset = { topic: 'jobs', to: 'shift', at: -3 }
  const moves = [{ topic: 'jobs', partition: 0, from: 4, to: 1 }]
  assert.deepEqual(await ask('POST', '/groups/workers/offsets', { ...reset, isPreview: true }), moves)
  assert.equal(await committed(), 4)
  assert.deepEqual(await ask('POST', '/groups/workers/offsets', { ...reset, isPreview: false }), moves)
  assert.equal(await committed(), 1)
  const noTime = { topic: 'jobs', to: 'time', isPreview: false }
  assert.match(
    (await ask<{ error: string }>('POST', '/groups/workers/offsets', noTime, 400)).error,
    /^at: is missing/,
  )
  assert.equal(await committed(), 1)
  await ask('DELETE', '/groups/workers')
  await ask('GET', '/groups/workers', undefined, 404)
})

test('znodes are browsed, searched, edited and deleted with all their descendants', async () => {
  for (const path of ['/app', '/app/a', '/app/a/deep-one', '/app/b'])
    await ask('POST', '/znodes', { path, data: `at ${path}` }, 201)
  const at = (path: string) => `/znodes?path=${encodeURIComponent(path)}`
  const znode = await ask<{
    data: unknown
    children: unknown
    stat: { version: number; aclVersion: number }
  }>('GET', at('/app'))
  assert.deepEqual(znode.data, { text: 'at /app' })
  assert.deepEqual(znode.children, [
    { name: 'a', children: 1, isEphemeral: false },
    { name: 'b', children: 0, isEphemeral: false },
  ])
  assert.deepEqual(await ask('GET', '/znodes/search?path=/app&text=DEEP'), {
    paths: ['/app/a/deep-one'],
    looked: 4,
    isComplete: true,
  })
  await ask('PUT', '/znodes', { path: '/app', data: 'new', version: 0 })
  // Version 0 is out of date: the znode has been changed since.
  await ask('PUT', '/znodes', { path: '/app', data: 'lost', version: 0 }, 409)
  const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdra' }]
  await ask('PUT', '/znodes/acl', { path: '/app', acl, aclVersion: 0 })
  assert.deepEqual((await ask<{ acl: unknown }>('GET', at('/app'))).acl, acl)
  assert.deepEqual(await ask('GET', '/znodes/count?path=/app'), { count: 3 })
  assert.deepEqual(await ask('DELETE', at('/app')), { deleted: 4 })
  await ask('GET', at('/app'), undefined, 404)
})

test('a znode that the session may not read does not hide its siblings', async () => {
  for (const path of ['/mixed', '/mixed/open', '/mixed/secret'])
    await ask('POST', '/znodes', { path, data: '' }, 201)
  const acl = [{ scheme: 'digest', id: 'somebody:else', permissions: 'cdrwa' }]
  await ask('PUT', '/znodes/acl', { path: '/mixed/secret', acl, aclVersion: 0 })
  const { children } = await ask<{ children: { name: string }[] }>('GET', '/znodes?path=/mixed')
  assert.deepEqual(
    children.map(({ name }) => name),
    ['open', 'secret'],
  )
})

const openAcl = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]

test('a copy of znodes has their ACLs and sequence counters', async () => {
  const acl = [{ scheme: 'world', id: 'anyone', permissions: 'r' }]
  const znodes = [
    { path: '/app', acl, sequence: 7 },
    { path: '/app/qn-0000000005', text: 'job', acl },
  ]
  await ask('POST', '/znodes/import', { znodes })
  const exported = await (await api.request('/znodes/export?path=/app')).text()
  assert.deepEqual(
    exported
      .trim()
      .split('\n')
      .map(line => JSON.parse(line)),
    znodes,
  )
  // An export of 0.6 has neither, but the names tell where a queue must continue.
  await ask('POST', '/znodes/import', { znodes: [{ path: '/queue' }, { path: '/queue/qn-0000000005' }] })
  assert.match(await (await api.request('/znodes/export?path=/queue')).text(), /"sequence":6/)
})

test('znodes that cannot be copied faithfully are refused before anything is written', async () => {
  const only = (scheme: string, id: string, permissions = 'cdrwa') => [{ scheme, id, permissions }]
  const readOnly = only('world', 'anyone', 'r')
  const prepared = [
    { path: '/public' },
    { path: '/sealed', acl: readOnly },
    { path: '/secret', acl: only('ip', '192.0.2.1') },
  ]
  await ask('POST', '/znodes/import', { znodes: prepared })
  for (const [copy, problem] of [
    [{ path: '/first/a', acl: only('digest', 'anna:x') }, /without the password hashes/],
    [{ path: '/first/a', acl: only('unknown', 'anna') }, /does not accept/],
    [{ path: '/first/a', sequence: 2_000_000 }, /too many children/],
    [{ path: '/sealed/a' }, /may not be written/],
    [{ path: '/public', text: 'password', acl: readOnly }, /exists with another ACL/],
  ] as const) {
    const body = { znodes: [{ path: '/first' }, copy], replaces: true }
    assert.match(JSON.stringify(await ask('POST', '/znodes/import', body, 409)), problem)
    await ask('GET', '/znodes?path=/first', undefined, 404)
  }
  await ask('GET', '/znodes/export?path=/secret', undefined, 403)
})

test('a tree is exported and imported, and existing znodes are replaced only on request', async () => {
  for (const path of ['/old', '/old/a']) await ask('POST', '/znodes', { path, data: `at ${path}` }, 201)
  const response = await api.request('/znodes/export?path=/old')
  const lines = (await response.text()).trim().split('\n')
  const znodes = lines.map(line => JSON.parse(line))
  assert.deepEqual(znodes, [
    { path: '/old', text: 'at /old', acl: openAcl, sequence: 1 },
    { path: '/old/a', text: 'at /old/a', acl: openAcl },
  ])
  await ask('DELETE', '/znodes?path=/old/a')
  await ask('PUT', '/znodes', { path: '/old', data: 'new', version: 0 })
  const result = { created: 1, replaced: 0, kept: 1, withoutAcl: 0 }
  assert.deepEqual(await ask('POST', '/znodes/import', { znodes, isPreview: true }), result)
  await ask('GET', '/znodes?path=/old/a', undefined, 404)
  assert.deepEqual(await ask('POST', '/znodes/import', { znodes }), result)
  assert.deepEqual((await ask<{ data: unknown }>('GET', '/znodes?path=/old')).data, { text: 'new' })
  const replaced = { created: 0, replaced: 2, kept: 0, withoutAcl: 0 }
  assert.deepEqual(await ask('POST', '/znodes/import', { znodes, replaces: true }), replaced)
  assert.deepEqual((await ask<{ data: unknown }>('GET', '/znodes?path=/old')).data, { text: 'at /old' })
})

test('the preview of an import asks for many znodes at once, and counts what the import then does', async t => {
  const znodes = Array.from({ length: 50 }, (_, at) => ({ path: `/many-${at}` }))
  await ask('POST', '/znodes', { path: '/many-40', data: '' }, 201)
  const { exists } = ZooKeeper.prototype
  const requests = { open: 0, peak: 0 }
  function counting(this: ZooKeeper, ...args: Parameters<typeof exists>) {
    requests.peak = Math.max(requests.peak, ++requests.open)
    return exists.apply(this, args).finally(() => requests.open--)
  }
  t.mock.method(ZooKeeper.prototype, 'exists', counting)
  const result = { created: 49, replaced: 0, kept: 1, withoutAcl: 49 }
  assert.deepEqual(await ask('POST', '/znodes/import', { znodes, isPreview: true }), result)
  assert.ok(requests.peak >= 10, `at most ${requests.peak} at once`)
  assert.deepEqual(await ask('POST', '/znodes/import', { znodes }), result)
})

test('an open znode shows changes at once', async () => {
  await ask('POST', '/znodes', { path: '/watched', data: '' }, 201)
  const response = await api.request('/znodes/watch?path=/watched')
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  assert.match((await reader.read()).value!, /Watching/)
  await ask('POST', '/znodes', { path: '/watched/child', data: '' }, 201)
  assert.match((await reader.read()).value!, /NodeChildrenChanged/)
  await reader.cancel()
})

test('a stream application is shown with its steps, and with the instance of each task', async () => {
  await ask('POST', '/topics', { name: 'visits', partitions: 2 }, 201)
  const site = app('site')
  site
    .stream(topic('visits', { value: text }))
    .groupByKey()
    .count('per-page')
  await using running = await site.start({
    // These brokers are too few for __transaction_state.
    guarantee: 'at-least-once',
    bootstrapServers: brokers.bootstrap,
    state: 'memory',
    queries: {},
  })
  await until(
    () => running.status.running.length === 2,
    () => JSON.stringify(running.status),
  )
  assert.deepEqual(await ask('GET', '/streams'), [{ id: 'site', state: 'Stable', instances: 1, tasks: 2 }])
  const dropped = { late: 0, future: 0, 'no-key': 0, 'no-value': 0 }
  const { parts } = await ask<StreamsDetails>('GET', '/streams/site')
  assert.deepEqual(
    parts[0]!.steps!.map(({ reads, stores }) => [reads, stores]),
    [
      [['visits'], []],
      [[], ['per-page']],
    ],
  )
  assert.deepEqual(
    parts[0]!.tasks,
    ['0_0', '0_1'].map(id => ({ id, instance: running.address, lag: 0, restoring: 0, copies: [], dropped })),
  )
  await using producer = new Producer(cluster)
  await producer.send([{ topic: 'visits', partition: 1, value: 'without a key' }])
  await until(async () => {
    const [part] = (await ask<StreamsDetails>('GET', '/streams/site')).parts
    return part!.tasks[1]!.dropped!['no-key'] === 1
  }, 'the dropped record is not shown')
  await ask('GET', '/streams/none', undefined, 404)
})
