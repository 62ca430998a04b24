// The page does what it has promised, also with many tabs and a flood of log lines, and it answers mistakes.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { openAcl, ZooKeeper } from '@vivarium/zookeeper-client'
import type { BrowserContext, Page, Request } from 'playwright-core'
import { readClusterFile } from '../../src/local-cluster/cluster-file.ts'
import { barriers, keepPicture, launchBrowser, patient, shows, withoutBrowser as skip } from '../browser.ts'
import { runCommand } from '../run-command.ts'
import { RunningCluster } from '../running-cluster.ts'
import { allPages, untilLoaded } from './all-pages.ts'

const parts = new AsyncDisposableStack()
let cluster: RunningCluster
let kafka: Cluster
let admin: Admin
let producer: Producer
let zookeeper: ZooKeeper
let registryUrl: string
let registry: RegistryClient
let context: BrowserContext
let origin: string

const price = (scale: number, ...others: object[]) =>
  JSON.stringify({
    type: 'record',
    name: 'Price',
    fields: [
      { name: 'total', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale } },
      ...others,
    ],
  })

before(async () => {
  if (skip) return
  cluster = parts.use(await RunningCluster.startWithoutTimingAlerts('--servers', '1', '--brokers', '1'))
  origin = `http://127.0.0.1:${cluster.dashboardPort}`
  kafka = parts.use(new Cluster({ bootstrapServers: cluster.bootstrapServers[0]! }))
  admin = new Admin(kafka)
  producer = parts.use(new Producer(kafka))
  zookeeper = parts.use(new ZooKeeper({ connect: `127.0.0.1:${cluster.zookeeperPort}`, acl: openAcl }))
  const { address } = readClusterFile(cluster.folder)!.processes.find(({ role }) => role === 'registry')!
  registryUrl = `http://127.0.0.1:${address!.port}`
  registry = new RegistryClient(registryUrl)
  await registry.register('prices-value', { schema: price(2) })
  await admin.createTopics(['orders', 'ledger'].map(name => ({ name, partitions: 1 })))
  await producer.send([{ topic: 'orders', value: 'first' }])
  await admin.alterConsumerGroupOffsets('shop', [{ topic: 'orders', partition: 0, offset: 0 }])
  await zookeeper.create('/app', 'one')
  context = await parts.use(await launchBrowser()).newContext({ viewport: { width: 1280, height: 900 } })
  context.setDefaultTimeout(patient.timeout)
})

after(() => parts.disposeAsync())

/** The tabs of one context share their connections, as those of one browser do. */
async function openTab(path: string, buttonName?: string): Promise<Page> {
  const tab = await context.newPage()
  await tab.goto(origin + path)
  if (buttonName !== undefined)
    await tab.getByRole('button', { name: buttonName, exact: true }).first().click()
  return tab
}

const submitOf = (page: Page) => page.locator('dialog button[type=submit]')

test('twenty tabs follow znodes and topics, and go on when the tab with the stream closes', {
  skip,
}, async () => {
  await using tabs = new AsyncDisposableStack()
  const [trees, tails]: [Page[], Page[]] = [[], []]
  const isStream = (request: Request) => request.url().includes('/api/live')
  const streams = new Set<Request>()
  context.on('request', request => isStream(request) && streams.add(request))
  context.on('requestfailed', request => streams.delete(request))
  for (let n = 0; n < 10; n++) {
    trees.push(tabs.use(await openTab('/zookeeper/tree?path=/app')))
    tails.push(tabs.use(await openTab('/topics/orders?from=live')))
    await shows(tails[n]!, 'waiting for more')
  }
  await trees[0]!.getByRole('button', { name: 'Edit …' }).click()
  await trees[0]!.getByLabel('Data').fill('edited')
  await submitOf(trees[0]!).click()
  await producer.send([{ topic: 'orders', value: 'for all tails' }])
  for (const tab of trees) await shows(tab.getByRole('region', { name: 'Content' }), 'edited')
  for (const tab of tails) await shows(tab, 'for all tails')
  // The newest tab has the stream, unless it has stalled and another has taken over.
  await cluster.until('only one tab has the stream', () => streams.size === 1)
  const holder = [...streams][0]!.frame().page()
  const reopened = context.waitForEvent('response', response => isStream(response.request()))
  await holder.close()
  await reopened
  for (const tab of [...trees, ...tails].filter(tab => tab !== holder))
    await shows(tab, 'Live', { exact: true })
})

