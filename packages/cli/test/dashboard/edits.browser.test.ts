// An edit changes only what the user has touched, a list says where it ends, and what we can undo, the page can undo.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { openAcl, ZooKeeper } from '@vivarium/zookeeper-client'
import type { Page } from 'playwright-core'
import { readClusterFile } from '../../src/local-cluster/cluster-file.ts'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { RunningCluster } from '../running-cluster.ts'
import { allPages, untilLoaded } from './all-pages.ts'

const parts = new AsyncDisposableStack()
const longDefault = '9007199254740993123'
const avro = (fields = '') =>
  `{"type":"record","name":"Visit","fields":[{"name":"id","type":"long","default":${longDefault}}${fields}]}`
const protobuf = 'syntax = "proto3"; message Customer { string id = 1; } message Order { string id = 1; }'
let cluster: RunningCluster
let kafka: Cluster
let admin: Admin
let zookeeper: ZooKeeper
let registry: RegistryClient
let page: Page
let origin: string

before(async () => {
  if (skip) return
  cluster = parts.use(await RunningCluster.startWithoutTimingAlerts('--servers', '1', '--brokers', '1'))
  origin = `http://127.0.0.1:${cluster.dashboardPort}`
  kafka = parts.use(new Cluster({ bootstrapServers: cluster.bootstrapServers[0]! }))
  admin = new Admin(kafka)
  zookeeper = parts.use(new ZooKeeper({ connect: `127.0.0.1:${cluster.zookeeperPort}`, acl: openAcl }))
  const { address } = readClusterFile(cluster.folder)!.processes.find(({ role }) => role === 'registry')!
  registry = new RegistryClient(`http://127.0.0.1:${address!.port}`)
  await admin.createTopics(['orders', 'visits'].map(name => ({ name, partitions: 3 })))
  await registry.register('visits-value', { schema: avro() })
  const id = await registry.register('orders-value', { schema: protobuf, schemaType: 'PROTOBUF' })
  await using producer = new Producer(kafka)
  // An `Order` with a field that its schema lacks, in a partition that its key does not select.
  const value = Buffer.of(0, 0, 0, 0, id, 2, 2, 0x0a, 1, 0x37, 0x10, 5)
  for (const partition of [1, 2]) await producer.send([{ topic: 'orders', partition, key: 'a\r\nb', value }])
  await admin.alterConsumerGroupOffsets('shop', [{ topic: 'orders', partition: 1, offset: 0 }])
  await admin.alterClientQuotas({ user: 'anna' }, { producer_byte_rate: 1_234_567 })
  await zookeeper.create('/app', 'a=1\r\nb=2\r\n')
  page = await openPage(parts.use(await launchBrowser()), {
    viewport: { width: 1280, height: 900 },
    timezoneId: 'Europe/Berlin',
  })
})

after(() => parts.disposeAsync())

const dialog = () => page.getByRole('dialog')
const button = (name: string) => page.getByRole('button', { name, exact: true })
const submit = () => dialog().locator('button[type=submit]')
const closed = () => dialog().waitFor({ state: 'detached' })
const dataOf = async (path: string) => String((await zookeeper.getData(path)).data)

async function openDialog(path: string, name: string): Promise<void> {
  await page.goto(origin + path)
  await button(name).first().click()
}

/** The configurations, quotas, users and schemas, and the application's znode. */
async function stored(): Promise<unknown> {
  const znodes = ['/app', '/config']
  for (const path of znodes)
    for (const child of (await zookeeper.getChildren(path)).children) znodes.push(`${path}/${child}`)
  const own = znodes.filter(path => !path.startsWith('/config/changes')).sort()
  return [
    await Promise.all(own.map(async path => [path, await dataOf(path), (await zookeeper.getAcl(path)).acl])),
    await registry.versions('visits-value'),
  ]
}

test('every form that is opened and saved unchanged leaves the stored bytes as they were', {
  skip,
}, async () => {
  /** These dialogs ask to confirm an action, and edit nothing. */
  const commands = /^(Produce|Delete.*|Reset offsets|Skip.*|Add partitions|Start|Silence|Drain|Export|Copy)$/
  for (const topic of ['alerts-raised', 'zookeeper-clients'])
    await cluster.until(
      `the monitor creates ${topic}`,
      async () => (await zookeeper.exists(`/config/topics/${topic}`)) !== null,
    )
  const before = await stored()
  const opened = new Set<string>()
  const paths = [
    '/topics/orders',
    '/groups/shop',
    '/brokers/broker-0',
    '/schemas/visits-value',
    '/zookeeper/tree?path=/app',
  ]
  for await (const path of allPages(page, origin, paths)) {
    const openers = page.locator('main button[aria-haspopup=dialog]:enabled')
    for (const text of new Set(await openers.allTextContents())) {
      await openers.filter({ hasText: text }).first().click()
      await untilLoaded(page)
      const action = (await submit().allTextContents())[0] ?? ''
      opened.add(`${path} ${action}`)
      if (action !== '' && !commands.test(action) && (await submit().isEnabled())) await submit().click()
      else await page.keyboard.press('Escape')
      await closed()
      assert.deepEqual(await stored(), before, `${text} on ${path}`)
    }
  }
  for (const form of [
    '/topics/orders/settings Save',
    '/brokers/broker-0/settings Save',
    '/access Set quota',
    '/zookeeper/tree?path=/app Save',
    '/schemas/visits-value Register',
  ])
    assert.ok(opened.has(form), `${form} is not among ${[...opened]}`)
})

