import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Dashboard } from '@vivarium/dashboard'
import {
  Admin,
  Cluster,
  type OutgoingRecord,
  Producer,
  readTopics,
  TransactionalProducer,
} from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { Schemas } from '@vivarium/registry/internal/codecs'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { longTimeouts } from '../../test-support/src/long-timeouts.ts'
import { until } from '../../test-support/src/until.ts'
import { type RecordEvent, type RecordView, recordQuery, type TransferView } from '../src/api/records.ts'
import { sources } from '../src/server/live/monitor-topics.ts'
import { Copier } from '../src/server/records/copier.ts'
import { loadFormats } from '../src/server/records/formats.ts'
import { Records } from '../src/server/records/records.ts'

// Browsing, export, import and replay, through the HTTP API.

let brokers: TestCluster
let client: Cluster
let producer: Producer
let dashboard: Dashboard
let folder: string
let origin: string

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'formats-'))
  const proto = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto";
    message Order { string sku = 1; int32 amount = 2; google.protobuf.Timestamp at = 3; }`
  await writeFile(join(folder, 'order.proto'), `\ufeff${proto}`)
  await writeFile(
    join(folder, 'formats.json'),
    '[{ "topics": ["binary*"], "key": "int32", "value": "shop.Order" }]',
  )
  brokers = await startCluster({
    brokers: 1,
    schemaRegistry: true,
    brokerSettings: { ...longTimeouts, 'vivarium.deleted.topic.retention.ms': 3_600_000 },
  })
  const { bootstrapServers, schemaRegistry } = brokers
  client = new Cluster({ bootstrapServers })
  producer = new Producer(client)
  for (const { topic } of sources) await topicWith(topic)
  dashboard = new Dashboard(
    {
      ...{
        cluster: 'vivarium',
        host: '127.0.0.1',
        port: 0,
        readOnly: false,
        bootstrapServers,
        schemaRegistry,
      },
      servers: [{ name: 'server-1', address: brokers.zookeeperConnect }],
      formatsDirectory: folder,
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  origin = `http://127.0.0.1:${await dashboard.start()}/api`
})

after(async () => {
  await dashboard?.stop()
  producer?.stop()
  await client?.close()
  await brokers?.stop()
  await rm(folder, { recursive: true })
})

async function topicWith(
  topic: string,
  records: readonly Omit<OutgoingRecord, 'topic'>[] = [],
  partitions = 1,
) {
  await new Admin(client).createTopics([{ name: topic, partitions, replicationFactor: 1 }])
  if (records.length > 0) await producer.send(records.map(record => ({ ...record, topic })))
}

const times = <T>(count: number, make: (n: number) => T) => Array.from({ length: count }, (_, n) => make(n))
const linesOf = <T>(text: string): T[] =>
  text.split('\n').flatMap(line => (line === '' ? [] : JSON.parse(line)))
const get = async (path: string) => Buffer.from(await (await fetch(origin + path)).arrayBuffer()).toString()

async function post<T>(path: string, body: object | string, status = 200): Promise<T> {
  const isFile = typeof body === 'string'
  const headers = { 'content-type': isFile ? 'application/x-ndjson' : 'application/json' }
  const response = await fetch(origin + path, {
    method: 'POST',
    headers,
    body: isFile ? body : JSON.stringify(body),
  })
  const text = await response.text()
  assert.equal(response.status, status, text)
  return JSON.parse(text)
}

async function browse(topic: string, query: Record<string, string | number> = {}): Promise<RecordView[]> {
  const search = new URLSearchParams(Object.entries(query).map(([name, value]) => [name, `${value}`]))
  return linesOf<RecordEvent>(await get(`/topics/${topic}/messages?${search}`)).flatMap(event => {
    assert.ok(!('error' in event), JSON.stringify(event))
    return 'messages' in event ? event.messages : []
  })
}

const values = (records: readonly RecordView[]) =>
  records.map(({ value }) => value && 'text' in value && value.text)

/** The stored bytes of all records of a topic. */
async function stored(topic: string) {
  const found = []
  for await (const records of readTopics(client, [{ topic, last: 1e6 }], { untilEnd: true }))
    for (const { key, value, headers, partition, timestampMs } of records)
      found.push({ key, value, headers, partition, timestampMs })
  return found.sort((a, b) => a.partition - b.partition)
}

async function ended(topic: string): Promise<TransferView> {
  const last = async () => (JSON.parse(await get(`/topics/${topic}/transfers`)) as TransferView[]).at(-1)!
  await until(async () => (await last()).state !== 'running', 'the transfer does not end')
  return last()
}

async function replay(topic: string, request: object): Promise<TransferView> {
  await post(`/topics/${topic}/replays`, request, 202)
  return ended(topic)
}

async function transactionalProducer(transactionalId: string) {
  const own = new TransactionalProducer(client, { transactionalId })
  await own.start()
  return own
}

/** Waits for the markers, which the brokers write after they have answered. */
const untilEndIs = (topic: string, end: number) =>
  until(
    async () => JSON.parse(await get(`/topics/${topic}`)).partitions[0].end === end,
    'a marker is missing',
  )

