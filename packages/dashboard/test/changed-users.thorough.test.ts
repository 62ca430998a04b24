import assert from 'node:assert/strict'
import { rename, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { hashPassword } from '@vivarium/platform/passwords'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import type { AuditEntry } from '../src/api/users.ts'
import { sources } from '../src/server/live/monitor-topics.ts'

const parts = new AsyncDisposableStack()
let brokers: InspectableCluster
let producer: Producer
let topics: Admin
let origin: string
let version = 0

const proxy = {
  header: 'X-User',
  addresses: ['127.0.0.1'],
  groupsHeader: 'X-Groups',
  groupRoles: { voilà: 'administer', staff: 'read' },
}
const as = (name: string, groups = '') => ({ 'x-user': name, 'x-groups': groups })
const basic = (name: string) => ({ authorization: `Basic ${btoa(`${name}:secret`)}` })
const get = (path: string, headers: Record<string, string>) => fetch(`${origin}/api${path}`, { headers })

/** Replaces the users file, and waits until the dashboard has read it. */
async function setUsers(people: object, rest: object = {}): Promise<void> {
  const [path, marker] = [join(brokers.folder, 'people.json'), `marker-${++version}`]
  await writeFile(
    `${path}.new`,
    JSON.stringify({ people: { ...people, [marker]: { role: 'read' } }, proxy, ...rest }),
  )
  await utimes(`${path}.new`, version, version)
  await rename(`${path}.new`, path)
  if (origin !== undefined) await until(async () => (await get('/topics', as(marker))).ok)
}

before(async () => {
  brokers = parts.use(await InspectableCluster.start(1))
  const client = parts.use(new Cluster({ bootstrapServers: brokers.bootstrap }))
  producer = parts.adopt(new Producer(client), own => own.stop())
  const names = ['orders', 'salaries', 'alerts-raised', ...sources.map(({ topic }) => topic)]
  topics = new Admin(client)
  await topics.createTopics(names.map(name => ({ name, partitions: 1 })))
  await setUsers({})
  const dashboard = new Dashboard(
    {
      cluster: 'vivarium',
      host: '127.0.0.1',
      port: 0,
      readOnly: false,
      bootstrapServers: brokers.bootstrap,
      servers: [{ name: 'server-1', address: brokers.zooKeeperConnect }],
      peopleFile: join(brokers.folder, 'people.json'),
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  parts.defer(() => dashboard.stop())
  origin = `http://127.0.0.1:${await dashboard.start()}`
})

after(() => parts.disposeAsync())

/** Opens a streaming response, and resolves when its first part has arrived. */
async function open(path: string, headers: Record<string, string>) {
  const response = await get(path, headers)
  assert.equal(response.status, 200)
  const stream = { text: '', hasEnded: false }
  const end = () => {
    stream.hasEnded = true
  }
  const write = (part: string) => {
    stream.text += part
  }
  response.body!.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write })).then(end, end)
  await until(() => stream.text !== '')
  return stream
}

const tail = '/topics/orders/messages?from=live'

test('a change of the users file ends the streams that it forbids, and no others', async () => {
  const [password, other] = [await hashPassword('secret'), await hashPassword('other')]
  const [read, administer] = [{ role: 'read' }, { role: 'administer' }]
  const bystander = { ...read, password }
  await setUsers({ bystander, removed: read, renewed: bystander, narrowed: read, demoted: administer })
  const forbidden = await Promise.all([
    open(tail, as('removed')),
    open('/live', as('removed')),
    open(tail, basic('renewed')),
    open('/topics/salaries/messages?from=live', as('narrowed')),
    open(`${tail}&also=sal*`, as('narrowed')),
    open('/live', as('demoted')),
    open(tail, as('member', 'staff')),
  ])
  const allowed = await Promise.all(
    [basic('bystander'), as('narrowed'), as('demoted')].map(user => open(tail, user)),
  )
  const page = await open('/live', basic('bystander'))
  await producer.send([{ topic: 'orders', value: 'row-1' }])
  await setUsers(
    {
      bystander,
      renewed: { ...read, password: other },
      narrowed: { ...read, topics: ['orders'] },
      demoted: read,
    },
    { proxy: { ...proxy, groupRoles: {} } },
  )
  await until(() => forbidden.every(({ hasEnded }) => hasEnded))
  await producer.send([{ topic: 'orders', value: 'row-2' }])
  await until(() => allowed.every(({ text }) => text.includes('row-2')))
  for (const { text } of allowed) assert.deepEqual(text.match(/row-\d/g), ['row-1', 'row-2'])
  assert.equal(page.hasEnded, false)
})

test('a rejected users file is shown to administrators and raises an alert, until it is corrected', async () => {
  const people = { boss: { role: 'administer' }, will: { role: 'read' } }
  await setUsers(people)
  const [ofBoss, ofWill] = await Promise.all([open('/live', as('boss')), open('/live', as('will'))])
  const raised = async () => (await get('/topics/alerts-raised/messages', as('boss'))).text()
  assert.doesNotMatch(ofBoss.text + (await raised()), /usersFileProblem|UsersFileRejected/)
  const rejected = { people: { boss: people.boss, temp: { role: 'read', topics: [''] } }, proxy }
  await writeFile(join(brokers.folder, 'people.json'), JSON.stringify(rejected))
  await until(() => /"usersFileProblem":"[^"]*people\.temp\.topics/.test(ofBoss.text))
  await until(async () => /UsersFileRejected/.test(await raised()))
  assert.doesNotMatch(ofWill.text + (await open('/live', as('will'))).text, /usersFileProblem/)
  await setUsers(people)
  assert.doesNotMatch((await open('/live', as('boss'))).text, /usersFileProblem/)
  await until(async () => /isResolved\\":true/.test(await raised()))
})