test('a quota form shows the present values, and leaves the other quota alone', { skip }, async () => {
  await openDialog('/access', 'Set quota …')
  await dialog().getByLabel('Name').fill('anna ')
  assert.equal(await dialog().getByLabel('Produce quota').inputValue(), '1.234567')
  await dialog().getByLabel('Fetch quota').fill('4.1')
  await submit().click()
  await closed()
  const [quota] = await admin.describeClientQuotas()
  assert.deepEqual(quota!.limits, { producer_byte_rate: 1_234_567, consumer_byte_rate: 4_100_000 })
})

test('a schema keeps the digits of its default, and an earlier version is not reported as registered', {
  skip,
}, async () => {
  await openDialog('/schemas/visits-value', 'Change schema')
  const field = dialog().getByRole('textbox')
  await field.fill(
    (await field.inputValue()).replace('"fields": [', '"fields": [{"name":"n","type":"int","default":0},'),
  )
  await submit().click()
  await closed()
  assert.match((await registry.version('visits-value', 2))!.schema, new RegExp(longDefault))
  await openDialog('/schemas/visits-value', 'Change schema')
  await field.fill(avro())
  await submit().click()
  await shows(dialog(), 'Nothing was registered, because version 1 is this very schema')
})

test('a record is produced again with its bytes and to its partition, and never without its schema', {
  skip,
}, async () => {
  for (const partition of [1, 2]) {
    await openDialog(`/topics/orders?open=${partition}:0`, 'Produce again …')
    await shows(dialog(), 'Encode as Protocol Buffers: Order')
    await submit().click()
    await closed()
  }
  const found: string[] = []
  for await (const records of readTopics(kafka, [{ topic: 'orders', last: 10 }], { untilEnd: true }))
    for (const { partition, key, value } of records)
      found.push(`${partition} ${key?.toString('hex')} ${value?.toString('hex')}`)
  const [first, second, third, fourth] = found.sort()
  assert.deepEqual([second, fourth, found.length], [first, third, 4])

  await page.route('**/api/topics/visits/schemas', route => route.fulfill({ status: 502, body: '' }))
  await openDialog('/topics/visits', 'Produce record')
  await shows(dialog(), 'It is unknown whether visits has a schema')
  assert.ok(await submit().isDisabled())
  await dialog().getByLabel('Produce without a schema').check()
  assert.ok(await submit().isEnabled())
  await page.unrouteAll()
})

test('a reset to a time uses the zone of the record browser, and counts the records of uncommitted partitions', {
  skip,
}, async () => {
  await page.goto(`${origin}/topics/orders?latest=true`)
  await page.getByLabel('Time zone').selectOption('Asia/Tokyo')
  await page.goto(`${origin}/groups/shop`)
  await shows(page, 'The group has never committed orders-2, so it is unknown whether it has read')
  await keepPicture(page, 'group-unknown')
  await button('Reset offsets …').click()
  await dialog().getByLabel('Partition').selectOption('2')
  await dialog().getByLabel('Reset to').selectOption('latest')
  await shows(dialog(), /without a committed offset will get one, which skips up to \d records?/)
  await dialog().getByLabel('Reset to').selectOption('time')
  const request = page.waitForRequest(
    sent => sent.url().endsWith('/offsets') && sent.postDataJSON().to === 'time',
  )
  await dialog().getByLabel('Time, in Asia/Tokyo').fill('2026-03-01T09:00:07')
  assert.equal((await request).postDataJSON().at, Date.parse('2026-03-01T00:00:07Z'))
})

test('an edit of a znode keeps its CRLF, and does not overwrite a znode that was created again', {
  skip,
}, async () => {
  await openDialog('/zookeeper/tree?path=/app', 'Edit …')
  await zookeeper.delete('/app')
  await zookeeper.create('/app', 'theirs')
  await dialog().getByLabel('Data').fill('a=1\nb=3\n')
  await submit().click()
  await shows(dialog(), 'somebody else has created again /app')
  await shows(dialog().locator('del'), 'theirs')
  await keepPicture(page, 'znode-conflict')
  assert.equal(await dataOf('/app'), 'theirs')
  await button('Replace their version').click()
  await closed()
  assert.equal(await dataOf('/app'), 'a=1\r\nb=3\r\n')
})

