import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { hashPassword } from '@vivarium/platform/passwords'
import { fc } from '../../test-support/src/fast-check.ts'
import { freePort } from '../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import type { AuditEntry } from '../src/api/users.ts'
import { createApi } from '../src/server/api.ts'
import { sources } from '../src/server/live/monitor-topics.ts'
import { Znodes } from '../src/server/znodes/znodes.ts'

// Each test sends requests as one of these users.

let brokers: InspectableCluster
let client: Cluster
let producer: Producer
let dashboard: Dashboard
let folder: string
let origin: string

const trace = "a.DataException: Unrecognized token 'S3CR3T'"
const connectWorker = createServer((_, response) =>
  response.end(JSON.stringify({ db: { status: { connector: { state: 'FAILED', trace }, tasks: [] } } })),
)

before(async () => {
  const connectPort = await freePort()
  connectWorker.listen(connectPort, '127.0.0.1')
  folder = await mkdtemp(join(tmpdir(), 'people-'))
  brokers = await InspectableCluster.start(1)
  client = new Cluster({ bootstrapServers: brokers.bootstrap })
  producer = new Producer(client)
  const names = ['shop-orders', 'shop-copies', 'customers', 'failures', ...sources.map(({ topic }) => topic)]
  await new Admin(client).createTopics(names.map(name => ({ name, partitions: 1 })))
  const password = await hashPassword('correct horse')
  const settings = {
    people: {
      anna: { role: 'administer', password },
      ben: { role: 'write', password, topics: ['shop-*'], groups: ['shop-*'] },
      carl: { role: 'read', password },
      dora: { role: 'write', password, seesMasked: true },
      eve: { role: 'write' },
      finn: { role: 'administer', topics: ['shop-*'] },
      hugo: { role: 'read', password, topics: ['alerts'], seesMasked: true },
      gina: { role: 'write', groups: ['shop-*'] },
    },
    masks: [{ topics: ['cust*'], fields: ['email', 'card.number'] }],
    proxy: {
      header: 'X-Forwarded-User',
      addresses: ['127.0.0.1'],
      others: 'read',
      groupsHeader: 'X-Forwarded-Groups',
      groupRoles: { staff: 'read', ops: 'administer' },
    },
  }
  await writeFile(join(folder, 'people.json'), JSON.stringify(settings))
  const { bootstrap: bootstrapServers, zooKeeperConnect: address } = brokers
  dashboard = new Dashboard(
    {
      cluster: 'vivarium',
      host: '127.0.0.1',
      port: 0,
      readOnly: false,
      bootstrapServers,
      servers: [{ name: 'server-1', address }],
      kafkaConnect: `http://127.0.0.1:${connectPort}`,
      peopleFile: join(folder, 'people.json'),
      auditFile: join(folder, 'audit.jsonl'),
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  origin = `http://127.0.0.1:${await dashboard.start()}`
})

after(async () => {
  await dashboard?.stop()
  connectWorker.close()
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
  const headers = {
    ...(['finn', 'gina'].includes(name) ? { 'x-forwarded-user': name } : login(name)),
    'content-type': 'application/json',
  }
  return fetch(`${origin}/api${path}`, { method, headers, ...json })
}

async function refusal(answer: Promise<Response>): Promise<string> {
  const response = await answer
  assert.equal(response.status, 403)
  return ((await response.json()) as { error: string }).error
}

test('a user logs in once, and stays logged in with a cookie that scripts cannot read', async () => {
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
  assert.equal(text, 'carl may not produce a record to shop-orders: that needs the role write')
  assert.equal((await send('ben', 'POST', '/topics/shop-orders/messages', message)).status, 201)
  await refusal(send('dora', 'POST', '/topics', topic))
  await refusal(send('dora', 'GET', '/znodes?path=/'))
  await refusal(send('dora', 'GET', '/audit'))
  assert.equal((await send('anna', 'POST', '/topics', topic)).status, 201)
})

test('a user who is limited to some topics and groups neither sees nor changes others', async () => {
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

test('masked fields cannot be read in any way by a user who lacks the permission to see them', async () => {
  const value =
    '{"email": "a@b.example", "total": 12345678901234567890, "cards": [{"card": {"number": "4711"}}]}'
  // The current time may contain the digits of the card number.
  const timestampMs = 1_700_000_000_000
  await producer.send([
    { topic: 'customers', key: 'c1', value, timestampMs },
    { topic: 'customers', key: 'c2', value: 'not JSON: a@b.example', timestampMs },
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

test('no response of any route contains a masked value, or depends on one', async () => {
  const secrets = ['S3CR3T-A', 'S3CR3T-Z']
  const wrappers = fc.constantFrom<(inner: unknown) => unknown>(
    inner => ({ 'shop.Card': inner }),
    inner => [inner],
    inner => JSON.stringify(inner),
  )
  const fields = fc.constantFrom<(secret: string) => unknown>(
    secret => ({ EMail: secret }),
    secret => ({ 'card.number': secret }),
    secret => ({ card: { 'shop.Card': { number: secret } } }),
  )
  const shapes = await fc.sample(fc.tuple(fields, fc.array(wrappers, { maxLength: 2 })), { numRuns: 20 })
  // The two partitions of each topic differ in nothing but the hidden values.
  const timestampMs = Date.now()
  await new Admin(client).createTopics(['cust-twins', 'twins-dlq'].map(name => ({ name, partitions: 2 })))
  for (const [partition, secret] of secrets.entries())
    for (const topic of ['cust-twins', 'twins-dlq'])
      await producer.send(
        shapes.map(([field, wraps]) => {
          const text = JSON.stringify(wraps.reduce((inner, wrap) => wrap(inner), field(secret)))
          const headers = [
            ['context', text],
            ['email', secret],
            ['__streams.errors.topic', 'cust-twins'],
            ['__streams.errors.message', `cannot parse ${secret}`],
          ] as const
          return { topic, partition, timestampMs, key: text, value: text, headers }
        }),
      )
  const ask = async (path: string, method = 'GET', body?: object) => {
    const headers = { 'x-forwarded-user': 'eve', 'content-type': 'application/json' }
    const response = await fetch(`${origin}/api${path}`, {
      method,
      headers,
      body: body ? JSON.stringify(body) : null,
    })
    const text = await response.text()
    const decoded = [...text.matchAll(/[\w+/]{8,}/g)].map(([word]) =>
      Buffer.from(word, 'base64').toString('latin1'),
    )
    assert.doesNotMatch([text, ...decoded].join(), /S3CR3T-/i, `${method} ${path}`)
    return text
  }
  const paths = ['EMail', 'card.number', 'key', 'value', 'headers', 'headers.email', 'size']
  const queries = fc.record(
    {
      from: fc.constantFrom('newest', 'oldest'),
      search: fc.constantFrom(
        'T-A',
        'EMail=x',
        'EMail < "S3CR3TM"',
        'headers.email.endsWith("A")',
        'value[headers.email] == 1',
        '***',
      ),
      columns: fc.subarray(paths).map(String),
      sort: fc.constantFrom(...paths),
      latest: fc.constant('true'),
      valueFormat: fc.constantFrom('raw', 'msgpack', 'int64'),
      keyFormat: fc.constantFrom('raw', 'msgpack'),
      as: fc.constantFrom('csv', 'jsonl'),
      download: fc.constant('true'),
    },
    { requiredKeys: [] },
  )
  const routes = new Set(
    createApi({} as never).routes.flatMap(({ method, path }) => (method === 'GET' ? path : [])),
  )
  for (const topic of ['cust-twins', 'twins-dlq']) {
    const pathOf = (route: string) => route.replace(':name', topic).replace(/:\w+/g, '0')
    for (const route of routes) await ask(pathOf(route))
    const reading = fc.constantFrom(...[...routes].filter(route => /\/(messages|export)/.test(route)))
    await fc.assert(
      fc.property(reading, queries, async (route, query) => {
        const [first, second] = await Promise.all(
          [0, 1].map(async partition => {
            const text = await ask(
              `${pathOf(route)}?${new URLSearchParams({ ...query, partition: `${partition}` })}`,
            )
            // The number of reports depends on speed, but the last one does not.
            const all = text.split('\n')
            const kinds = ['{"progress"', '{"notice"']
            const lines = [
              ...all.filter(line => !kinds.some(kind => line.startsWith(kind))),
              ...kinds.map(kind => all.findLast(line => line.startsWith(kind))),
            ]
            return lines.join().replace(/"partition":\d|(?<=twins,|dlq,)\d|\],?"?},{"messages":\[/g, '')
          }),
        )
        assert.equal(first, second)
      }),
      { numRuns: 60, examples: [['/topics/:name/messages', { search: 'T-A' }]] },
    )
    assert.match(await ask(`/topics/shop-orders/messages?also=${topic}`), /"isMasked":true/)
    const messages = [{ partition: 0, offset: 0 }]
    assert.match(
      await ask(`/topics/${topic}/copies`, 'POST', { to: 'failures', messages }),
      /hidden from you/,
    )
    let outcome = await ask(`/topics/${topic}/replays`, 'POST', { to: 'failures' })
    while (outcome.includes('"running"')) outcome = await ask(`/topics/${topic}/transfers`)
    assert.match(outcome, /hidden from you/)
  }
  assert.doesNotMatch(await ask('/topics/failures/messages'), /"offset"/)
})

test('the headers of a dead letter and patterns of topics do not lead a restricted user to other topics', async () => {
  await new Admin(client).createTopics([{ name: 'shop-dlq', partitions: 1 }])
  await producer.send([{ topic: 'shop-dlq', value: 'x', headers: [['__dlq.errors.topic', 'failures']] }])
  await refusal(send('ben', 'POST', '/topics/shop-dlq/replays', { to: 'failures' }))
  await send('ben', 'POST', '/topics/shop-dlq/replays', {})
  const outcome = async (name: string) => (await send(name, 'GET', '/topics/shop-dlq/transfers')).text()
  await until(
    async () => (await outcome('finn')) === '[]' && (await outcome('ben')).includes('failures is not open'),
    'no refusal',
  )
  await refusal(send('ben', 'GET', '/topics/shop-dlq/export?also=customers'))
  // "Find this key in other topics" searches all that are open to the user.
  await producer.send(['shop-copies', 'failures'].map(topic => ({ topic, key: 'trail', value: 'x' })))
  for (const route of ['messages', 'export']) {
    const found = await (await send('ben', 'GET', `/topics/shop-dlq/${route}?also=*&search=trail`)).text()
    assert.deepEqual(found.match(/"topic":"[^"]*"/g), ['"topic":"shop-copies"'], found)
  }
  await refusal(send('ben', 'POST', '/groups/shop-x/skip', { topic: 'customers', partition: 0, offset: 0 }))
  await send('anna', 'GET', '/topics/shop-dlq/messages')
  await until(async () => (await send('anna', 'GET', '/topics/dashboard-audit')).ok, 'no audit topic')
  assert.doesNotMatch(
    await (await send('carl', 'GET', '/topics/shop-dlq/messages?also=dashboard-*')).text(),
    /audit/,
  )
})

test('a restricted user silences only alerts about their own topics and groups, and changes nothing cluster-wide', async () => {
  const labels = {
    own: { group: 'shop-billing' },
    foreign: { topic: 'customers' },
    broker: { broker: 'broker-1' },
  }
  await producer.send(
    Object.entries(labels).map(([fingerprint, about]) => {
      const alert = {
        id: fingerprint,
        fingerprint,
        rule: 'Rule',
        state: 'firing',
        labels: about,
        annotations: { summary: fingerprint, advice: '', runbook: '' },
        startsAt: Date.now(),
        ts: Date.now(),
      }
      return { topic: 'alerts', key: fingerprint, value: JSON.stringify(alert) }
    }),
  )
  const silence = (name: string, key: string) => send(name, 'POST', '/silences', { key, minutes: 5 })
  await until(async () => (await silence('ben', 'own')).status === 201, 'the own alert cannot be silenced')
  for (const key of ['foreign', 'broker', 'Rule', 'maintenance broker-1']) {
    await refusal(silence('ben', key))
    assert.equal((await silence('dora', key)).status, 201)
    await refusal(send('ben', 'DELETE', `/silences/${key}`))
  }
  assert.equal((await send('ben', 'DELETE', '/silences/own')).status, 200)
  await refusal(send('gina', 'POST', '/topics/alert-silences/messages', { key: 'Rule', value: '{}' }))
  assert.match(
    await refusal(send('finn', 'PUT', '/access/users/finn', { password: 'very secret' })),
    /whole cluster/,
  )
  await refusal(send('finn', 'DELETE', '/znodes?path=/config/topics/customers'))
})

test('a proxy can log users in', async () => {
  const ask = (user: string, method = 'GET') =>
    fetch(`${origin}/api/topics/shop-orders`, { method, headers: { 'x-forwarded-user': user } })
  assert.equal((await ask('somebody')).status, 200)
  assert.match(await refusal(ask('somebody', 'DELETE')), /^somebody may not delete topic shop-orders/)
  assert.match(await refusal(ask('eve', 'DELETE')), /needs the role administer/)
})

test('users of a proxy get the highest role of their groups, unless they are listed', async () => {
  await new Admin(client).createTopics([{ name: 'by-group', partitions: 1 }])
  const remove = (headers: Record<string, string>) =>
    fetch(`${origin}/api/topics/by-group`, { method: 'DELETE', headers })
  const removeAs = (user: string, groups: string) =>
    remove({ 'x-forwarded-user': user, 'x-forwarded-groups': groups })
  assert.equal((await remove({ 'x-forwarded-groups': 'ops' })).status, 401)
  assert.match(await refusal(removeAs('somebody', 'staff,devops,constructor')), /needs the role administer/)
  assert.match(await refusal(removeAs('eve', 'ops')), /needs the role administer/)
  assert.ok((await removeAs('somebody', 'staff, ops')).ok)
})

test('the audit log quotes no rejected record, and only real previews are left out of it', async () => {
  await fetch(`${origin}/api/topics/customers/import`, {
    method: 'POST',
    headers: login('dora'),
    body: '{"email": S3CR3T}',
  })
  await new Admin(client).createTopics([{ name: 'doomed', partitions: 1 }])
  await send('anna', 'POST', '/groups/previewed/offsets', {
    topic: 'doomed',
    to: 'earliest',
    isPreview: true,
  })
  await send('anna', 'DELETE', '/topics/doomed', { isPreview: true })
  const log = () => readFile(join(folder, 'audit.jsonl'), 'utf8')
  await until(async () => (await log()).includes('delete topic doomed'), 'the deletion is not in the log')
  assert.match(await log(), /"import records to customers","result":"failed"/)
  assert.doesNotMatch(await log(), /S3CR3T|previewed/)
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

test('the error of a connector is shown only to users who may see every record', async () => {
  const ts = Date.now()
  const fingerprint = 'c0ffee00c0ffee00'
  const value = JSON.stringify({
    id: fingerprint,
    fingerprint,
    rule: 'ConnectorFailed',
    state: 'firing',
    severity: 'critical',
    labels: { cluster: 'vivarium', connector: 'db' },
    annotations: { summary: `Task 0 of connector db has failed: ${trace}`, advice: '', runbook: '' },
    value: 1,
    ts,
    startsAt: ts,
    firedAt: ts,
    endsAt: null,
  })
  await producer.send(['alerts', 'alerts-history'].map(topic => ({ topic, key: fingerprint, value })))
  const read = async (name: string, path: string) => {
    let text = ''
    for await (const chunk of (await send(name, 'GET', path)).body!) {
      text += Buffer.from(chunk)
      if (path === '/live' && text.includes('\n\n')) break
    }
    return text
  }
  const incident = `/incidents/${fingerprint}-${ts}`
  const paths = [
    '/connectors',
    '/live',
    '/history/alerts',
    incident,
    `${incident}/status`,
    '/topics/alerts/messages',
  ]
  for (const path of paths) {
    await until(async () => (await read('dora', path)).includes('S3CR3T'), `${path} lacks the error`)
    for (const name of ['carl', 'hugo']) {
      const text = await read(name, path)
      // A restricted user gets no alert about a connector, except as a record of a topic that the limit names.
      const isShown = name === 'carl' || path === '/connectors' || path.startsWith('/topics')
      assert.ok(text.includes('***') === isShown && !text.includes('S3CR3T'), `${name} at ${path}: ${text}`)
    }
  }
})

test('an export of znodes that fails midway breaks off, and the audit log has the reason', async t => {
  t.mock.method(Znodes.prototype, 'export', async function* () {
    yield { path: '/zookeeper' }
    throw new Error('the connection was lost')
  })
  await assert.rejects(
    send('anna', 'GET', '/znodes/export?path=/zookeeper').then(response => response.text()),
  )
  const entry = /finish the export of znode \/zookeeper","result":"failed","reason":"the connection was lost/
  await until(async () => entry.test(await readFile(join(folder, 'audit.jsonl'), 'utf8')))
})