test('records of aborted and open transactions are marked, and left out of copies unless asked for', async () => {
  for (const name of ['payments', 'copied', 'forced', 'imported']) await topicWith(name)
  await using quick = await transactionalProducer('quick')
  await using hanging = await transactionalProducer('hanging')
  let end = 0
  const transact = async (value: string, outcome: 'commit' | 'abort') => {
    await quick.send([{ topic: 'payments', value }])
    await quick[outcome]()
    end += 2
    await untilEndIs('payments', end)
  }
  await transact('a', 'abort')
  await hanging.send([{ topic: 'payments', value: 'b' }])
  end++
  // These lie behind the last stable offset, where fetch responses say nothing about aborts.
  await transact('c', 'commit')
  await transact('d', 'abort')
  await producer.send([{ topic: 'payments', value: 'e' }])
  const states = (await browse('payments', { from: 'oldest' })).map(({ transaction }) => transaction)
  assert.deepEqual(states, ['aborted', 'open', 'committed', 'aborted', undefined])
  assert.deepEqual(values(await browse('payments', { committed: 'true' })), ['e', 'c'])
  assert.deepEqual(values(await browse('payments', { search: 'transaction == "open"' })), ['b'])

  const { written, skipped } = await replay('payments', { to: 'copied' })
  assert.deepEqual({ written, skipped }, { written: 2, skipped: { aborted: 2, open: 1 } })
  const messages = [{ partition: 0, offset: 0 }]
  assert.deepEqual(await post('/topics/payments/copies', { to: 'copied', messages }, 201), {
    done: true,
    written: 0,
    skipped: { aborted: 1 },
  })
  await post('/topics/imported/import', await get('/topics/payments/export'))
  for (const topic of ['copied', 'imported']) assert.deepEqual(values(await browse(topic)), ['e', 'c'])
  assert.equal((await replay('payments', { to: 'forced', withUncommitted: true })).written, 5)
  await hanging.abort()
})

test('the marker of a transaction is found however far behind its records it is', async () => {
  await topicWith('long')
  await using own = await transactionalProducer('long')
  await own.send([{ topic: 'long', value: 'first' }])
  await producer.send(times(6, () => ({ topic: 'long', value: Buffer.alloc(500_000) })))
  await own.abort()
  await untilEndIs('long', 8)
  assert.equal(JSON.parse(await get('/topics/long/messages/0/0')).transaction, 'aborted')
})

test('a live tail reports how an open transaction ends', async () => {
  await topicWith('tailed')
  await using own = await transactionalProducer('tailed')
  const reader = (await fetch(`${origin}/topics/tailed/messages?from=live`)).body!.getReader()
  const sees = async (wanted: RegExp) => {
    for (let text = ''; !wanted.test(text); ) text += Buffer.from((await reader.read()).value!).toString()
  }
  await sees(/progress/)
  await own.send([{ topic: 'tailed', value: 'x' }])
  await sees(/"transaction":"open"/)
  await own.abort()
  await sees(/"ended":.*"transaction":"aborted"/)
  await reader.cancel()
})

test('all matches are sorted by a field, and exported whatever the list shows', async () => {
  await topicWith(
    'orders',
    times(2500, n => ({ key: `o${n}`, value: `{"amount":${(n * 7) % 2500}}` })),
    3,
  )
  const top = await browse('orders', {
    sort: 'amount',
    descending: 'true',
    limit: 3,
    columns: 'amount,missing',
  })
  assert.deepEqual(
    top.map(({ fields }) => fields),
    [
      ['2499', null],
      ['2498', null],
      ['2497', null],
    ],
  )
  assert.deepEqual(values(await browse('orders', { search: 'amount>290', sort: 'amount', limit: 1 })), [
    '{"amount":291}',
  ])
  assert.equal(linesOf(await get('/topics/orders/export?search=amount>=100')).length, 2400)
  assert.equal(linesOf(await get('/topics/orders/messages?download=true')).length, 2500)
  assert.equal(linesOf(await get('/topics/orders/messages?download=true&limit=7')).length, 7)
  const csv = await get('/topics/orders/export?as=csv&columns=amount&search=amount==14')
  assert.match(csv, /^\ufefftopic,.*,amount\r\norders,\d,\d,20\S+Z,,o2,"{""amount"":14}",,text,text,14\r\n$/)
})

test('a time range finds records whose timestamps are out of order', async () => {
  const base = Date.now() - 3_600_000
  await topicWith(
    'timed',
    [10, 20, 50, 5, 30, 40].map(n => ({ value: `${n}`, timestampMs: base + n })),
  )
  const range = { start: base + 20, end: base + 40 }
  for (const from of ['newest', 'oldest'])
    assert.deepEqual(values(await browse('timed', { ...range, from })).sort(), ['20', '30'])
})

test('the latest value of each key leaves out deleted keys, and a filter does not bring back older values', async () => {
  const changes = [
    ['a', '1'],
    ['b', '2'],
    ['c', '3'],
    ['a', '4'],
    ['b', null],
    [null, '5'],
  ] as const
  await topicWith(
    'table',
    changes.map(([key, value]) => ({ key, value })),
  )
  assert.deepEqual(values(await browse('table', { latest: 'true', from: 'oldest' })), ['3', '4'])
  assert.deepEqual(values(await browse('table', { latest: 'true', search: 'value < 4' })), ['3'])
})

test('an id is followed through several topics, in the order of time', async () => {
  const base = Date.now() - 1000
  for (const [topic, n] of [
    ['trip-paid', 2],
    ['trip-booked', 1],
    ['trip-done', 3],
  ] as const)
    await topicWith(
      topic,
      ['t7', 't8'].map(key => ({ key, value: topic, timestampMs: base + n })),
    )
  const found = await browse('trip-paid', { also: 'trip-*', search: 't7', from: 'oldest' })
  assert.deepEqual(
    found.map(({ topic }) => topic),
    ['trip-booked', undefined, 'trip-done'],
  )
})

