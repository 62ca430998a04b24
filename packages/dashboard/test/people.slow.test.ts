import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Cluster, createTopics, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { hashPassword } from '@vivarium/platform/passwords'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import type { AuditEntry } from '../src/api/people.ts'

// Each test sends requests as one of these people.

let brokers: InspectableCluster
let client: Cluster
let producer: Producer
let dashboard: Dashboard
let folder: string
let origin: string

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'people-'))
  brokers = await InspectableCluster.start(1)
  client = new Cluster({ bootstrapServers: brokers.bootstrap })
  producer = new Producer(client)
  const names = ['shop-orders', 'shop-copies', 'customers']
  await createTopics(
    client,
    names.map(name => ({ name, partitions: 1 })),
  )
  const password = await hashPassword('correct horse')
  const settings = {
    people: {
      anna: { role: 'administer', password },
      ben: { role: 'write', password, topics: ['shop-*'], groups: ['shop-*'] },
      carl: { role: 'read', password },
      dora: { role: 'write', password, seesMasked: true },
      eve: { role: 'write' },
    },
    masks: [{ topics: ['cust*'], fields: ['email', 'card.number'] }],
    proxy: { header: 'X-Forwarded-User', addresses: ['127.0.0.1'], others: 'read' },
  }
  await writeFile(join(folder, 'people.json'), JSON.stringify(settings))
  const { bootstrap: bootstrapServers, zooKeeperConnect: address } = brokers
  dashboard = new Dashboard(
    {
      ...{ cluster: 'vivarium', host: '127.0.0.1', port: 0, readOnly: false, bootstrapServers },
      servers: [{ name: 'server-1', address }],
      peopleFile: join(folder, 'people.json'),
      auditFile: join(folder, 'audit.jsonl'),
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  origin = `http://127.0.0.1:${await dashboard.start()}`
})

after(async () => {
  await dashboard?.stop()
  producer?.stop()
  await client?.close()
  await brokers?.[Symbol.asyncDispose]()
  await rm(folder, { recursive: true })
})

const login = (name: string, password = 'correct horse') => ({
  authorization: `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`,
})

function send(name: string, method: string, path: string, body?: object): Promise<Response> {
  const json = body === undefined ? {} : { body: JSON.stringify(body) }
  const headers = { ...login(name), 'content-type': 'application/json' }
  return fetch(`${origin}/api${path}`, { method, headers, ...json })
}

async function refusal(answer: Promise<Response>): Promise<string> {
  const response = await answer
  assert.equal(response.status, 403)
  return ((await response.json()) as { error: string }).error
}

test('a person logs in once, and stays logged in with a cookie that scripts cannot read', async () => {
  const logIn = (password: string, path = '/topics?search=a') =>
    fetch(origin + path, {
      method: 'POST',
      body: new URLSearchParams({ name: 'anna', password }),
      redirect: 'manual',
    })
  const page = await fetch(`${origin}/topics`)
  assert.equal(page.status, 401)
  assert.match(await page.text(), /<input id="password" name="password" type="password"/)
  assert.equal((await logIn('wrong')).status, 401)
  const entered = await logIn('correct horse')
  assert.deepEqual([entered.status, entered.headers.get('location')], [303, '/topics?search=a'])
  const cookie = entered.headers.get('set-cookie')!
  assert.match(cookie, /HttpOnly; SameSite=Strict/)
  const ask = (session: string) => fetch(`${origin}/api/topics`, { headers: { cookie: session } })
  const session = cookie.split(';')[0]!
  assert.equal((await ask(session)).status, 200)
  const changed = session.replace(/\.(\d+)\./, (_, ms: string) => `.${Number(ms) + 1}.`)
  assert.equal((await ask(changed)).status, 401)
})

test('each role may do what the ones before it may, and more', async () => {
  const topic = { name: 'new', partitions: 1 }
  const message = { value: 'x' }
  assert.equal((await send('carl', 'GET', '/topics')).status, 200)
  const text = await refusal(send('carl', 'POST', '/topics/shop-orders/messages', message))
  assert.equal(text, 'carl may not write a message to shop-orders: that needs the role write')
  assert.equal((await send('ben', 'POST', '/topics/shop-orders/messages', message)).status, 201)
  await refusal(send('dora', 'POST', '/topics', topic))
  await refusal(send('dora', 'GET', '/znodes?path=/'))
  await refusal(send('dora', 'GET', '/audit'))
  assert.equal((await send('anna', 'POST', '/topics', topic)).status, 201)
})