test('a save that is cancelled while it waits for a connection is never sent', { skip }, async () => {
  await using page = await openTab('/zookeeper/tree?path=/app', 'Edit …')
  await page.getByLabel('Data').fill('cancelled')
  await page.evaluate(
    `void (globalThis.streams = Array.from({ length: 6 }, (_, n) => new EventSource('/api/znodes/watch?path=/' + n)))`,
  )
  await page.waitForFunction(
    () =>
      (globalThis as unknown as { streams: { readyState: number }[] }).streams.filter(
        ({ readyState }) => readyState === 1,
      ).length >= 5,
  )
  await submitOf(page).click()
  await page.getByRole('button', { name: 'Cancel' }).click()
  await shows(page, 'Cancelled.')
  await page.evaluate('for (const stream of streams) stream.close()')
  await page.getByRole('button', { name: 'Add child …' }).click()
  await page.getByLabel('Name').fill('later')
  await submitOf(page).click()
  await shows(page, '/app/later is created')
  assert.notEqual(String((await zookeeper.getData('/app')).data), 'cancelled')
})

test('every form says why its action is disabled, and answers nonsense without a code or a flag', {
  skip,
}, async () => {
  await using page = await context.newPage()
  const paths = [
    '/topics/orders',
    '/groups/shop',
    '/brokers/broker-0',
    '/schemas/prices-value',
    '/zookeeper/tree?path=/app',
  ]
  const dialog = page.getByRole('dialog')
  const answered = new Set<string>()
  // Names that nothing can have, so that no form changes anything.
  const nonsense = '..'
  for await (const _ of allPages(page, origin, paths)) {
    const openers = page.locator('main button[aria-haspopup=dialog]:enabled')
    for (const text of new Set(await openers.allTextContents())) {
      await openers.filter({ hasText: text }).first().click()
      for (const isFilled of [false, true]) {
        if (isFilled)
          for (const field of await dialog.locator('input:not([type])').all()) await field.fill(nonsense)
        await untilLoaded(page)
        const disabled = submitOf(page).and(page.locator(':disabled'))
        assert.equal(await disabled.and(page.locator(':not([aria-describedby])')).count(), 0, text)
        if ((await disabled.count()) > 0) answered.add(text)
      }
      if (/^(Add child|Create topic|Change$)/.test(text)) {
        await submitOf(page).click()
        const problem = await dialog.getByRole('alert').textContent()
        assert.doesNotMatch(problem!, /BADARGUMENTS|CONNECTIONLOSS|outcome is unknown|status 5| --\w/, text)
      }
      await page.keyboard.press('Escape')
      await dialog.waitFor({ state: 'detached' })
    }
  }
  assert.ok(answered.size >= 12, [...answered].join())
})

test('a quota for everybody is the default quota, on the page and on the command line', {
  skip,
}, async () => {
  await using page = await openTab('/access', 'Set quota …')
  await page.getByRole('dialog').getByLabel('Name').fill('*')
  await page.getByLabel('Produce quota').fill('0,5')
  await shows(page, 'A quota for "*" would limit nobody')
  await keepPicture(page, 'quota-wildcard')
  assert.deepEqual(await barriers(page), [])
  await page.getByRole('dialog').getByLabel('For').selectOption('default user')
  await shows(page, 'A quota is a positive number')
  await page.getByLabel('Produce quota').fill('500')
  await submitOf(page).click()
  await shows(page, 'The default quota is set')
  const line = `alter --user * --add-config producer_byte_rate=1 --bootstrap-server ${cluster.bootstrapServers[0]}`
  assert.match(
    (await runCommand('configs', line.split(' '), '', { isShortName: true })).stderr,
    /use --user-defaults/,
  )
  assert.deepEqual(
    (await admin.describeClientQuotas()).map(({ entity }) => ({ ...entity })),
    [{ user: null }],
  )
})

