import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster as Kafka } from '@vivarium/kafka-client'
import { app, type Running, text, topic } from '@vivarium/streams'
import type { Browser, Page } from 'playwright-core'
import { registryWith } from '../../../test-support/src/schema-registry.ts'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  openPage,
  patient,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { expose, publicUrlOptions } from '../nginx.ts'
import { RunningCluster } from '../running-cluster.ts'

// Tests the dashboard of a running cluster in a browser. browser.ts selects it.

let cluster: RunningCluster
let browser: Browser
let origin: string
let registry: Awaited<ReturnType<typeof registryWith>>
const visit = JSON.stringify({ type: 'record', name: 'Visit', fields: [{ name: 'page', type: 'string' }] })

before(async () => {
  if (skip) return
  registry = await registryWith([{ subject: 'visits-value', schema: visit }])
  // A killed process stays down until the test has seen that on the page, and restarts it.
  const options = ['--restart-delay', '3600', '--schema-registry', registry.url, ...publicUrlOptions]
  cluster = await RunningCluster.startWithoutTimingAlerts(...options)
  origin = await expose(cluster.dashboardPort)
  browser = await launchBrowser()
})

after(async () => {
  await browser?.close()
  registry?.close()
  await cluster?.[Symbol.asyncDispose]()
})

const pages = {
  overview: { path: '/', shows: 'All 3 ZooKeeper servers are up' },
  brokers: { path: '/brokers', shows: 'up, controller' },
  broker: { path: '/brokers/broker-1', shows: 'Disks' },
  moves: { path: '/brokers/moves', shows: 'Brokers before and after' },
  access: { path: '/access', shows: 'Everybody may do everything' },
  topics: { path: '/topics?internal=true', shows: 'zookeeper-metrics' },
  messages: { path: '/topics/zookeeper-logs', shows: 'INFO' },
  partitions: { path: '/topics/zookeeper-logs/partitions', shows: 'in sync' },
  settings: { path: '/topics/zookeeper-logs/settings', shows: 'cleanup.policy' },
  groups: { path: '/groups', shows: 'Consumer groups' },
  streams: { path: '/streams', shows: 'greeter' },
  application: { path: '/streams/greeter', shows: 'counts-repartition' },
  zookeeper: { path: '/zookeeper', shows: 'leads' },
  znodes: { path: '/zookeeper/tree?path=/brokers/ids', shows: 'ephemeral' },
  logs: { path: '/logs', shows: 'LEADING' },
  alerts: { path: '/alerts', shows: 'History' },
} as const

interface Opened {
  page: Page
  /** Errors in the page's console. */
  problems: string[]
}

/** Opens a page in its own window and waits for its data. */
async function open(name: keyof typeof pages): Promise<Opened> {
  const page = await openPage(browser, { viewport: { width: 1280, height: 900 }, colorScheme: 'light' })
  const problems: string[] = []
  page.on('pageerror', error => problems.push(String(error)))
  page.on(
    'console',
    message => message.type() === 'error' && problems.push(`${message.text()} ${message.location().url}`),
  )
  await visitPage(page, name)
  return { page, problems }
}

/** Leaves out the 404 responses below a path: a page keeps polling while its subject is being deleted. */
function withoutNotFound(problems: readonly string[], path: string): string[] {
  return problems.filter(problem => !(problem.includes('status of 404') && problem.includes(path)))
}

async function visitPage(page: Page, name: keyof typeof pages): Promise<void> {
  await page.goto(origin + pages[name].path)
  await shows(page.locator('main'), pages[name].shows)
}

/** Opens any address, after creating a topic if one is named. */
async function openAt(path: string, { topic: name }: { topic?: string } = {}) {
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
  if (name !== undefined) await new Admin(kafka).createTopics([{ name, partitions: 1 }])
  const opened = await open('overview')
  await opened.page.goto(origin + path)
  return { ...opened, dialog: opened.page.getByRole('dialog') }
}

/** Presses the button of a dialog after checking its accessibility, and waits until the action is done. */
async function confirm(page: Page, action: string): Promise<void> {
  const dialog = page.getByRole('dialog')
  const button = dialog.getByRole('button', { name: action, exact: true })
  await button.waitFor(patient)
  assert.deepEqual(await barriers(page), [])
  await button.click(patient)
  await dialog.waitFor({ state: 'detached', ...patient })
}

/**
 * The page leaves out a broker that takes too long to answer, as one on a busy machine may. Then this reads
 * again.
 */
