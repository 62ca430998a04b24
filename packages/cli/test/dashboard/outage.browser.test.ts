// In an outage, every page shows what is known and marks what is not, and the page's promises are kept.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import type { Page } from 'playwright-core'
import { keepPicture, launchBrowser, openPage, shows, withoutBrowser as skip } from '../browser.ts'
import { runCommand } from '../run-command.ts'
import { RunningCluster } from '../running-cluster.ts'
import { allPages } from './all-pages.ts'

const parts = new AsyncDisposableStack()
const paths = ['/topics/orders', '/groups/shop', '/brokers/broker-0']
const errors: string[] = []
let cluster: RunningCluster
let admin: Admin
let page: Page
let origin: string
let killedMs: number

before(async () => {
  if (skip) return
  cluster = parts.use(
    await RunningCluster.startWithoutTimingAlerts('--restart-delay', '3600', '--no-registry'),
  )
  origin = `http://127.0.0.1:${cluster.dashboardPort}`
  const kafka = parts.use(new Cluster({ bootstrapServers: cluster.bootstrapServers }))
  admin = new Admin(kafka)
  // Each broker has the only replica of one partition of `orders`.
  await admin.createTopics([
    { name: 'orders', partitions: 3, replicationFactor: 1 },
    { name: 'safe', partitions: 3, replicationFactor: 3 },
  ])
  await using producer = new Producer(kafka)
  const all = ['orders', 'safe'].flatMap(topic => [0, 1, 2].map(partition => ({ topic, partition })))
  await producer.send(all.map(place => ({ ...place, value: 'readable' })))
  await admin.alterConsumerGroupOffsets(
    'shop',
    all.map(place => ({ ...place, offset: 1 })),
  )
  page = await openPage(parts.use(await launchBrowser()), { viewport: { width: 1280, height: 900 } })
  page.on('pageerror', error => errors.push(String(error)))
})

after(() => parts.disposeAsync())

/** Returns the text of every page. Fails if a page shows a bare error code. */
async function textsOfAllPages(situation: string): Promise<Map<string, string>> {
  const texts = new Map<string, string>()
  for await (const path of allPages(page, origin, paths)) {
    await keepPicture(page, `${situation}${path.replaceAll('/', '-')}`)
    texts.set(path, (await page.locator('main').allInnerTexts()).join())
    for (const problem of await page.locator('main .problem').allInnerTexts())
      if (/\b[A-Z]+(_[A-Z]+)+\b/.test(problem)) errors.push(`${path}: ${problem}`)
  }
  assert.deepEqual(errors.splice(0), [])
  return texts
}

test('with one partition offline, every page shows the rest', { skip }, async () => {
  await page.goto(`${origin}/groups`)
  await shows(page, 'keeping up')
  killedMs = Date.now()
  cluster.kill('broker-1')
  await page.goto(`${origin}/alerts`)
  await shows(page.locator('.follows'), 'cannot be read or written')
  const texts = await textsOfAllPages('one-down')
  assert.match(texts.get('/topics/orders')!, /1 of 3 partitions unavailable, up to 2 records in the rest/)
  assert.match(texts.get('/topics/orders')!, /readable/)
  assert.match(texts.get('/groups/shop')!, /The lag in orders-\d is unknown/)
  assert.doesNotMatch(texts.get('/groups/shop')!, /no lag/)
  assert.match(texts.get('/flow')!, /shop\s+lag unknown/)
})

test('with two of three brokers down, every page shows what is known', { skip }, async () => {
  cluster.kill('broker-2')
  await page.goto(`${origin}/alerts`)
  await shows(page, 'broker-2 is down')
  await shows(page.locator('.follows'), /\d\d partitions reject writes/)
  const texts = await textsOfAllPages('two-down')
  for (const path of ['/topics', '/flow'])
    assert.match(texts.get(path)!, /orders[^$]*safe|safe[^$]*orders/, path)
  assert.match(texts.get('/topics/orders')!, /2 of 3 partitions unavailable/)
  assert.match(texts.get('/topics/orders/producers')!, /Producers on broker-1 are missing/)
  assert.doesNotMatch(texts.get('/brokers/moves')!, /The brokers are balanced/)
})