test('a new mask applies to a live tail that is open', async () => {
  const people = { anna: { role: 'read' }, boss: { role: 'read', seesMasked: true } }
  await setUsers(people)
  const [masked, clear, page] = await Promise.all([
    open(tail, as('anna')),
    open(tail, as('boss')),
    open('/live', as('anna')),
  ])
  await setUsers(people, { masks: [{ topics: ['orders'], fields: ['card'] }] })
  await until(() => page.hasEnded)
  await producer.send([{ topic: 'orders', value: '{"card":"4111-x","item":"tea"}' }])
  await until(() => masked.text.includes('tea') && clear.text.includes('4111-x'))
  assert.doesNotMatch(masked.text, /4111-x/)
})

test('a polled live tail is only for its user, gets new masks, and ends with the access to one of its topics', async () => {
  const people = { anna: { role: 'read' }, ben: { role: 'read' } }
  await setUsers(people)
  const start = async (query: string) => {
    let text = await (await get(`${tail}&isPolled=true${query}`, as('anna'))).text()
    const path = `/topics/orders/scans/${/"more":"([^"]+)"/.exec(text)![1]}`
    const read = async () => {
      text += await (await get(path, as('anna'))).text()
      return text
    }
    await until(async () => (await read()).includes('progress'))
    return { path, read }
  }
  const [allowed, forbidden] = [await start(''), await start('&also=sal*')]
  assert.equal((await get(allowed.path, as('ben'))).status, 404)
  const masks = [{ topics: ['orders'], fields: ['card'] }]
  await setUsers({ ...people, anna: { role: 'read', topics: ['orders'] } }, { masks })
  await until(async () => (await get(forbidden.path, as('anna'))).status === 404)
  await producer.send([{ topic: 'orders', value: '{"card":"4111-y","item":"rice"}' }])
  await until(async () => (await allowed.read()).includes('rice'))
  assert.doesNotMatch(await allowed.read(), /4111-y/)
})

test('the replay of a removed user is cancelled', async () => {
  const admin = { role: 'administer' }
  await setUsers({ admin, ben: { role: 'write' } })
  await producer.send(Array.from({ length: 5_000 }, () => ({ topic: 'salaries', value: 'x' })))
  // The replay cannot finish while its target refuses writes.
  await brokers.startBroker(1)
  await until(() => brokers.brokers.values().every(({ metadata }) => metadata.broker(1, 'PLAINTEXT') != null))
  await topics.createTopics([
    { name: 'copies', partitions: 1, replicationFactor: 2, configs: { 'min.insync.replicas': '2' } },
  ])
  await brokers.stopBroker(1)
  const page = await open('/live', as('ben'))
  const started = await fetch(`${origin}/api/topics/salaries/replays`, {
    method: 'POST',
    headers: { ...as('ben'), 'content-type': 'application/json' },
    body: JSON.stringify({ where: { from: 'oldest' }, to: 'copies' }),
  })
  assert.equal(started.status, 202, await started.text())
  await setUsers({ admin })
  await until(() => page.hasEnded)
  await topics.alterConfigs({ type: 'topic', name: 'copies' }, { 'min.insync.replicas': '1' })
  let end: AuditEntry | undefined
  await until(async () => {
    const entries = (await (await get('/audit', as('admin'))).json()) as AuditEntry[]
    end = entries.find(({ action }) => /^replay \d+ records/.test(action))
    return end !== undefined
  })
  assert.deepEqual([end!.person, end!.result, end!.reason], ['ben', 'failed', 'cancelled'])
})

test('a proxy’s names and groups match in UTF-8 and in Latin-1', async () => {
  const inUtf8 = (text: string) => Buffer.from(text).toString('latin1')
  const restricted = { role: 'read', topics: ['orders'] }
  // An earlier release needed the garbled spelling, so a file may have it.
  const people = {
    jörg: restricted,
    李: restricted,
    [inUtf8('rené')]: restricted,
    boss: { role: 'administer' },
  }
  await setUsers(people, { proxy: { ...proxy, others: 'read' } })
  const statusOf = async (path: string, name: string, groups?: string) =>
    (await get(path, as(name, groups))).status
  for (const name of [inUtf8('jörg'), 'jörg', inUtf8('李'), inUtf8('rené')])
    assert.deepEqual(
      [await statusOf('/topics/orders', name), await statusOf('/topics/salaries', name)],
      [200, 403],
    )
  assert.equal(await statusOf('/topics/salaries', inUtf8('jürg')), 200)
  assert.equal(await statusOf('/audit', inUtf8('\ufeffboss')), 403)
  for (const groups of [inUtf8('staff, voilà'), 'staff, voilà'])
    assert.equal(await statusOf('/audit', 'new', groups), 200)
})