async function openRecord(page: Page, value: string): Promise<void> {
  const message = page.getByText(value)
  await message.or(page.getByText('does not respond')).first().waitFor(patient)
  if (await message.isVisible()) return message.click()
  await page.reload()
  await openRecord(page, value)
}

async function startApplication(): Promise<Running> {
  const bootstrapServers = `127.0.0.1:${cluster.kafkaPort}`
  await using kafka = new Kafka({ bootstrapServers })
  await new Admin(kafka).createTopics([{ name: 'greetings', partitions: 2 }])
  const greeter = app('greeter')
  greeter
    .stream(topic('greetings', { value: text }))
    .groupBy(greeting => greeting)
    .count('counts')
  return greeter.start({ bootstrapServers, state: 'memory', queries: {} })
}

test('every page has its data, fits wide and narrow windows, is accessible, and reports no error', {
  skip,
}, async t => {
  await using _application = await startApplication()
  const { page, problems } = await open('overview')
  for (const name of Object.keys(pages) as (keyof typeof pages)[]) {
    await t.test(name, async () => {
      await page.setViewportSize({ width: 1280, height: 900 })
      await page.emulateMedia({ colorScheme: 'light' })
      await visitPage(page, name)
      await keepPicture(page, `${name}-1280-light`)
      assert.deepEqual(await barriers(page), [])
      // The dark page has the same elements, so only its colours need a check.
      await page.emulateMedia({ colorScheme: 'dark' })
      await keepPicture(page, `${name}-1280-dark`)
      assert.deepEqual(await barriers(page, 'color-contrast'), [], 'dark')
      await assertFits(page)
      await page.setViewportSize({ width: 400, height: 900 })
      await keepPicture(page, `${name}-400-dark`)
      await assertFits(page)
      assert.deepEqual(problems.splice(0), [])
    })
  }
  await page.close()
})

test('the colour switch overrides the system’s setting, and is remembered', { skip }, async () => {
  const { page } = await open('overview')
  const paper = () => page.evaluate('getComputedStyle(document.body).backgroundColor')
  const light = await paper()
  await page.getByRole('button', { name: 'System colours' }).click()
  await page.getByRole('button', { name: 'Light' }).click()
  const dark = await paper()
  assert.notEqual(dark, light)
  await page.reload()
  assert.equal(await paper(), dark)
  await page.close()
})

test('the whole page weighs less than 120 KB', { skip }, async () => {
  const { page } = await open('overview')
  await page.reload()
  const transferred = (await page.evaluate(
    `performance.getEntriesByType('resource').reduce((sum, entry) => sum + entry.encodedBodySize, 0)`,
  )) as number
  assert.ok(transferred > 20_000 && transferred < 120_000, `${transferred} bytes`)
  await page.close()
})

