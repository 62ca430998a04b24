// The dashboard keeps the cluster from visitors without a token, from restricted users, and from ended sessions.
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import type { AlertRecord } from '@vivarium/monitor'
import { topics } from '@vivarium/monitor/internal/client'
import { createLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { hashPassword } from '@vivarium/platform/passwords'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import type { AuditEntry } from '../src/api/users.ts'
import { createApi } from '../src/server/api.ts'
import type { DashboardConfig } from '../src/server/config.ts'
import { sources } from '../src/server/live/monitor-topics.ts'

const parts = new AsyncDisposableStack()
after(() => parts.disposeAsync())
const folder = parts.use(await temporaryFolder())
const brokers = parts.use(
  await InspectableCluster.start(1, [
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'super.users=User:ANONYMOUS',
  ]),
)
const client = parts.use(new Cluster({ bootstrapServers: brokers.bootstrap }))
const admin = new Admin(client)
const producer = parts.adopt(new Producer(client), own => own.stop())
const [tokenFile, peopleFile, auditFile] = ['token', 'people.json', 'audit.jsonl'].map(name =>
  join(folder.path, name),
) as [string, string, string]

await admin.createTopics(
  ['shop-orders', 'salaries', ...sources.map(({ topic }) => topic)].map(name => ({ name, partitions: 1 })),
)
const people = {
  anna: { role: 'administer', password: await hashPassword('correct horse') },
  vera: { role: 'administer', topics: ['shop-*'], groups: ['shop-*'] },
  tom: { role: 'read', topics: ['*-orders', '*-lag'], groups: ['*'] },
}
await writeFile(peopleFile, JSON.stringify({ people, proxy: { header: 'X-User', addresses: ['127.0.0.1'] } }))

async function startDashboard(config: Partial<DashboardConfig>) {
  const lines: string[] = []
  const log = createLog({ layout: ({ message }) => message, sink: line => lines.push(line), wallMs: () => 0 })
  const dashboard = new Dashboard(
    {
      cluster: 'vivarium',
      host: '127.0.0.1',
      port: 0,
      readOnly: false,
      bootstrapServers: brokers.bootstrap,
      servers: [{ name: 'server-1', address: brokers.zooKeeperConnect }],
      tokenFile,
      ...config,
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log },
  )
  const origin = `http://127.0.0.1:${await dashboard.start()}`
  return { origin, lines, [Symbol.asyncDispose]: () => dashboard.stop() }
}

const { origin } = parts.use(await startDashboard({ peopleFile, auditFile }))

/** Returns the reply to a request, or the first event of an endless one. */
async function ask(user: string, path: string, method = 'GET', body?: object): Promise<string> {
  const headers = { 'x-user': user, 'content-type': 'application/json' }
  const response = await fetch(origin + path, { method, headers, body: body ? JSON.stringify(body) : null })
  if (!response.headers.get('content-type')?.includes('event-stream')) return response.text()
  let text = ''
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk
    if (text.includes('\n\n')) break
  }
  return text
}

const grant = (resourceType: string, resourceName: string, patternType = 'LITERAL') => ({
  resourceType,
  resourceName,
  patternType,
  principal: 'User:app',
  operation: 'READ',
  permissionType: 'ALLOW',
})

test('a dashboard with credentials or a public URL asks for its token, and does not log it', async () => {
  const statusOf = async (at: string, headers = {}) => (await fetch(`${at}/api/topics`, { headers })).status
  for (const config of [
    { publicUrl: 'https://tools.example.com/' },
    { zookeeper: { sasl: { username: 'anna', password: 'secret' } } },
    { schemaRegistry: 'http://anna:secret@127.0.0.1:1' },
  ]) {
    await using dashboard = await startDashboard(config)
    const token = (await readFile(tokenFile, 'utf8')).trim()
    assert.equal(await statusOf(dashboard.origin), 401)
    assert.equal(await statusOf(dashboard.origin, { authorization: `Bearer ${token}` }), 200)
    assert.ok(dashboard.lines.join().includes(tokenFile) && !dashboard.lines.join().includes(token))
  }
  await using open = await startDashboard({})
  assert.equal(await statusOf(open.origin), 200)
})

const startsAt = Date.now()