test('an export is imported byte for byte, as JSON Lines and as CSV', async () => {
  const records = [
    {
      key: '',
      value: null,
      headers: [
        ['h', null],
        ['h', Buffer.of(0, 255)],
        ['', ''],
      ],
    },
    { key: null, value: '', partition: 1 },
    { key: Buffer.of(255), value: '\ufeff=1+1\r\n"x"' },
    { key: '007', value: "'=1" },
    ...times(6, n => ({ key: `large-${n}`, value: 'x'.repeat(800_000) })),
  ] as const
  await topicWith('odd', records, 2)
  for (const as of ['jsonl', 'csv']) {
    await topicWith(`odd-${as}`, [], 2)
    const path = `/topics/odd-${as}/import?as=${as}&keepsPartitions=true&keepsTimestamps=true`
    const file = await get(`/topics/odd/export?as=${as}`)
    assert.equal((await post<TransferView>(`${path}&isPreview=true`, file)).written, 10)
    await post(path, file)
    assert.deepEqual(await stored(`odd-${as}`), await stored('odd'))
  }
  const refused = await post<{ error: string }>(
    '/topics/odd/import?isPreview=true',
    `x\n${'y'.repeat(5e6)}`,
    400,
  )
  assert.match(refused.error, /^line 1: not valid JSON/)
})

test('an import names the fields that it leaves out, and does not guess at a date', async () => {
  await topicWith('readings')
  const path = '/topics/readings/import?isPreview=true'
  const noticesOf = async (query: string, file: string) =>
    (await post<TransferView>(path + query, file)).notices.join()
  assert.match(await noticesOf('&as=csv', 'sensor,value,unit\na,21,C\n'), /^Left out: "sensor", "unit"/)
  assert.match(await noticesOf('', '{"sensor": "a", "value": 21}'), /^Left out: "sensor"/)
  await producer.send([{ topic: 'readings', value: '{"unit":"C"}' }])
  for (const as of ['jsonl', 'csv'])
    assert.equal(await noticesOf(`&as=${as}`, await get(`/topics/readings/export?as=${as}&columns=unit`)), '')
  for (const time of ['01/02/2026', '2026-01-02 10:00']) {
    const file = `timestamp,value\n${time},x`
    const { error } = await post<{ error: string }>(`${path}&as=csv&keepsTimestamps=true`, file, 400)
    assert.match(error, /^line 2: the timestamp .* ISO 8601/)
  }
})