test('a topic is created, written to, deleted and undeleted in the dashboard, each after a confirmation', {
  skip,
}, async () => {
  const { page, problems } = await open('topics')
  await page.getByRole('button', { name: 'Create topic' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Name').fill('from-the-page')
  await dialog.getByRole('button', { name: 'Create topic' }).click()
  await page.getByRole('heading', { name: 'from-the-page' }).waitFor(patient)
  await page.getByRole('button', { name: 'Produce record' }).click()
  await dialog.getByLabel('Value').fill('{"hello": "world"}')
  await confirm(page, 'Produce')
  await openRecord(page, '{"hello": "world"}')
  await shows(page.locator('pre.content'), '"hello": "world"')
  await page.getByRole('link', { name: 'Configs' }).click()
  await page.getByRole('button', { name: 'Delete topic …' }).click()
  assert.ok(await dialog.getByRole('button', { name: 'Delete topic' }).isDisabled())
  await dialog.getByLabel('To confirm, type from-the-page').fill('from-the-page')
  assert.deepEqual(await barriers(page), [])
  assert.deepEqual(problems, [])
  await dialog.getByRole('button', { name: 'Delete topic' }).click()
  await shows(page, 'from-the-page is deleted')
  await page.getByRole('link', { name: 'Deleted (1)' }).click()
  await page.getByRole('button', { name: 'Undelete from-the-page' }).click()
  await confirm(page, 'Undelete')
  await page.getByRole('link', { name: 'Active' }).click()
  await page.getByRole('row', { name: /^from-the-page .* 7 d delete$/ }).click()
  await openRecord(page, '{"hello": "world"}')
  assert.deepEqual(withoutNotFound(problems, '/topics/from-the-page'), [])
  await page.close()
})

test('a topic gets settings and partitions, and loses its records', { skip }, async () => {
  const { page, dialog, problems } = await openAt('/topics/views/settings', { topic: 'views' })
  await page.getByRole('button', { name: 'Change retention.ms' }).click()
  await dialog.getByLabel('Value').fill('3600000')
  await confirm(page, 'Save')
  await shows(page.getByRole('row', { name: 'retention.ms' }), '60 min')
  await page.getByRole('button', { name: 'Delete all records …' }).click()
  await confirm(page, 'Delete records')
  await page.getByRole('link', { name: 'Partitions' }).click()
  await page.getByRole('button', { name: 'Add partitions …' }).click()
  await confirm(page, 'Add partitions')
  await shows(page, 'in 2 partitions')
  assert.deepEqual(problems, [])
  await page.close()
})

test('a record with a schema is produced as JSON, and shown with its schema', { skip }, async () => {
  const { page, dialog, problems } = await openAt('/topics/visits', { topic: 'visits' })
  await page.getByRole('button', { name: 'Produce record' }).click()
  await dialog.getByLabel('Encode as Avro: Visit').waitFor(patient)
  await dialog.getByLabel('Value, as JSON').fill('{"page": 1}')
  await dialog.getByRole('button', { name: 'Produce' }).click()
  await shows(dialog, /^value: /)
  await dialog.getByLabel('Value, as JSON').fill('{"page": "/start"}')
  await confirm(page, 'Produce')
  await openRecord(page, '{"page":"/start"}')
  await shows(page, 'Avro, 1: Visit')
  // The refused record is the only error that the browser may report.
  assert.equal(problems.length, 1, problems.join())
  await page.close()
})

test('the offsets of a group are reset after a preview, and the group is deleted', { skip }, async () => {
  await using kafka = new Kafka({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(kafka).alterConsumerGroupOffsets('readers', [
    { topic: 'zookeeper-logs', partition: 0, offset: 5 },
  ])
  const { page, dialog, problems } = await openAt('/groups/readers')
  await page.getByRole('button', { name: 'Reset offsets …' }).click()
  await shows(dialog, '5 records will be consumed again')
  await confirm(page, 'Reset offsets')
  await page
    .getByRole('row', { name: 'zookeeper-logs-0' })
    .getByRole('cell', { name: '0', exact: true })
    .waitFor(patient)
  await page.getByRole('button', { name: 'Delete …' }).click()
  assert.deepEqual(problems, [])
  await confirm(page, 'Delete group')
  await page.getByRole('heading', { name: 'Consumer groups' }).waitFor(patient)
  assert.deepEqual(withoutNotFound(problems, '/groups/readers'), [])
  await page.close()
})

test('a znode is added, edited, exported, deleted and imported', { skip }, async () => {
  const { page, dialog, problems } = await openAt('/zookeeper/tree')
  await page.getByRole('button', { name: 'Add child …' }).click()
  await dialog.getByLabel('Name').fill('shop')
  await confirm(page, 'Create')
  await page.getByRole('link', { name: 'shop' }).first().click()
  await page.getByRole('button', { name: 'Edit …' }).click()
  await dialog.getByLabel('Data').fill('{"currency":"EUR"}')
  await confirm(page, 'Save')
  await shows(page, '"currency": "EUR"')
  await page.getByRole('button', { name: 'Change …' }).click()
  await dialog.getByLabel('One entry a line').fill('world:anyone:cdrwa\nip:10.0.0.1:r')
  await confirm(page, 'Save')
  const downloading = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Export' }).click()
  const file = await (await downloading).path()
  await page.getByRole('button', { name: 'Delete …' }).click()
  await dialog.getByLabel('To confirm, type /shop').fill('/shop')
  await confirm(page, 'Delete')
  await page.getByRole('button', { name: 'Import …' }).click()
  const buffer = Buffer.from('{"path":"/shop","data":"Größe"}', 'latin1')
  await dialog.getByLabel('File').setInputFiles({ name: 'edited.jsonl', mimeType: 'text/plain', buffer })
  await shows(dialog, 'This file is not in UTF-8.')
  await dialog.getByLabel('File').setInputFiles(file)
  await confirm(page, 'Import')
  await page.getByRole('link', { name: 'shop' }).waitFor(patient)
  assert.deepEqual(withoutNotFound(problems, '/znodes'), [])
  await page.close()
})

test('the rows of a log topic show their messages instead of the beginning of their JSON', {
  skip,
}, async () => {
  const { page } = await open('messages')
  const cell = page.locator('td.column-value').first()
  assert.match((await cell.textContent())!, /^[^{]/)
  await page.close()
})

test('everything can be reached by keyboard', { skip }, async () => {
  const { page } = await openAt('/', { topic: 'shop-baskets' })
  await shows(page, 'All 3 brokers are up')
  // The second key counts for a second only, which may be too short on a busy machine.
  for (let tries = 0; tries < 20 && !page.url().endsWith('/topics'); tries++) {
    await page.keyboard.press('g')
    await page.keyboard.press('t')
  }
  await shows(page, 'shop-baskets')
  await page.keyboard.press('/')
  await page.keyboard.type('BASKET')
  await page.waitForURL('**/topics?search=BASKET')
  await shows(page, '1 of')
  await page.keyboard.press('Escape')
  await page.keyboard.press('j')
  await page.keyboard.press('Enter')
  await page.waitForURL('**/topics/shop-baskets')
  await page.close()
})

test('an open page shows the alert about a killed leader, its advice and its end, without a reload', {
  skip,
}, async () => {
  const { page, problems } = await open('alerts')
  await page.evaluate('globalThis.isFirstLoad = true')
  const leader = await cluster.leader()
  cluster.kill(leader)
  // The leader change has a card of its own only for the moment until its cause fires.
  const card = page.getByRole('listitem').filter({ hasText: 'ServerDown, critical' })
  await shows(card, "Check the server's log, and start it again")
  await shows(card, /ZooKeeper leader changed from server-\d to server-\d/)
  await cluster.until('the title counts it', async () => /^\(\d\) /.test(await page.title()))
  await keepPicture(page, 'firing')
  assert.deepEqual(await barriers(page), [])
  await cluster.restart(leader)
  await page.getByRole('heading', { name: 'No alerts' }).waitFor(patient)
  assert.equal(await page.evaluate('globalThis.isFirstLoad'), true)
  assert.deepEqual(problems, [])
  await page.close()
})

test('a killed broker is shown as down', { skip }, async () => {
  const { page } = await open('brokers')
  cluster.kill('broker-1')
  await shows(page.getByRole('row', { name: 'broker-1' }), 'down')
  await cluster.restart('broker-1')
  await shows(page.getByRole('row', { name: 'broker-1' }), 'up')
  await page.close()
})

test('a broker that hangs is shown as slow, then as down, until it answers again', {
  skip,
}, async () => {
  const { page } = await open('overview')
  const pid = cluster.pid('broker-2')!
  process.kill(pid, 'SIGSTOP')
  try {
    await shows(page, /broker-2 (answers slowly|is down|does not answer)/)
    await page.getByRole('link', { name: 'Brokers', exact: true }).press('Enter')
    await shows(page.getByRole('row', { name: 'broker-2' }), /^down/)
    assert.deepEqual(await barriers(page), [])
    await keepPicture(page, 'hanging')
  } finally {
    process.kill(pid, 'SIGCONT')
  }
  await shows(page.getByRole('row', { name: 'broker-2' }), /^up/)
  await page.close()
})

test('a page with old data shows its age, and is live again when new data arrives', { skip }, async () => {
  const { page } = await open('overview')
  cluster.kill('monitor')
  await shows(page, /Last data \d+ s ago/)
  await page.getByRole('heading', { name: 'The present state is not known' }).waitFor(patient)
  await cluster.restart('monitor')
  await shows(page, 'Live', { exact: true })
  cluster.kill('dashboard')
  await shows(page, /Last data \d+ s ago/)
  await cluster.restart('dashboard')
  await shows(page, 'Live', { exact: true })
  await page.close()
})

test('an alert is silenced, and the silence ended', { skip }, async () => {
  const { page, problems } = await openAt('/alerts')
  await cluster.logError('server-1', 'Digests are not matching. Value is Zxid. 0x2')
  const alert = page
    .getByRole('listitem')
    .filter({ hasText: 'server-1 has data that differs from the leader' })
  await alert.getByRole('button', { name: 'Silence …' }).click(patient)
  await confirm(page, 'Silence')
  await page.getByRole('heading', { name: 'Silenced' }).waitFor(patient)
  await page.getByRole('button', { name: 'End' }).click()
  await alert.getByRole('button', { name: 'Silence …' }).waitFor(patient)
  const badge = page.getByRole('link', { name: /^Alerts \d+ firing$/ })
  await badge.waitFor(patient)
  await page.getByRole('button', { name: 'Maintenance …' }).click()
  await page.getByRole('dialog').getByRole('combobox').first().selectOption('server-1')
  await confirm(page, 'Start')
  await shows(page, 'Maintenance on server-1')
  await badge.waitFor({ ...patient, state: 'detached' })
  await page.getByRole('button', { name: 'End' }).click()
  await badge.waitFor(patient)
  assert.deepEqual(problems, [])
  await page.close()
})
