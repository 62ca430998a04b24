// The audit log records every change with its true outcome, and no user of the dashboard can alter it.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, KafkaError, Producer, ServerError } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { DeliveryTimeoutError } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { registryWith } from '../../test-support/src/schema-registry.ts'
import { until } from '../../test-support/src/until.ts'
import type { AuditEntry } from '../src/api/users.ts'
import { sources } from '../src/server/live/monitor-topics.ts'
import { auditTopic } from '../src/server/users/user.ts'

const parts = new AsyncDisposableStack()
after(() => parts.disposeAsync())
const brokers = parts.use(await InspectableCluster.start(1))
const client = parts.use(new Cluster({ bootstrapServers: brokers.bootstrap }))
const admin = new Admin(client)
const producer = parts.adopt(new Producer(client), own => own.stop())
const names = ['orders', 'letters', ...sources.map(({ topic }) => topic)]
await admin.createTopics(names.map(name => ({ name, partitions: 1 })))
const [tokenFile, auditFile] = [join(brokers.folder, 'token'), join(brokers.folder, 'audit.jsonl')]
const registry = parts.adopt(await registryWith([]), own => own.close())
const dashboard = new Dashboard(
  {
    cluster: 'vivarium',
    host: '127.0.0.1',
    port: 0,
    readOnly: false,
    bootstrapServers: brokers.bootstrap,
    servers: [{ name: 'server-1', address: brokers.zooKeeperConnect }],
    schemaRegistry: registry.url,
    asksForToken: true,
    tokenFile,
    auditFile,
  },
  { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
)
parts.defer(() => dashboard.stop())
const origin = `http://127.0.0.1:${await dashboard.start()}`
const authorization = `Bearer ${(await readFile(tokenFile, 'utf8')).trim()}`

type Call = readonly [method: string, path: string, body?: object | string]

/** A body that is a string is sent as a file. */
async function send(...[method, path, body]: Call): Promise<{ status: number; text: string }> {
  const isFile = typeof body === 'string'
  const response = await fetch(`${origin}/api${path}`, {
    method,
    headers: { authorization, 'content-type': isFile ? 'application/octet-stream' : 'application/json' },
    body: isFile ? body : body === undefined ? null : JSON.stringify(body),
  })
  return { status: response.status, text: await response.text() }
}

/** Waits for an entry of the file whose action begins with these words, and returns the newest. */
function entryOf(action: string): Promise<AuditEntry> {
  return until(async () => {
    const lines = (await readFile(auditFile, 'utf8').catch(() => '')).split('\n').slice(0, -1)
    return lines
      .map((line): AuditEntry => JSON.parse(line))
      .findLast(entry => entry.action.startsWith(action))
  }, `no entry for: ${action}`)
}

test('changes under the token are audited, and reads are not', async () => {
  await send('GET', '/topics/orders/messages')
  assert.equal((await send('POST', '/topics', { name: 'baskets', partitions: 1 })).status, 201)
  const { person, address, result } = await entryOf('create topic baskets')
  assert.deepEqual([person, address, result], ['(token)', '127.0.0.1', 'done'])
  await until(async () => /create topic baskets/.test((await send('GET', '/audit')).text))
  assert.doesNotMatch(await readFile(auditFile, 'utf8'), /read records/)
})

test('no action writes to, empties, deletes or reconfigures the topic of the audit log', async () => {
  const forged = JSON.stringify({ ts: 1, person: 'ben', action: 'forged', result: 'done' })
  await producer.send([{ topic: 'letters', value: forged, headers: [['__dlq.errors.topic', auditTopic]] }])
  await until(async () => (await send('GET', `/topics/${auditTopic}/messages`)).text.includes('baskets'))
  const [topic, config] = [`/topics/${auditTopic}`, `/kafka/config/topics/${auditTopic}`]
  const messages = [{ partition: 0, offset: 0 }]
  const calls: Call[] = [
    ['POST', `${topic}/messages`, { value: forged }],
    ['POST', `${topic}/import`, forged],
    ['PATCH', topic, { settings: { 'retention.ms': '1' }, isConfirmed: true }],
    ['DELETE', `${topic}/records`],
    ['DELETE', topic],
    ['POST', '/topics', { name: auditTopic, partitions: 1 }],
    ['POST', `/deleted-topics/${auditTopic}/undelete`, {}],
    ['POST', '/topics/letters/copies', { to: auditTopic, messages }],
    ['POST', '/topics/letters/replays', { to: auditTopic }],
    ['POST', '/groups/jobs/skip-job', { topic: 'letters', ...messages[0], deadLetterTopic: auditTopic }],
    ['POST', '/znodes', { path: `/kafka/admin/delete_topics/${auditTopic}`, data: '' }],
    ['PUT', '/znodes', { path: config, data: '{}', version: 0 }],
    ['POST', '/znodes/import', { znodes: [{ path: config, text: '{}' }], replaces: true }],
    ['DELETE', '/znodes?path=/kafka/brokers'],
  ]
  for (const call of calls) {
    const { status, text } = await send(...call)
    assert.deepEqual([status, /holds the audit log/.test(text)], [403, true], `${call[1]}: ${text}`)
  }
  await send('POST', '/topics/letters/replays', {})
  assert.match((await entryOf('replay 0 records of letters')).reason!, /holds the audit log/)
  assert.equal((await entryOf(`delete topic ${auditTopic}`)).result, 'refused')
  await until(async () => /"replay 0 records/.test((await send('GET', '/audit')).text))
  assert.doesNotMatch((await send('GET', `${topic}/messages?search=forged`)).text, /"offset"/)

  assert.equal((await send('POST', `${topic}/copies`, { to: 'orders', messages })).status, 201)
  const reset = { topic: auditTopic, to: 'earliest', isPreview: false }
  assert.equal((await send('POST', '/groups/archiver/offsets', reset)).status, 200)
})

test('a change that may have taken effect is logged as unknown, and one that was rejected as failed', async t => {
  const failing = (error: Error) => () => Promise.reject(error)
  const timeout = new ServerError(errorCode.REQUEST_TIMED_OUT, 'the change')
  const sendRecords = Producer.prototype.send
  t.mock.method(Producer.prototype, 'send', function (this: Producer, records: never) {
    const isEntry = JSON.stringify(records).includes(auditTopic)
    return isEntry ? sendRecords.call(this, records) : Promise.reject(new DeliveryTimeoutError('too late'))
  })
  t.mock.method(Admin.prototype, 'deleteTopics', failing(timeout))
  t.mock.method(Admin.prototype, 'alterConfigs', failing(timeout))
  const silence = new KafkaError('the schema registry does not answer', { isRetriable: true })
  t.mock.method(RegistryClient.prototype, 'deleteSubject', failing(silence))
  const calls: [string, ...Call][] = [
    ['delete topic baskets', 'DELETE', '/topics/baskets'],
    ['configure broker 0', 'PATCH', '/brokers/0', { name: 'log.cleaner.threads', value: '2' }],
    ['produce a record to orders', 'POST', '/topics/orders/messages', { value: 'x' }],
    [
      'import records to orders',
      'POST',
      '/topics/orders/import',
      '{"key":"a","value":{"text":"x"},"offset":0,"size":1}',
    ],
    ['replay 0 records of orders', 'POST', '/topics/orders/replays', { to: 'baskets' }],
    ['silence Rule', 'POST', '/silences', { key: 'Rule', minutes: 5 }],
    ['delete subject', 'DELETE', '/schemas/orders-value'],
  ]
  for (const [action, ...call] of calls) {
    const { text } = await send(...call)
    assert.equal((await entryOf(action)).result, 'unknown', `${action}: ${text}`)
  }
  await send('POST', '/topics', { name: 'orders', partitions: 1 })
  assert.equal((await entryOf('create topic orders')).result, 'failed')
})

test('an import that fails midway says how many records it has written', async () => {
  const line = `${JSON.stringify({ key: 'a', value: { text: 'x'.repeat(1_000) }, offset: 0, size: 1 })}\n`
  assert.equal((await send('POST', '/topics/baskets/import', `${line.repeat(5_000)}{broken`)).status, 400)
  assert.match((await entryOf('import only the first')).action, /first \d+ records of a file to baskets$/)
})