test('Change schema shows a colleague’s new version, and a change that alters values', { skip }, async () => {
  await using page = await openTab('/schemas/prices-value', 'Change schema')
  await page
    .getByRole('dialog')
    .getByRole('textbox')
    .fill(JSON.stringify(JSON.parse(price(4)), null, 2))
  await shows(page, 'total changes from a decimal with scale 2 to a decimal with scale 4')
  await keepPicture(page, 'schema-misread')
  const words = ['register', 'prices-value', '-', '--dry-run', '--schema-registry', registryUrl]
  assert.match(
    (await runCommand('schemas', words, price(4), { isShortName: true })).stderr,
    /wrong values.*scale 4/,
  )
  assert.doesNotMatch(
    (await runCommand('schemas', words, price(2), { isShortName: true })).stderr,
    /wrong values/,
  )
  await registry.register('prices-value', { schema: price(2, { name: 'theirs', type: 'int', default: 0 }) })
  await submitOf(page).click()
  await shows(page.getByRole('dialog').locator('del'), 'theirs')
  await keepPicture(page, 'schema-conflict')
  assert.deepEqual(await registry.versions('prices-value'), [1, 2])
  await page.getByRole('button', { name: 'Accept these differences' }).click()
  await submitOf(page).click()
  await shows(page, 'Changes since version 2')
})

test('a transactional topic says where it counts offsets, and its group has one lag', { skip }, async () => {
  await using writer = new TransactionalProducer(kafka, { transactionalId: 'ledger' })
  await writer.start()
  for (const outcome of ['abort', 'commit'] as const) {
    await writer.send([{ topic: 'ledger', value: outcome }])
    await writer[outcome]()
  }
  await admin.alterConsumerGroupOffsets('auditors', [{ topic: 'ledger', partition: 0, offset: 0 }])
  await using page = await openTab('/topics/ledger')
  await shows(page, 'Up to 4 records in 1 partition (counted by offsets)')
  await page.goto(`${origin}/groups/auditors`)
  await page.getByRole('row', { name: /^ledger-0 none 0 4 2 / }).waitFor()
  assert.equal(await page.locator('.figures dd').first().textContent(), '2')
  await keepPicture(page, 'transactional-group')
})

test('an exception is found behind a flood of log lines, and stays open while more arrive', {
  skip,
}, async () => {
  let offset = 0
  const log = (count: number, entry: object) =>
    producer.send(
      Array.from({ length: count }, () => {
        const common = {
          ts: Date.now(),
          server: 'noisy',
          class: 'Log',
          level: 'INFO',
          source: { offset: offset++ },
        }
        return { topic: 'kafka-logs', key: 'noisy', value: JSON.stringify({ ...common, ...entry }) }
      }),
    )
  const failure = {
    level: 'ERROR',
    message: 'Write failed',
    template: 'w',
    stack: 'QuotaError: no inodes\n  at theFrame',
  }
  await log(1, failure)
  for (let n = 0; n < 25; n++) await log(1_000, { message: 'Fetched', template: 'f' })
  await using page = await openTab('/logs?search=inodes')
  await shows(page, 'To search older entries, choose a time range')
  await page.getByLabel('Time range').selectOption('Last hour')
  await shows(page, 'Write failed')
  await page.getByRole('searchbox').fill('')
  await shows(page, 'Frequent messages are counted and listed only since')
  await shows(page, 'Write failed')
  await keepPicture(page, 'log-flood')

  await log(1, failure)
  await page.goto(`${origin}/logs?order=time&server=noisy`)
  await page.getByText('Stack trace').click()
  await shows(page, 'at theFrame')
  await log(400, { message: 'Afterwards', template: 'a' })
  await page.waitForResponse(
    async response =>
      response.url().includes('/logs/entries') && (await response.text()).includes('Afterwards'),
  )
  await page.waitForResponse('**/logs/entries?*')
  assert.ok(await page.getByText('at theFrame').isVisible())
  await page.getByText('Stack trace').click()
  await shows(page, 'Afterwards')
})