test('decoded records are imported with their stored bytes, and an edit is not lost silently', async () => {
  const schema = JSON.stringify({
    type: 'record',
    name: 'Visit',
    fields: [{ name: 'page', type: ['null', 'string'] }],
  })
  await new RegistryClient(brokers.schemaRegistry).register('visits-value', { schema })
  await topicWith('visits')
  await post('/topics/visits/messages', { value: '{"page":{"string":"/a"}}', withSchema: ['value'] }, 201)
  const file = await get('/topics/visits/export?search=page=="/a"')
  await post('/topics/visits/import', file)
  const [original, imported] = await stored('visits')
  assert.deepEqual(imported!.value, original!.value)
  const edited = file.replace('/a', '/b')
  assert.match((await post<{ error: string }>('/topics/visits/import', edited, 400)).error, /Remove "raw"/)
  await post('/topics/visits/import', edited.replace(/,"raw":"[^"]*"/, ''))
  assert.equal((await browse('visits', { search: 'page == "/b"' })).length, 1)
})

test('an import encodes with the schemas of its topic, unless the user declines', async () => {
  const registry = new RegistryClient(brokers.schemaRegistry)
  const schema = JSON.stringify({ type: 'record', name: 'Rebate', fields: [{ name: 'id', type: 'long' }] })
  await registry.register('rebates-value', { schema })
  await registry.register('rebates-key', { schema: '"string"' })
  await topicWith('rebates')
  const file = '{"key":"7","value":{"id":1300000000000000001}}\n{"key":"8","value":null}\n'
  const { notices } = await post<TransferView>('/topics/rebates/import', file)
  assert.match(notices.join(), /Each value is encoded/)
  await post('/topics/rebates/import?as=lines', '{"id":2}')
  const encoded = await browse('rebates', { from: 'oldest' })
  assert.deepEqual(values(encoded), ['{"id":1300000000000000001}', null, '{"id":2}'])
  assert.deepEqual(
    encoded.map(({ key, value }) => [key?.schema !== undefined, value?.schema !== undefined]),
    [
      [true, true],
      [true, false],
      [false, true],
    ],
  )
  const misspelt = '{"value":{"id":3}}\n{"value":{"di":4}}'
  const { error } = await post<{ error: string }>('/topics/rebates/import?isPreview=true', misspelt, 400)
  assert.match(error, /^line 2: .*\b(id|di)\b/)

  await post('/topics/rebates/import?withoutSchema=true', '{"value":"plain"}')
  const before = (await stored('rebates')).map(({ value }) => value)
  assert.equal(before.at(-1)!.toString(), 'plain')
  const exported = await get('/topics/rebates/export?from=oldest')
  assert.match((await post<{ error: string }>('/topics/rebates/import', exported, 400)).error, /^line 4: /)
  await post('/topics/rebates/import?withoutSchema=true', exported)
  assert.deepEqual(
    (await stored('rebates')).map(({ value }) => value),
    [...before, ...before],
  )
})

test('keys and values are decoded with the configured formats, or with chosen ones', async () => {
  const order = Buffer.from('0a0178102a', 'hex')
  await topicWith('binary', [
    { key: Buffer.of(0, 0, 1, 0), value: order },
    { key: 'x', value: Buffer.of(0x91, 7) },
  ])
  const [found] = await browse('binary', { search: 'amount == 42 && key == 256' })
  assert.deepEqual(found!.value, { text: '{"sku":"x","amount":42,"at":null}', format: 'shop.Order' })
  assert.equal(found!.size, 9)
  const [other] = await browse('binary', { valueFormat: 'msgpack', limit: 1 })
  assert.deepEqual(other!.value, { text: '[7]', format: 'msgpack' })
  assert.deepEqual(other!.key, { text: 'x', format: 'int32, does not fit: 1 bytes instead of 4' })
  await writeFile(join(folder, 'formats.json'), '[{ "topics": ["a"], "value": "shop.Odrer" }]')
  await assert.rejects(
    loadFormats(nodeDisk, folder, silentLog),
    /formats.json: value=shop.Odrer is not a known/,
  )
})

test('dead letters return to the partitions in which they failed, without their error headers', async () => {
  await topicWith('jobs', [{ partition: 1, key: 'j', value: 'original' }], 2)
  await topicWith('mails')
  const failedIn = (topic: string, partition: number, offset: number) =>
    Object.entries({ topic, partition, offset, message: 'no' }).map(
      ([name, fact]) => [`__dlq.errors.${name}`, `${fact}`] as const,
    )
  await topicWith('dead', [
    { key: 'a', value: 'job', headers: [['trace', 't'], ...failedIn('jobs', 1, 9)] },
    {
      key: 'b',
      value: 'mail',
      headers: [
        ['kafka_dlt-original-topic', 'mails'],
        ['kafka_dlt-original-partition', Buffer.alloc(4)],
      ],
    },
    // These two only point to their records. Copied as they are, they would be tombstones.
    { value: null, headers: failedIn('jobs', 1, 0) },
    { value: null, headers: failedIn('jobs', 0, 99) },
  ])
  const { written, skipped, targets } = await replay('dead', { withoutErrors: true })
  assert.deepEqual(
    { written, skipped, targets },
    { written: 3, skipped: { deleted: 1 }, targets: ['jobs', 'mails'] },
  )
  const essence = async (topic: string) =>
    (await stored(topic)).map(one => `${one.partition} ${one.value} ${one.headers}`)
  assert.deepEqual(await essence('jobs'), ['1 original ', '1 job trace,t', '1 original '])
  assert.deepEqual(await essence('mails'), ['0 mail '])
  const chosen = await replay('dead', { to: 'mails', where: { only: '0:0,0:77' } })
  assert.deepEqual([chosen.written, chosen.skipped], [1, { deleted: 1 }])
  assert.match((await replay('mails', {})).error!, /does not name the topic it failed in/)
})

const referenceTo = (topic: string, offset: number) => ({
  value: null,
  headers: Object.entries({ topic, partition: 0, offset }).map(
    ([name, fact]) => [`__dlq.errors.${name}`, `${fact}`] as const,
  ),
})

test('replaying a dead letter that references an aborted record does not publish that record', async () => {
  await topicWith('refunds')
  await using own = await transactionalProducer('refunds')
  await own.send([{ topic: 'refunds', value: 'aborted' }])
  await own.abort()
  await untilEndIs('refunds', 2)
  await topicWith('refunds-dlq', [referenceTo('refunds', 0)])
  const { written, skipped } = await replay('refunds-dlq', { withoutErrors: true })
  assert.deepEqual({ written, skipped }, { written: 0, skipped: { aborted: 1 } })
})

test('a dead letter that points to its record is not replayed as a tombstone when it keeps its error headers', async () => {
  await topicWith('letters', [{ key: 'k', value: 'original', headers: [['trace', 't']] }])
  await topicWith('letters-dlq', [referenceTo('letters', 0)])
  await replay('letters-dlq', {})
  const { key, value, headers } = (await stored('letters'))[1]!
  assert.deepEqual([`${key}`, `${value}`, headers.length], ['k', 'original', 4])
})

test('the large records to which dead letters point are replayed a few at a time', async () => {
  const count = 24
  await topicWith(
    'scans',
    times(count, n => ({ key: `${n}`, value: Buffer.alloc(900_000) })),
  )
  await topicWith(
    'scans-dlq',
    times(count, n => referenceTo('scans', n)),
  )
  const records = new Records(client)
  const viewer = { masks: [], isOpen: () => true }
  const letters = await records.at(
    'scans-dlq',
    times(count, offset => ({ partition: 0, offset })),
    viewer,
  )
  const copier = new Copier(client, {
    withoutErrors: true,
    withUncommitted: false,
    isOpen: viewer.isOpen,
    onSkip: assert.fail,
    read: (topic, positions) => records.readAt(topic, positions, viewer),
  })
  const batches: string[][] = []
  for await (const { copies } of copier.batchesOf(letters)) batches.push(copies.map(({ key }) => `${key}`))
  records.close()
  assert.deepEqual(batches.flat(), times(count, String))
  assert.ok(batches.every(({ length }) => length < count))
})

test('a replay that is cancelled and resumed copies each record once', async () => {
  await topicWith(
    'many',
    times(20_000, n => ({ key: `${n}`, value: 'x' })),
    2,
  )
  await topicWith('many-again')
  const { id } = await post<TransferView>('/topics/many/replays', { to: 'many-again' }, 202)
  await until(async () => JSON.parse(await get('/topics/many/transfers'))[0].written > 0, 'nothing is copied')
  await fetch(`${origin}/topics/many/transfers/${id}`, { method: 'DELETE' })
  // A replay that has ended already is dismissed instead.
  if ((await get('/topics/many/transfers')) !== '[]') {
    const { written, resume } = await ended('many')
    assert.equal((await stored('many-again')).length, written)
    if (resume !== null) await replay('many', resume)
  }
  const keys = (await stored('many-again')).map(({ key }) => `${key}`)
  assert.deepEqual([keys.length, new Set(keys).size], [20_000, 20_000])
})

test('an export that is cancelled fails its download, one that nobody reads any more ends, and neither is logged', async t => {
  const logError = t.mock.method(console, 'error')
  // More than the sockets hold, so that the export has to wait for its client.
  await topicWith(
    'huge',
    times(24, () => ({ value: Buffer.alloc(900_000, 'x') })),
  )
  const url = `${origin}/topics/huge/export?columns=value,value&as=csv`
  const response = await fetch(url)
  const [running] = JSON.parse(await get('/topics/huge/transfers')) as TransferView[]
  await fetch(`${origin}/topics/huge/transfers/${running!.id}`, { method: 'DELETE' })
  await assert.rejects(response.arrayBuffer())
  assert.equal((await ended('huge')).state, 'cancelled')
  await (await fetch(url)).body!.cancel()
  assert.equal((await ended('huge')).state, 'cancelled')
  assert.equal(logError.mock.callCount(), 0)
})

test('a group skips its next record and no other, also behind a transaction marker', async () => {
  await topicWith('stuck', [{ partition: 1, value: 'other' }], 2)
  await using own = await transactionalProducer('stuck')
  await own.transaction(transaction => transaction.send([{ topic: 'stuck', partition: 0, value: 'good' }]))
  await untilEndIs('stuck', 2)
  await producer.send(['poison', 'next'].map(value => ({ topic: 'stuck', partition: 0, value })))
  const admin = new Admin(client)
  await admin.alterConsumerGroupOffsets(
    'billing',
    [1, 0].map((offset, partition) => ({ topic: 'stuck', partition, offset })),
  )
  const skip = { topic: 'stuck', partition: 0, offset: 2 }
  assert.deepEqual(await post('/groups/billing/skip', skip), { topic: 'stuck', partition: 0, from: 1, to: 3 })
  assert.match(
    (await post<{ error: string }>('/groups/billing/skip', skip, 409)).error,
    /next record is at offset 3/,
  )
  const committed = await admin.listConsumerGroupOffsets('billing')
  assert.deepEqual(
    committed.sort((a, b) => a.partition - b.partition).map(({ offset }) => offset),
    [3, 0],
  )
})

test('a body that is not declared as JSON is refused instead of ignored', async () => {
  const response = await fetch(`${origin}/topics/dead/replays`, { method: 'POST', body: '{"to":"mails"}' })
  assert.match(await response.text(), /content-type: application\/json/)
})

test('a replay resumes at the given offsets, and a failed replay reports where to resume', async () => {
  const back = { value: 'back', headers: [['__dlq.errors.topic', 'resumed']] } as const
  await topicWith('resumed')
  await topicWith('resuming', [back, back, back])
  const resumeAt = [{ partition: 0, offset: 1 }]
  const { id: _, ...view } = await replay('resuming', { resumeAt, where: { only: '0:0,0:1,0:9' } })
  assert.deepEqual(view, {
    kind: 'replay',
    state: 'done',
    share: 1,
    written: 1,
    targets: ['resumed'],
    skipped: { deleted: 1 },
    notices: [],
    error: null,
    resume: null,
  })
  assert.deepEqual((await replay('resuming', { where: { only: '0:0', search: 'absent' } })).skipped, {})
  await producer.send([{ topic: 'resuming', value: 'without an origin' }])
  const atFailure = [{ partition: 0, offset: 3 }]
  assert.deepEqual((await replay('resuming', { resumeAt: atFailure })).resume!.resumeAt, atFailure)
})

test('selected records are copied in the given order, and nothing is copied if one of the offsets does not exist', async () => {
  await topicWith('picked', [{ value: 'a' }, { value: 'b' }])
  await topicWith('picks')
  const copy = (status: number, ...offsets: number[]) =>
    post<TransferView>(
      '/topics/picked/copies',
      { to: 'picks', messages: offsets.map(offset => ({ partition: 0, offset })) },
      status,
    )
  assert.match((await copy(404, 0, 7)).error!, /picked.*7|7.*picked/)
  assert.equal((await copy(201, 1, 0)).written, 2)
  assert.deepEqual(values(await browse('picks', { from: 'oldest' })), ['b', 'a'])
  assert.match(await get('/topics/picked/export?from=live&isPreview=true'), /a live tail has no end/)
})

test('an import that fails says how many records it has written, and a preview writes none', async () => {
  await topicWith('partial')
  const file = `${'{"value":1}\n'.repeat(2_000)}{}`
  assert.match(
    (await post<TransferView>('/topics/partial/import?isPreview=true', file, 400)).error!,
    /plain lines$/,
  )
  assert.match(
    (await post<TransferView>('/topics/partial/import', file, 400)).error!,
    /\(2000 records were imported before\)\. To go on, import the file again from line 2001\.$/,
  )
  assert.equal(linesOf(await get('/topics/partial/export')).length, 2_000)
  await ended('partial')
  const all: TransferView[] = JSON.parse(await get('/topics/partial/transfers'))
  assert.deepEqual(
    all.map(one => `${one.kind} ${one.state} ${one.share} ${one.targets}`),
    ['import failed 1 partial', 'export done 1 '],
  )
})

test('the order of the browser is that of a sort of all records, and the scan stays bounded', async () => {
  const base = Date.now() - 86_400_000
  // Partition 0 is old and dense, partition 1 is recent, and the others are sparse.
  const partitionOf = (n: number) => (n % 37 === 0 ? 2 : n % 501 === 0 ? 3 : n < 12_000 ? 0 : 1)
  const all = times(20_000, n => ({
    partition: partitionOf(n),
    value: `{"n":${n},"rare":${n % 29 === 0}}`,
    timestampMs: base + n,
  }))
  await topicWith('sorted', all, 5)
  for (const from of ['oldest', 'newest'])
    for (const search of ['', 'rare=true', 'n >= 9000 && n < 15000'])
      for (const range of [{}, { start: base + 11_950 }, { end: base + 12_050 }] as {
        start?: number
        end?: number
      }[]) {
        const matches = all.filter(({ timestampMs }, n) => {
          const isMatch = search === '' || (search === 'rare=true' ? n % 29 === 0 : n >= 9000 && n < 15000)
          return (
            isMatch &&
            timestampMs >= (range.start ?? 0) &&
            timestampMs < (range.end ?? Number.POSITIVE_INFINITY)
          )
        })
        const expected = (from === 'newest' ? matches.reverse() : matches)
          .slice(0, 1000)
          .map(({ value }) => value)
        const query = { from, search, limit: 1000, ...range }
        assert.deepEqual(values(await browse('sorted', query)), expected, JSON.stringify(query))
      }
  for (const from of ['oldest', 'newest']) {
    const events = linesOf<RecordEvent>(await get(`/topics/sorted/messages?from=${from}`))
    assert.ok(events.every(event => !('progress' in event) || event.progress.scanned <= 500))
  }
})

test('a partition keeps its own order where its timestamps are out of order', async () => {
  const base = Date.now() - 1000
  const stamps = [
    [1, 50, 3, 60],
    [2, 40, 55],
  ]
  await topicWith(
    'unsorted',
    stamps.flatMap((list, partition) => list.map(n => ({ partition, value: `${n}`, timestampMs: base + n }))),
    2,
  )
  assert.equal(values(await browse('unsorted', { from: 'oldest' })).join(), '1,2,40,50,3,55,60')
  assert.equal(values(await browse('unsorted', { from: 'newest' })).join(), '60,55,40,3,50,2,1')
})

test('a live tail reads a partition that is added while it runs', async () => {
  await topicWith('growing')
  const reader = (await fetch(`${origin}/topics/growing/messages?from=live`)).body!.getReader()
  await reader.read()
  await new Admin(client).createPartitions('growing', 2)
  await producer.send([{ topic: 'growing', partition: 1, value: 'in the new partition' }])
  for (let text = ''; !text.includes('in the new partition'); )
    text += Buffer.from((await reader.read()).value!).toString()
  await reader.cancel()
})

test('a search finds what users type, and says so if no record has the field', async () => {
  const records = [
    { key: 'o-1', value: '{"city":"New York","amount":499,"tags":["red"]}', headers: [['trace', 'a7']] },
    { key: 'o-17', value: String.raw`{"city":"M\u00fcnchen","url":"a\/b?x\u003d1","größe":3}` },
    { key: 'log', value: 'level=warn user=ada' },
  ] as const
  await topicWith('typed', [...times(1_500, () => ({ value: '{"city":0,"key":0}' })), ...records])
  const searches = {
    'o-1': [
      'city="New York"',
      "city = 'New York'",
      'key=o-1',
      'amount = 499',
      'value.amount=499',
      'headers.trace=a7',
      'tags=red',
      'offset=1500',
    ],
    'o-17': ['München', 'MÜNCHEN', 'city=München', 'a/b?x=1', 'größe=3'],
    log: ['user=ada'],
  }
  const keys = async (query: Record<string, string>) =>
    (await browse('typed', { ...query, from: 'oldest' })).map(({ key }) => key)
  for (const [text, list] of Object.entries(searches))
    for (const search of list) assert.deepEqual(await keys({ search }), [{ text }], search)
  assert.deepEqual(await keys({ id: 'München' }), [{ text: 'o-17' }])
  assert.deepEqual(await keys({ search: 'user=ad' }), [])
  assert.match(await get('/topics/typed/messages?search=cty=Rome'), /Found no field \\"cty\\"/)
  assert.doesNotMatch(await get('/topics/typed/messages?search=city=Rome'), /notice/)
})

test('a search says that it is incomplete while the registry does not answer', async () => {
  await topicWith('encoded', [{ value: Buffer.of(0, 0, 0, 0, 1, 2) }])
  const silent = { find: () => Promise.reject(new Error('no answer')) }
  const records = new Records(client, new Schemas(silent as never))
  const errorsOf = async (search: string) => {
    const events = records.browse(
      'encoded',
      recordQuery.parse({ search }),
      { masks: [], isOpen: () => true },
      new AbortController().signal,
    )
    let errors = ''
    for await (const event of events) if ('error' in event) errors += event.error
    return errors
  }
  assert.match(await errorsOf('ada'), /cannot be searched, because their schema is unavailable: no answer/)
  assert.equal(await errorsOf(''), '')
  records.close()
})

test('the check of an import names each line that the brokers would refuse, and no other', async () => {
  const configs = {
    'cleanup.policy': 'compact',
    'max.message.bytes': '10000',
    // The clock of an embedded cluster falls behind on a loaded machine.
    'message.timestamp.after.max.ms': '1800000',
  }
  await new Admin(client).createTopics([{ name: 'strict', partitions: 1, replicationFactor: 1, configs }])
  const path = '/topics/strict/import?keepsTimestamps=true'
  const largest = { key: 'k', value: 'x'.repeat(9_923), headers: { h: 'v' } }
  const good = '{"key":"k","value":1}\n'.repeat(2_500)
  for (const [record, reason] of [
    [{ value: 1 }, /^line 2501: the record has no key/],
    [{ ...largest, key: 'kk' }, /^line 2501: the record needs 10001 bytes/],
    [{ key: 'k', value: 1, ts: Date.now() + 3_600_000 }, /^line 2501: the timestamp/],
  ] as const)
    assert.match(
      (await post<TransferView>(`${path}&isPreview=true`, good + JSON.stringify(record), 400)).error!,
      reason,
    )
  await assert.rejects(
    producer.send([{ ...largest, topic: 'strict', key: 'kk', headers: [['h', 'v']] }]),
    /MESSAGE_TOO_LARGE/,
  )
  assert.equal((await post<TransferView>(`${path}&fromLine=2500`, good + JSON.stringify(largest))).written, 2)
})

test('the dead letters of Spring’s retry topics return to the application’s topic', async () => {
  await topicWith('invoices', [], 2)
  const failedIn = (topic: string, partition: number) =>
    [
      ['kafka_original-topic', topic],
      ['kafka_original-partition', Buffer.of(0, 0, 0, partition)],
      ['kafka_exception-message', 'no'],
      ['retry_topic-attempts', Buffer.of(0, 0, 0, 2)],
    ] as const
  await topicWith('invoices-dlt', [
    { value: 'v', headers: [['trace', 't'], ...failedIn('invoices', 1), ...failedIn('invoices-retry', 0)] },
  ])
  await replay('invoices-dlt', { withoutErrors: true })
  assert.deepEqual(
    (await stored('invoices')).map(one => `${one.partition} ${one.value} ${one.headers}`),
    ['1 v trace,t'],
  )
})

test('an export from another topic gets the schema of the topic into which it is imported', async () => {
  const registry = new RegistryClient(brokers.schemaRegistry)
  const schema = (name: string) =>
    JSON.stringify({ type: 'record', name, fields: [{ name: 'id', type: 'int' }] })
  await topicWith('plain-ids', [{ value: '{"id":1}' }, { key: 'k', value: null }])
  await topicWith('junk', [{ value: Buffer.of(255, 0) }])
  for (const name of ['Sale', 'Refund']) {
    await topicWith(name)
    await registry.register(`${name}-value`, { schema: schema(name) })
  }
  for (const as of ['jsonl', 'csv'])
    await post(`/topics/Sale/import?as=${as}`, await get(`/topics/plain-ids/export?as=${as}`))
  await post('/topics/Refund/import', await get('/topics/Sale/export'))
  for (const name of ['Sale', 'Refund']) {
    const schemas = (await browse(name, { from: 'oldest' })).map(
      ({ value }) => value && value.schema!.split(': ')[1],
    )
    assert.deepEqual(schemas, [name, null, name, null])
  }
  const { error } = await post<{ error: string }>(
    '/topics/Sale/import',
    await get('/topics/junk/export'),
    400,
  )
  assert.match(error, /the value is binary, and lacks the topic's schema/)
})

test('plain keys are imported under a schema for strings, and a bad key is called a key', async () => {
  const registry = new RegistryClient(brokers.schemaRegistry)
  await topicWith('numbered', [{ key: '7', value: 'a' }])
  for (const type of ['string', 'int']) {
    await topicWith(`by-${type}`)
    await registry.register(`by-${type}-key`, { schema: JSON.stringify(type) })
  }
  const csv = 'key,value\n123,a\no-1,b\n'
  await post('/topics/by-string/import?as=csv', csv)
  await post('/topics/by-string/import', await get('/topics/numbered/export'))
  assert.deepEqual(
    (await stored('by-string')).map(({ key }) => key!.subarray(6).toString()),
    ['123', 'o-1', '7'],
  )
  const { error } = await post<{ error: string }>('/topics/by-int/import?as=csv', csv, 400)
  assert.match(error, /^line 3: the key does not match its schema/)
})

test('a record is checked against its topic’s JSON Schema, unless the user declines', async () => {
  const schema = JSON.stringify({
    type: 'object',
    properties: { id: { type: 'string' } },
    additionalProperties: false,
  })
  await new RegistryClient(brokers.schemaRegistry).register('checked-value', { schema, schemaType: 'JSON' })
  await topicWith('checked')
  const value = '{"idd":"abc"}'
  for (const [route, body] of [
    ['messages', { value }],
    ['messages', { value, withSchema: ['value'] }],
    ['import?as=lines', value],
  ] as const)
    assert.match(
      (await post<{ error: string }>(`/topics/checked/${route}`, body, 400)).error,
      /idd: the schema does not allow it/,
    )
  for (const body of [{ value: '{"id":"abc"}' }, { value, withSchema: [] }, { key: 'k', value: null }])
    await post('/topics/checked/messages', body, 201)
  const found = await browse('checked', { from: 'oldest' })
  assert.deepEqual(
    found.map(record => record.value && record.value.schema !== undefined),
    [true, false, null],
  )
})

test('hot keys and the lag of a group do not count what consumers never receive', async () => {
  await topicWith('ledger')
  await using writer = await transactionalProducer('ledger')
  await writer.send(times(3, () => ({ topic: 'ledger', key: 'aborted', value: '' })))
  await writer.abort()
  await writer.send([{ topic: 'ledger', key: 'committed', value: '' }])
  await writer.commit()
  await untilEndIs('ledger', 6)
  const { keys } = JSON.parse(await get('/topics/ledger/keys'))
  assert.deepEqual(keys, [{ key: 'committed', records: 1, partition: 0 }])
  for (const [offset, lag] of [
    [0, 2],
    [4, 2],
    [5, 0],
  ] as const) {
    await new Admin(client).alterConsumerGroupOffsets('auditors', [{ topic: 'ledger', partition: 0, offset }])
    assert.equal(JSON.parse(await get('/groups/auditors')).partitions[0].lag, lag)
  }
})

test('a polled live tail ends each response at once, and loses and repeats no record', async () => {
  await topicWith('polled')
  const events = linesOf<RecordEvent>(await get('/topics/polled/messages?from=live&isPolled=true'))
  const { more } = events.at(-1) as { more: string }
  const poll = async () => events.push(...linesOf<RecordEvent>(await get(`/topics/polled/scans/${more}`)))
  await until(
    async () => (await poll()) > 0 && events.some(event => 'progress' in event),
    'the tail does not begin',
  )
  const received = () => values(events.flatMap(event => ('messages' in event ? event.messages : [])))
  const sent = times(3_000, n => `${n}`.padEnd(1_000))
  await producer.send(sent.map(value => ({ topic: 'polled', value })))
  await until(async () => (await poll()) > 0 && received().length >= sent.length, 'records are missing')
  assert.deepEqual(received(), sent)
  assert.equal((await fetch(`${origin}/topics/ledger/scans/${more}`)).status, 404)
})

test('mistakes about znodes and quotas are refused with their reason', async () => {
  const refusal = async (path: string, body: object, status = 400) =>
    (await post<{ error: string }>(path, body, status)).error
  for (const path of ['/..', '/a/./b', '/a\u0001'])
    assert.match(await refusal('/znodes', { path, data: '' }), /is not valid in ZooKeeper/)
  for (const data of ['x'.repeat(1024 * 1024), 'é'.repeat(600_000)]) {
    assert.match(await refusal('/znodes', { path: '/large', data }), /can hold at most/)
    assert.match(
      await refusal('/znodes/import', { znodes: [{ path: '/large', text: data }] }),
      /can hold at most/,
    )
  }
  assert.match(await refusal('/znodes', { path: '/large', data: 'x'.repeat(5e6) }, 413), /larger than 4 MiB/)
  await post('/znodes', { path: '/large...', data: 'x'.repeat(1_040_000) }, 201)
  const { parents } = await post<{ parents: string[] }>('/znodes/import', { znodes: [{ path: '/p/q/a' }] })
  assert.deepEqual(parents, ['/p', '/p/q'])
  const setQuota = async (user: string | null, rate: number | null) => {
    const body = JSON.stringify({ entity: { user }, limits: { producer_byte_rate: rate } })
    const headers = { 'content-type': 'application/json' }
    return (await fetch(`${origin}/access/quotas`, { method: 'PUT', headers, body })).status
  }
  assert.deepEqual(
    [await setQuota('*', 1e9), await setQuota('*', null), await setQuota(null, 1e9)],
    [400, 200, 200],
  )
})

test('a request that is too large is refused only at its end, so that a slow sender sees the reason', async () => {
  const half = Buffer.alloc(3e6)
  const headers = { 'content-type': 'application/json', 'content-length': 2 * half.length }
  const upload = request(`${origin}/znodes`, { method: 'POST', headers })
  const answered = once(upload, 'response')
  upload.write(half)
  assert.equal(await Promise.race([answered, delay(700, 'unanswered')]), 'unanswered')
  upload.end(half)
  const [response] = await answered
  assert.equal(response.resume().statusCode, 413)
})

test('an undelete that is refused advises no flag of the command line', async () => {
  await topicWith('twice', [{ value: 'old' }])
  await new Admin(client).deleteTopics(['twice'])
  const kept = async (): Promise<{ name: string; topicId: string }[]> =>
    JSON.parse(await get('/deleted-topics')).topics
  await until(async () => (await kept()).some(({ name }) => name === 'twice'), 'the topic is not kept')
  await until(
    () =>
      topicWith('twice', [{ value: 'new' }]).then(
        () => true,
        () => false,
      ),
    'the name stays taken',
  )
  const { topicId } = (await kept()).find(({ name }) => name === 'twice')!
  const { error } = await post<{ error: string }>('/deleted-topics/twice/undelete', { topicId }, 409)
  assert.match(error, /delete that topic, and undelete the older one of the two$/)
})
