import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import {
  Admin,
  Cluster,
  GroupConsumer,
  type OutgoingRecord,
  Producer,
  readTopics,
  TransactionalProducer,
} from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import type { Browser, Page } from 'playwright-core'
import { longTimeouts } from '../../../test-support/src/long-timeouts.ts'
import { until } from '../../../test-support/src/until.ts'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { expose, publicUrl } from '../nginx.ts'

// The jobs that users do with records. Each view is checked on a desktop and on a phone.

const monitorTopics = [
  ...['zookeeper-logs', 'kafka-logs', 'zookeeper-metrics', 'kafka-metrics', 'consumer-lag'],
  ...['alerts', 'alerts-history', 'alert-silences'],
]
/** 250 orders, one a minute from this time on. */
const firstOrderMs = Math.floor(Date.now() / 86_400_000 - 1) * 86_400_000

let cluster: TestCluster
let client: Cluster
let producer: Producer
let dashboard: Dashboard
let browser: Browser
let page: Page
let origin: string

before(async () => {
  if (skip) return
  cluster = await startCluster({ brokers: 1, brokerSettings: longTimeouts })
  const { bootstrapServers } = cluster
  client = new Cluster({ bootstrapServers })
  producer = new Producer(client)
  for (const name of monitorTopics) await topicWith(name)
  const orders = Array.from({ length: 250 }, (_, n) => ({
    key: `order-${n}`,
    value: JSON.stringify({ amount: 50 + n, customer: { name: ['Ada', 'Grace', '=Edsger'][n % 3] } }),
    timestampMs: firstOrderMs + n * 60_000,
  }))
  await topicWith('orders', orders, 3)
  dashboard = new Dashboard(
    {
      cluster: 'vivarium',
      host: '127.0.0.1',
      port: 0,
      publicUrl,
      readOnly: false,
      bootstrapServers,
      servers: [{ name: 'server-1', address: cluster.zookeeperConnect }],
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  origin = await expose(await dashboard.start())
  browser = await launchBrowser()
  page = await openPage(browser, { viewport: { width: 1280, height: 800 }, timezoneId: 'Europe/Berlin' })
})

after(async () => {
  await browser?.close()
  await dashboard?.stop()
  producer?.stop()
  await client?.close()
  await cluster?.stop()
})

async function topicWith(
  topic: string,
  records: readonly Omit<OutgoingRecord, 'topic'>[] = [],
  partitions = 1,
) {
  await new Admin(client).createTopics([{ name: topic, partitions, replicationFactor: 1 }])
  if (records.length > 0) await producer.send(records.map(record => ({ ...record, topic })))
}

async function stored(topic: string): Promise<string[]> {
  const found: string[] = []
  for await (const records of readTopics(client, [{ topic, last: 1000 }], { untilEnd: true }))
    for (const { key, value, headers } of records) found.push(`${key} ${value} ${headers.join(' ')}`.trim())
  return found
}

async function open(path: string, width: number): Promise<void> {
  await page.setViewportSize({ width, height: 800 })
  await page.goto(origin + path)
}

/** Checks that the current view fits and is accessible at both widths. */
async function check(name: string): Promise<void> {
  const own = page.viewportSize()!
  for (const width of own.width === 400 ? [1280, 400] : [400, 1280]) {
    await page.setViewportSize({ ...own, width })
    await keepPicture(page, `records-${name}-${width}`)
    await assertFits(page)
    assert.deepEqual(await barriers(page), [], `${name} at ${width} px`)
  }
}

const button = (name: string) => page.getByRole('button', { name, exact: true })
const dialog = () => page.getByRole('dialog')
const rows = () => page.locator('tr.record')
const press = (name: string) => dialog().getByRole('button', { name, exact: true }).click()

test('records are filtered by an expression, shown as sorted columns, and the filter is saved', {
  skip,
}, async () => {
  await open('/topics/orders?search=amont>290', 1280)
  await shows(page, 'could not be evaluated for 250 records: Unknown variable: amont')
  await page.getByRole('searchbox').fill('amount>290')
  await shows(page, '9 found')
  await button('Columns …').click()
  await dialog().getByLabel('value', { exact: true }).uncheck()
  for (const name of ['amount', 'customer.name', 'size'])
    await dialog().getByLabel(name, { exact: true }).check()
  await press('Close')
  await button('amount').click()
  await button('amount').click()
  await rows().first().getByText('291', { exact: true }).waitFor()
  await check('columns')
  await button('More filters').click()
  await button('Saved filters …').click()
  await dialog().getByRole('textbox').fill('Large orders')
  await press('Save')
  await open('/topics/orders?limit=3', 400)
  await button('More filters').click()
  await button('Saved filters …').click()
  await check('saved')
  await page.getByRole('link', { name: 'Large orders' }).click()
  await rows().first().getByText('291', { exact: true }).waitFor()
})

test('records between two times are found in a chosen time zone', { skip }, async () => {
  await open('/topics/orders?limit=12', 400)
  await button('More filters').click()
  await page.getByLabel('Time zone').selectOption('Asia/Tokyo')
  const day = new Date(firstOrderMs).toISOString().slice(0, 10)
  await page.getByLabel('Start time').fill(`${day}T09:10`)
  await page.getByLabel('End time').fill(`${day}T09:13`)
  await shows(page, /^3 found/)
  await rows().last().getByText(`${day} 09:10:00`).click()
  await shows(page.locator('.opened'), 'order-10')
  await check('times')
})

test('all matches are exported as CSV, and the file is imported', { skip }, async () => {
  await topicWith('orders-copy')
  await open('/topics/orders?limit=5&columns=key,customer.name', 1280)
  await shows(page, '5 of up to 250')
  await button('Export …').click()
  await dialog().getByLabel('File format').selectOption('csv')
  const downloading = page.waitForEvent('download')
  await press('Export')
  const buffer = await readFile(await (await downloading).path())
  assert.equal(buffer.toString().trim().split('\r\n').length, 251)
  assert.match(buffer.toString(), /,'=Edsger\r\n/)
  await shows(page, 'Exported 250 records.')
  await open('/topics/orders-copy', 400)
  await button('Import …').click()
  const choose = (name: string, content: Buffer) =>
    dialog().getByLabel('File').setInputFiles({ name, mimeType: 'text/plain', buffer: content })
  await choose('bad.jsonl', Buffer.from(`{"value": 1}\nnonsense\n${'x'.repeat(8e6)}`))
  await shows(dialog(), 'line 2: not valid JSON')
  await choose('readings.csv', Buffer.from('sensor,value\na,21'))
  await shows(dialog(), 'Left out: "sensor"')
  await choose('orders.csv', buffer)
  await shows(dialog(), '250 records will be produced.')
  await check('import')
  await press('Import')
  await shows(page, 'Imported 250 records to orders-copy.')
  assert.deepEqual((await stored('orders-copy')).sort(), (await stored('orders')).sort())
})

test('chosen dead letters are replayed, and then all that match', { skip }, async () => {
  await topicWith('baskets')
  const headers = [
    ['trace', 'a1'],
    ['__dlq.errors.topic', 'baskets'],
    ['__dlq.errors.message', 'no price'],
  ] as const
  await topicWith(
    'baskets-dlq',
    Array.from({ length: 150 }, (_, n) => ({ key: `b${n}`, value: `{"n":${n}}`, headers })),
  )
  await open('/topics/baskets-dlq?limit=6', 400)
  for (const position of ['0:149', '0:148']) await page.getByLabel(`Select ${position}`).check()
  await button('Replay …').click()
  await shows(dialog(), 'Replay 2 selected records')
  await check('replay')
  await press('Replay')
  await shows(page, 'Copied 2 records to baskets.')
  assert.deepEqual(await stored('baskets'), ['b148 {"n":148} trace,a1', 'b149 {"n":149} trace,a1'])
  await open('/topics/baskets-dlq?limit=6&search=n<148', 1280)
  await button('Replay …').click()
  await press('Replay')
  await shows(page, 'Copied 148 records to baskets.')
  await check('replayed')
  assert.equal(new Set(await stored('baskets')).size, 150)
})

test('a failed replay can still be resumed after an attempt was refused', { skip }, async () => {
  await topicWith('parcels-dlq', [{ value: 'lost', headers: [['__dlq.errors.topic', 'parcels']] }])
  await open('/topics/parcels-dlq', 1280)
  await button('Replay …').click()
  await press('Replay')
  await shows(page, 'Copying failed')
  await page.route('**/replays', route => route.fulfill({ status: 503, json: { error: 'Too busy' } }), {
    times: 1,
  })
  await button('Resume').click()
  await shows(page, 'Too busy')
  await topicWith('parcels')
  await page.reload()
  await button('Resume').click()
  await shows(page, 'Copied 1 record to parcels.')
})

test('a znode lists who has changed it', { skip }, async () => {
  const events = [
    { operation: 'create', result: 'success', user: '10.0.0.7,anna' },
    {
      operation: 'setAcl',
      result: 'success',
      user: 'CN=deployment.production.example.com,OU=Platform,O=Shop',
    },
    { operation: 'setData', result: 'failure', user: '10.0.0.8' },
  ]
  await topicWith(
    'zookeeper-audit',
    events.map((event, n) => {
      const origin = { ts: firstOrderMs + n * 60_000, server: 'server-1', session: '0x1', ip: '10.0.0.7' }
      return { value: JSON.stringify({ ...origin, ...event, znode: '/controller' }) }
    }),
  )
  await open('/zookeeper/tree?path=/controller', 400)
  await shows(page.getByRole('list', { name: 'Audit log' }).getByRole('listitem').first(), 'setData refused')
  await check('znode-audit')
})

test('the latest value of each key is shown, a key is deleted, and a tombstone stays one', {
  skip,
}, async () => {
  await topicWith(
    'stock',
    [
      ['bolt', '5'],
      ['nut', '7'],
      ['bolt', '4'],
    ].map(([key, n]) => ({ key: key!, value: `${n} left` })),
  )
  await open('/topics/stock', 400)
  await button('More filters').click()
  await page.getByLabel('Latest value per key').check()
  await shows(page, '2 found')
  await page.getByText('7 left').click()
  await button('Delete key …').click()
  await check('delete-key')
  await press('Produce tombstone')
  await shows(page, '1 found')
  await page.getByLabel('Latest value per key').uncheck()
  await rows().getByText('tombstone').click()
  await button('Produce again …').click()
  assert.ok(await dialog().getByLabel('Tombstone').isChecked())
  await press('Produce')
  await shows(page, 'Produced a record to stock')
  assert.deepEqual((await stored('stock')).slice(-2), ['nut null', 'nut null'])
})

test('records of aborted and open transactions are marked, also while they arrive', { skip }, async () => {
  await topicWith('payments')
  await using paying = new TransactionalProducer(client, {
    transactionalId: 'paying',
    transactionTimeoutMs: 600_000,
  })
  await paying.start()
  await open('/topics/payments?from=live', 1280)
  await shows(page, 'waiting for more')
  const pay = async (amount: number) => {
    await paying.send([{ topic: 'payments', key: 'order-7', value: `{"paid":${amount}}` }])
    await rows()
      .filter({ hasText: `{"paid":${amount}}` })
      .getByText('open')
      .waitFor()
  }
  await pay(1)
  await paying.abort()
  await shows(rows(), 'aborted')
  await pay(2)
  await paying.commit()
  await rows().getByText('open').waitFor({ state: 'detached' })
  await pay(3)
  await page.getByText('{"paid":1}').click()
  await shows(page, 'never receive this record')
  await check('transactions')
  await paying.abort()
})

test('a key is followed through the other topics', { skip }, async () => {
  await topicWith('shipments', [{ key: 'parcel-1', value: '{"for":"order-249"}' }])
  await open('/topics/orders?limit=1', 1280)
  await rows().first().click()
  await page.getByRole('link', { name: 'Find this key in other topics' }).click()
  await shows(rows().last(), 'shipments')
  await check('trace')
})

test('binary values have their true size, and are decoded without a registry', { skip }, async () => {
  await topicWith('sensors', [{ key: Buffer.of(0, 0, 0, 9), value: Buffer.from('81a17415', 'hex') }])
  await open('/topics/sensors', 1280)
  await shows(page.locator('td.column-value'), 'binary, 4 B')
  await button('More filters').click()
  await page.getByLabel('Key format').selectOption('int32')
  await page.getByLabel('Value format').selectOption('msgpack')
  await page.getByText('{"t":21}').click()
  await check('formats')
  await button('Produce again …').click()
  await press('Produce')
  await shows(page, '2 records')
  assert.equal(new Set(await stored('sensors')).size, 1)
})

test('a stuck group leads to its record, and skips just that one', { skip }, async () => {
  const invoices = ['{"total":1}', '{"total":NaN}', '{"total":3}'].map(value => ({
    partition: 0,
    key: 'i',
    value,
  }))
  await topicWith('invoices', [...invoices, { partition: 1, value: '{"total":9}' }], 2)
  const admin = new Admin(client)
  const stuck = [{ topic: 'invoices', partition: 0, offset: 1 }]
  await admin.alterConsumerGroupOffsets('billing', [...stuck, { topic: 'invoices', partition: 1, offset: 0 }])
  // A member that never processes anything.
  await using member = new GroupConsumer(client, { groupId: 'billing', topics: ['invoices'] })
  await until(async () => {
    member.giveBack(await member.poll(100))
    return (await admin.describeConsumerGroups(['billing']))[0].state === 'Stable'
  }, 'the member does not join')
  const sample = {
    ts: Date.now(),
    group: 'billing',
    state: 'Stable',
    members: 1,
    lag: 3,
    verdict: 'stuck',
    stuck,
  }
  await producer.send([{ topic: 'consumer-lag', key: 'billing', value: JSON.stringify(sample) }])
  await open('/groups/billing', 400)
  await shows(page, 'Next record in invoices-0: offset 1')
  await check('stuck')
  await page.getByRole('link', { name: 'Open the record' }).click()
  await shows(page.locator('.opened'), '{"total":NaN}')
  await page.goBack()
  await button('Skip this record …').click()
  await shows(dialog(), "Stop the group's 1 member first")
  await shows(dialog(), '{"total":NaN}')
  await check('skip')
  await member.close()
  await press('Skip record')
  await shows(page, 'billing continues at offset 2 of invoices-0')
  const committed = await admin.listConsumerGroupOffsets('billing')
  assert.deepEqual(
    committed.sort((a, b) => a.partition - b.partition).map(({ offset }) => offset),
    [2, 0],
  )
})