test('a silence names the alerts that it lets through, and an acknowledgement covers its card', {
  skip,
}, async () => {
  await page.goto(`${origin}/alerts`)
  const card = page.locator('.alerts > li').filter({ hasText: 'Because of this' })
  await card.getByRole('button', { name: 'Silence …' }).click()
  for (const rule of ['OfflinePartitions', 'UnderMinIsr'])
    await shows(page.getByRole('dialog'), new RegExp(`does not cover .*${rule}`))
  await keepPicture(page, 'silence')
  await page.getByRole('button', { name: 'Silence', exact: true }).click()
  await card.getByRole('button', { name: 'Acknowledge', exact: true }).click()
  await card.getByRole('button', { name: 'Unacknowledge' }).waitFor()
  const critical = card.locator('.follows li').filter({ has: page.locator('.mark.bad') })
  const lines = await critical.allInnerTexts()
  assert.ok(lines.length >= 2 && lines.every(line => line.includes('acknowledged')), lines.join('\n'))
  await keepPicture(page, 'acknowledged')
})

test('a silence asks for no second acknowledgement, and the command names the same alerts', {
  skip,
}, async () => {
  const card = page
    .locator('.alerts > li')
    .filter({ hasText: /BrokerDown, critical.*acknowledged/ })
    .filter({ has: page.getByRole('button', { name: 'Silence …' }) })
  await card.getByRole('button', { name: 'Silence …' }).click()
  await shows(page.getByRole('dialog'), /does not cover .*UnderMinIsr/)
  assert.equal(await page.getByText('acknowledge the alert first').count(), 0)
  const { stderr } = await runCommand('alerts', ['silence', 'BrokerDown', '--data', cluster.folder])
  assert.match(stderr, /does not cover .*UnderMinIsr/)
})

test('after a restart during an outage, the timeline keeps the time of the failure', { skip }, async () => {
  const restartedMs = Date.now()
  for (const name of ['monitor', 'dashboard']) await cluster.restart(name)
  await cluster.until('the dashboard answers', () =>
    fetch(origin).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  await page.goto(`${origin}/alerts`)
  const link = page.getByRole('link', { name: /broker-2/ }).first()
  const id = (await link.getAttribute('href'))!.split('/').at(-1)
  await link.click()
  await shows(page.locator('.timeline'), 'broker-2')
  await keepPicture(page, 'timeline')
  const { timeline } = (await (await fetch(`${origin}/api/incidents/${id}`)).json()) as {
    timeline: { kind: string; ts: number }[]
  }
  const failures = timeline.filter(({ kind }) => kind === 'down')
  assert.ok(failures.length > 0, JSON.stringify(timeline))
  assert.deepEqual(
    failures.filter(({ ts }) => ts >= restartedMs || ts < killedMs - 5_000),
    [],
  )
})

test('with the monitor down, no page shows one of its old samples as good', { skip }, async () => {
  for (const name of ['broker-1', 'broker-2']) await cluster.restart(name)
  await page.goto(`${origin}/groups`)
  await shows(page, 'keeping up', { exact: true })
  // The canary has failed in the outage, and only a perfect one makes its tile green.
  await page.route('**/api/history/brokers?*', async route => {
    const values = { recordsIn: [], lag: [], unknownLag: [], offline: [], underReplicated: [] }
    const availability = { overall: 1, values: [] }
    await route.fulfill({ json: { times: [], values, brokers: [], busiest: [], availability } })
  })
  await page.goto(origin)
  await shows(page.locator('.tiles > .good'), 'Availability')
  await page.goto(`${origin}/groups`)
  cluster.kill('monitor')
  cluster.kill('server-3')
  await shows(page, 'No data has come from the monitor')
  for await (const path of allPages(page, origin, paths)) {
    await page.locator('.freshness.old').waitFor()
    await keepPicture(page, `no-monitor${path.replaceAll('/', '-')}`)
    if (path === '/') await shows(page.locator('.tiles'), 'Availability')
    assert.deepEqual(await page.locator('main .tiles > .good, main .node.good').allTextContents(), [], path)
    // The dashboard asks the brokers itself.
    const good = await page.locator('main .badge.good').allInnerTexts()
    assert.deepEqual(
      good.filter(text => !/^(up|in sync)/.test(text)),
      [],
      path,
    )
  }
  assert.deepEqual(errors, [])
})
