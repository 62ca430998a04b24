// The query server serves only authorized clients.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { makeCertificate } from '@vivarium/platform/certificates'
import { until } from '../../test-support/src/until.ts'
import { app, inspectApplication, type QueryOptions, text, topic } from '../src/index.ts'
import { queryServer } from '../src/queries/http-client.ts'
import { type Brokers, startBrokers } from './brokers.ts'

const prices = topic('prices', { value: text })
let servers: Brokers
let cluster: Cluster

before(async () => {
  servers = await startBrokers()
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await new Admin(cluster).createTopics([{ name: prices.name, partitions: 2 }])
  await using producer = new Producer(cluster)
  await producer.send(['tea', 'jam', 'ham', 'pie'].map(key => ({ topic: prices.name, key, value: '3' })))
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

async function start(id: string, queries: QueryOptions) {
  const shop = app(id)
  const table = shop.table(prices)
  const warnings: string[] = []
  const running = await shop.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    queries,
    onEvent: event => event.type === 'warning' && warnings.push(event.message),
  })
  return Object.assign(running, { shop, prices: table, warnings })
}

async function answerOf(address: string | null, headers: Record<string, string>): Promise<IncomingMessage> {
  const [response] = await once(get(`http://${address}/status`, { headers }), 'response')
  return response.resume()
}

test('by default, no other web page can read a response, even if its name resolves to this machine', async () => {
  await using running = await start('closed', {})
  const { statusCode, headers } = await answerOf(running.address, { origin: 'https://other.example' })
  assert.deepEqual([statusCode, headers['access-control-allow-origin']], [200, undefined])
  assert.equal((await answerOf(running.address, { host: 'other.example:8090' })).statusCode, 403)
  assert.equal((await answerOf(running.address, { host: 'localhost:8090' })).statusCode, 200)
  assert.equal((await fetch(`http://${running.address}/tables/%E0`)).status, 400)
})

test('allowedOrigins lets only the listed web pages read responses', async () => {
  await using running = await start('open', { allowedOrigins: ['https://shop.example/'], token: 'secret' })
  for (const [origin, allowed] of [
    ['https://shop.example', 'https://shop.example'],
    ['https://other.example', null],
  ] as const) {
    const preflight = await fetch(`http://${running.address}/tables/prices`, {
      method: 'OPTIONS',
      headers: { origin },
    })
    assert.deepEqual([preflight.status, preflight.headers.get('access-control-allow-origin')], [204, allowed])
  }
})

test('with a token and TLS, only instances and programs that have both can read the tables', async () => {
  const times = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
  const authority = makeCertificate({ name: 'authority', ...times })
  const { key, certificate: cert } = makeCertificate({
    name: 'shop',
    hosts: ['127.0.0.1'],
    authority,
    ...times,
  })
  const access = { token: 'secret', tls: { ca: authority.certificate } }
  const queries = { ...access, tls: { ...access.tls, key, cert } }
  await using first = await start('guarded', queries)
  await using second = await start('guarded', queries)
  await until(() => first.status.running.length === 1 && second.status.running.length === 1)
  await until(async () => (await first.table(first.prices).entries()).length === 4)

  const read = async (given: QueryOptions) => {
    await using outside = await first.shop.connect({ bootstrapServers: servers.bootstrap, queries: given })
    return await outside.table(first.prices).get('tea')
  }
  assert.equal(await read(access), '3')
  await assert.rejects(read({ ...access, token: 'guess' }), /the token is missing or wrong/)
  await assert.rejects(read({ token: 'secret' }), /certificate.*Check queries\.tls/s)
  for (const path of ['/tables/prices', '/tasks/0_0/prices', '/status', '/topology', '/metrics']) {
    const { status } = await queryServer(first.address!, path, { tls: access.tls }, { timeoutMs: 60_000 })
    assert.equal(status, 401, path)
  }
  assert.equal((await inspectApplication(cluster, 'guarded'))!.isComplete, false)
  await until(async () => (await inspectApplication(cluster, 'guarded', access))!.isComplete)
})

test('options that would leave the tables open by mistake are rejected', async () => {
  await assert.rejects(start('wrong', { token: process.env.NO_SUCH_VARIABLE! }), /queries\.token must be/)
  await assert.rejects(start('wrong', { token: '' }), /queries\.token must be/)
  await assert.rejects(start('wrong', { tls: {} }), /queries\.tls needs key and cert/)
  await assert.rejects(start('wrong', { allowedOrigins: ['shop.example'] }), /is not an origin/)
})

test('a query port beyond loopback needs a token', async () => {
  await assert.rejects(start('exposed', { host: '0.0.0.0' }), /queries\.token is missing/)
  await using running = await start('exposed', {
    host: '0.0.0.0',
    advertisedHost: '127.0.0.1',
    token: 'secret',
  })
  assert.equal((await answerOf(running.address, {})).statusCode, 401)
  assert.equal((await answerOf(running.address, { authorization: 'Bearer secret' })).statusCode, 200)
})

test('instances that advertise the same address say so, instead of querying themselves', async () => {
  await using first = await start('twins', {})
  await using second = await start('twins', { advertisedPort: Number(first.address!.split(':')[1]) })
  await until(() => first.warnings.length > 0 && second.warnings.length > 0)
  assert.match(first.warnings[0]!, /several instances advertise 127\.0\.0\.1:\d+ .* set queries\.host/)
  await assert.rejects(first.table(first.prices).entries(), { message: first.warnings[0] })
})