/** Publishes what the monitor writes in free text: logs, changes, alerts and silences. Returns the ids of the incidents. */
async function publishFreeText(): Promise<string[]> {
  const ts = Date.now()
  const stuck = (topic: string) => ({ topics: [topic], record: { topic, partition: 0, offset: 0 } })
  const alerts = [
    ['UnderReplicated', {}, 'salaries-0 lacks replicas'],
    ['WritesRejected', { topic: 'salaries' }, 'Topic salaries rejects writes'],
    ['WritesRejected', { topic: 'shop-orders' }, 'Topic shop-orders rejects writes'],
    ['NewDeadLetters', { topic: 'shop-dlq' }, 'Dead letters, from salaries', { topics: ['salaries'] }],
    ['GroupEmpty', { group: 'salaries-app' }, 'Group salaries-app has no members'],
    ['ConsumerLag', { group: 'shop-app' }, 'Group shop-app waits behind a transaction in salaries-0'],
    ['ConsumerStuck', { group: 'shop-app' }, 'Group shop-app is stuck in salaries-0', stuck('salaries')],
    [
      'ConsumerStuck',
      { group: 'shop-web' },
      'Group shop-web is stuck in shop-orders-0',
      stuck('shop-orders'),
    ],
  ] as const
  const records = alerts.flatMap(([rule, labels, summary, facts], index) => {
    const [fingerprint, annotations] = [`a${index}`, { summary, advice: summary, runbook: '' }]
    const times = { ts, startsAt, firedAt: ts, endsAt: null }
    const alert = { id: fingerprint, fingerprint, rule, labels, annotations, facts, ...times }
    const value = JSON.stringify({ ...alert, state: 'firing', severity: 'critical', value: 1 })
    return [topics.alerts, topics.history].map(topic => ({ topic, key: fingerprint, value }))
  })
  const silence = JSON.stringify({ until: ts + 600_000, note: 'salaries is being moved' })
  const keys = ['a1', 'ConsumerStuck', 'match topic=salaries&topic=shop-orders']
  const entry = {
    ts,
    server: 'broker-0',
    level: 'ERROR',
    logger: 'kafka.log',
    message: 'salaries-0 is damaged',
  }
  const changes = [
    { kind: 'topic', name: 'salaries', text: 'retention.ms of salaries has changed' },
    { kind: 'topic', name: 'shop-orders', text: 'retention.ms of shop-orders has changed' },
    { kind: 'acl', name: 'shop-orders', text: 'ACL of group salaries', acl: grant('GROUP', 'salaries') },
  ].map(change => ({ ts, key: 'retention.ms', ...change }))
  const none = { count: 0, names: [] }
  const sample = {
    ...{ ts, cluster: 'vivarium', brokers: [], topics: 2, partitions: 2, written: 0, changes },
    ...{ offline: none, underReplicated: none, underMinIsr: none },
    deadLetters: [{ topic: 'shop-dlq', source: 'salaries', ts }],
  }
  await producer.send([
    ...records,
    ...keys.map(key => ({ topic: topics.silences, key, value: silence })),
    { topic: topics.brokerLogs, key: 'broker-0', value: JSON.stringify(entry) },
    { topic: topics.brokers, key: 'vivarium', value: JSON.stringify(sample) },
  ])
  return alerts.map((_, index) => `a${index}-${startsAt}`)
}