test('a person who is limited to some topics and groups neither sees nor changes others', async () => {
  const { rows } = (await (await send('ben', 'GET', '/topics')).json()) as { rows: { name: string }[] }
  assert.deepEqual(
    rows.map(({ name }) => name),
    ['shop-copies', 'shop-orders'],
  )
  for (const path of ['/topics/customers', '/topics/customers/messages', '/groups/billing'])
    await refusal(send('ben', 'GET', path))
  await refusal(send('ben', 'GET', '/topics/shop-orders/messages?from=live&also=shop-copies,customers'))
  const messages = [{ partition: 0, offset: 0 }]
  await refusal(send('ben', 'POST', '/topics/shop-orders/copies', { to: 'customers', messages }))
  await refusal(send('ben', 'POST', '/groups/shop-x/offsets', { topic: 'customers', to: 'earliest' }))
  // Otherwise they could write false entries.
  await refusal(send('dora', 'POST', '/topics/dashboard-audit/messages', { value: '{}' }))
})

test('masked fields reach nobody without the right to see them, by no way', async () => {
  const value =
    '{"email": "a@b.example", "total": 12345678901234567890, "cards": [{"card": {"number": "4711"}}]}'
  await producer.send([
    { topic: 'customers', key: 'c1', value },
    { topic: 'customers', key: 'c2', value: 'not JSON: a@b.example' },
  ])
  const read = async (name: string, query: string) =>
    (await send(name, 'GET', `/topics/customers/messages${query}`)).text()
  const masked = JSON.stringify(
    '{"email":"***","total":12345678901234567890,"cards":[{"card":{"number":"***"}}]}',
  )
  for (const query of ['', '?download=true', '?from=oldest', '/0/0', '?search=c1']) {
    const text = await read('anna', query)
    assert.ok(text.includes(masked), text)
    assert.doesNotMatch(text, /b\.example|4711/)
  }
  for (const query of ['?search=4711', '?search=email=a@b.example', '?search=b.example'])
    assert.doesNotMatch(await read('anna', query), /"offset"/)
  assert.match(await read('dora', '?search=4711'), /a@b\.example/)
  const copies = { to: 'shop-copies', messages: [{ partition: 0, offset: 0 }] }
  assert.match(await refusal(send('anna', 'POST', '/topics/customers/copies', copies)), /hidden from you/)
  assert.equal((await send('dora', 'POST', '/topics/customers/copies', copies)).status, 201)
})

test('a proxy can log people in', async () => {
  const ask = (user: string, method = 'GET') =>
    fetch(`${origin}/api/topics/shop-orders`, { method, headers: { 'x-forwarded-user': user } })
  assert.equal((await ask('somebody')).status, 200)
  assert.match(await refusal(ask('somebody', 'DELETE')), /^somebody may not delete topic shop-orders/)
  assert.match(await refusal(ask('eve', 'DELETE')), /needs the role administer/)
})

test('the audit log says who did what, in a file and on the page', async () => {
  await send('anna', 'PUT', '/access/users/app', { password: 'very secret' })
  await send('carl', 'DELETE', '/topics/shop-orders')
  await fetch(`${origin}/api/topics`, { headers: login('carl', 'guessed') })
  const expected = [
    ['anna', 'set the password of app', 'done'],
    ['carl', 'delete topic shop-orders', 'refused'],
    [null, 'log in as carl', 'refused'],
  ]
  const essence = (entries: AuditEntry[]) =>
    entries.slice(-3).map(({ person, action, result }) => [person, action, result])
  const inFile = async () => (await readFile(join(folder, 'audit.jsonl'), 'utf8')).trim().split('\n')
  await until(
    async () => (await inFile()).at(-1)!.includes('log in as carl'),
    () => 'the file lacks the entry',
  )
  const lines = await inFile()
  assert.deepEqual(essence(lines.map(line => JSON.parse(line))), expected)
  assert.doesNotMatch(lines.join(), /secret|correct horse|guessed/)
  const shown = async () => (await (await send('anna', 'GET', '/audit')).json()) as AuditEntry[]
  await until(
    async () => (await shown()).some(({ action }) => action === 'log in as carl'),
    () => 'the page lacks the entry',
  )
  assert.deepEqual(essence((await shown()).reverse()), expected)
  const found = (await (await send('anna', 'GET', '/audit?search=app+password')).json()) as AuditEntry[]
  assert.deepEqual(
    found.map(({ action }) => action),
    ['set the password of app'],
  )
})