test('an earlier version of a znode and a deleted subtree are restored', { skip }, async () => {
  await zookeeper.createRecursive('/shop/eu/limits', 'max=1')
  // These changes may share a millisecond.
  await Promise.all(['max=2', 'max=3'].map(data => zookeeper.setData('/shop/eu/limits', data)))
  await openDialog('/zookeeper/tree?path=/shop/eu/limits', 'Show earlier versions')
  await shows(page.locator('del'), 'max=2')
  await keepPicture(page, 'znode-history')
  await assertFits(page)
  assert.deepEqual(await barriers(page), [])
  await button('Restore the version before …').first().click()
  await submit().click()
  await closed()
  assert.equal(await dataOf('/shop/eu/limits'), 'max=2')

  await openDialog('/zookeeper/tree?path=/shop', 'Delete …')
  await dialog().getByLabel('To confirm').fill('/shop')
  await submit().click()
  await closed()
  await button('Show earlier versions').click()
  await page.getByRole('link', { name: '/shop', exact: true }).click()
  await shows(page, '/shop does not exist')
  await button('Restore …').click()
  await shows(dialog(), '3 znodes will return')
  assert.doesNotMatch((await dialog().textContent())!, /--at|--exact/)
  await keepPicture(page, 'znode-restore')
  await submit().click()
  await closed()
  assert.equal(await dataOf('/shop/eu/limits'), 'max=2')
  await button('Edit …').waitFor()
})

test('a protected znode stops an export and a deletion before they begin, and its history stays hidden', {
  skip,
}, async () => {
  await zookeeper.createRecursive('/mixed/open/child', 'x')
  await using owner = new ZooKeeper({ connect: `127.0.0.1:${cluster.zookeeperPort}` })
  await owner.addAuth('digest', 'owner:secret')
  const acl = [{ perms: 31, id: { scheme: 'auth', id: '' } }]
  for (const path of ['/mixed/secret', '/mixed/secret/key', '/gone'])
    await owner.create(path, 'password', { acl })
  await owner.delete('/gone')
  await openDialog('/zookeeper/tree?path=/mixed', 'Export')
  await shows(dialog(), 'Nothing was exported, because the dashboard may not read /mixed/secret')
  await openDialog('/zookeeper/tree?path=/mixed', 'Delete …')
  await dialog().getByLabel('To confirm').fill('/mixed')
  await submit().click()
  await shows(
    dialog(),
    'Nothing was deleted, because the dashboard may not list the children of /mixed/secret',
  )
  assert.equal(await dataOf('/mixed/open/child'), 'x')
  assert.equal((await fetch(`${origin}/api/znodes/history?path=/mixed/secret`)).status, 403)
  await page.goto(`${origin}/zookeeper/tree?path=/gone&history=true`)
  await shows(page, 'The dashboard may not read this version')
  const past = await (await fetch(`${origin}/api/znodes/history?path=/gone`)).text()
  assert.doesNotMatch(past, /password/)
  const [{ zxid: beforeZxid, ts }] = JSON.parse(past).changes
  const body = JSON.stringify({ path: '/gone', beforeZxid, ts, isPreview: true })
  const headers = { 'content-type': 'application/json' }
  assert.equal((await fetch(`${origin}/api/znodes/restore`, { method: 'POST', headers, body })).status, 403)
})

test('a filter finds any child of a znode, and the logs go on after 300 entries', { skip }, async () => {
  await zookeeper.create('/many')
  await zookeeper.multi(Array.from({ length: 1_100 }, (_, n) => ({ op: 'create', path: `/many/job-${n}` })))
  await page.goto(`${origin}/zookeeper/tree?path=/many`)
  await shows(page, 'The first 1,000 of 1,100')
  await page.getByRole('searchbox').fill('job-1099')
  await page.getByRole('link', { name: 'job-1099' }).waitFor()

  for (let n = 0; n < 400; n++) await cluster.logError('server-1', `Flood entry ${n}.`)
  await page.goto(`${origin}/logs?order=time&search=Flood`)
  await shows(page, 'Flood entry 399.')
  await button('Show older entries').click()
  await shows(page, 'Flood entry 0.')
})

test('the page of a deleted topic offers to undelete it', { skip }, async () => {
  await page.goto(`${origin}/topics/orders`)
  await admin.deleteTopics(['orders'])
  await shows(page, 'orders was deleted, but the brokers still keep its records')
  await button('Undelete orders').click()
  await submit().click()
  await shows(page, /records? in 3 partitions/)
})