test('no route names a closed topic or group to a restricted user', async () => {
  const places = ['shop-orders', 'salaries'].map(topic => ({ topic, partition: 0, offset: 0 }))
  await producer.send(places.map(({ topic }) => ({ topic, key: 'key', value: 'value' })))
  for (const group of ['shop-app', 'salaries-app']) await admin.alterConsumerGroupOffsets(group, places)
  const acls = [
    ...['shop-orders', 'salaries', '*'].map(name => grant('TOPIC', name)),
    ...['shop', 'salaries-'].map(name => grant('TOPIC', name, 'PREFIXED')),
    grant('GROUP', 'salaries-app'),
  ]
  assert.match(await ask('anna', '/api/access/acls', 'POST', { acls }), /done/)
  const closed = { topic: 'salaries', partition: 0, offset: 0 }
  const sample = (group: string) => ({
    ...{ ts: Date.now(), cluster: 'vivarium', group, state: 'Empty', members: 0, lag: 2, verdict: 'stuck' },
    topicLags: places.map(({ topic }) => ({ topic, lag: 1 })),
    stuck: places,
    waitsFor: closed,
    spread: { partitions: 2, largest: { ...closed, lag: 1 } },
    lagging: ['salaries'],
    unsubscribed: ['salaries'],
    singleRecords: ['salaries-0@0'],
    lost: { records: 1, topics: ['salaries'], ts: Date.now(), waitedMs: 1 },
  })
  await producer.send(
    ['shop-app', 'salaries-app'].map(key => ({
      topic: topics.groups,
      key,
      value: JSON.stringify(sample(key)),
    })),
  )
  const incidents = await publishFreeText()
  const leaky = [
    ...['/api/access', '/api/groups/shop-app', '/api/lag', '/api/live', '/metrics'],
    ...['/api/history/alerts', '/api/history/events', `/api/incidents/a2-${startsAt}`],
  ]
  await until(async () => /salaries/.test(await ask('anna', '/api/logs/entries')), 'the logs are missing')
  await until(async () => /retention.ms of shop-orders/.test(await ask('vera', '/api/history/events')))
  await until(async () => /is being moved/.test(await ask('anna', '/api/live')))
  for (const path of leaky) {
    await until(async () => /salaries/.test(await ask('anna', path)), `an administrator sees all at ${path}`)
    await until(async () => /shop-orders/.test(await ask('vera', path)), `open names stay at ${path}`)
  }
  const routes = createApi({} as never).routes
  for (const [method, route] of new Set(routes.map(({ method, path }) => `${method} ${path}`))
    .values()
    .map(text => text.split(' ') as [string, string])) {
    // A deletion gets a name that does not exist, so that the other routes still have something to show.
    const names =
      method === 'DELETE'
        ? ['shop-none']
        : ['shop-orders', 'shop-app', '0', ...(route.startsWith('/incidents') ? incidents : [])]
    for (const name of names) {
      const path = `/api${route.replace(/:\w+/g, name)}?path=/brokers/topics&internal=true&goal=size`
      assert.doesNotMatch(
        await ask('vera', path, method, method === 'GET' ? undefined : {}),
        /salaries/,
        path,
      )
    }
  }
  for (const path of [...leaky, '/api/live?brief=true'])
    assert.doesNotMatch(await ask('vera', path), /salaries/)
  for (const path of ['/api/topics/consumer-lag/messages', '/api/topics/shop-orders/messages?also=*'])
    assert.doesNotMatch(await ask('tom', path), /salaries/)
  const alerts = JSON.parse(await ask('vera', '/api/history/alerts')) as AlertRecord[]
  assert.deepEqual(alerts.map(({ annotations }) => annotations.summary).sort(), [
    'Group shop-app has the alert ConsumerLag',
    'Group shop-app makes no progress: 1 record is waiting',
    'Group shop-web is stuck in shop-orders-0',
    'Topic shop-dlq has the alert NewDeadLetters',
    'Topic shop-orders rejects writes',
  ])
  assert.match(await ask('vera', '/api/live'), /"key":"ConsumerStuck"/)
  const shown = JSON.parse(await ask('vera', '/api/access')).acls as { resourceName: string }[]
  assert.deepEqual(shown.map(({ resourceName }) => resourceName).sort(), ['*', 'shop', 'shop-orders'])
})

test('a logout ends that session and its open pages, also for a restarted dashboard, and no other', async () => {
  const logIn = async () => {
    const body = new URLSearchParams({ name: 'anna', password: 'correct horse' })
    const response = await fetch(origin, { method: 'POST', body, redirect: 'manual' })
    return { cookie: response.headers.get('set-cookie')!.split(';')[0]! }
  }
  const [ended, other] = [await logIn(), await logIn()]
  const live = await fetch(`${origin}/api/live`, { headers: ended })
  const closing = assert.rejects(live.text())
  await fetch(`${origin}/logout`, { method: 'POST', headers: ended, redirect: 'manual' })
  await closing
  await using restarted = await startDashboard({ peopleFile })
  for (const at of [origin, restarted.origin]) {
    assert.equal((await fetch(`${at}/api/topics`, { headers: ended })).status, 401)
    assert.equal((await fetch(`${at}/api/topics`, { headers: other })).status, 200)
  }
})

test('the audit log keeps a whole change, finds old entries, and notes a repeated refusal once', async () => {
  const search = async (text: string) =>
    JSON.parse(await ask('anna', `/api/audit?search=${text}`)) as AuditEntry[]
  for (let count = 0; count < 3; count++) await ask('vera', '/api/topics/polled')
  const acls = Array.from({ length: 100 }, (_, index) => grant('TOPIC', `granted-${index}-end`))
  await ask('anna', '/api/access/acls', 'POST', { acls })
  await until(async () => (await search('granted-99-end')).length === 1, 'the last grant is in the log')
  const value = JSON.stringify({ ts: 1, person: 'ben', address: '', action: 'log in', result: 'done' })
  await producer.send(Array.from({ length: 6_000 }, () => ({ topic: 'dashboard-audit', key: null, value })))
  assert.equal((await search('polled')).length, 1)
  assert.equal((await search('')).length, 300)
})
