// Uses the dashboard on a cluster whose names are as long and as similar as those of a company. The jobs of
// docs/guides/how-do-i.md that are missing here are in the other browser tests.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { raisedAlerts } from '@vivarium/kafka-client/monitoring'
import type { Browser, Locator, Page } from 'playwright-core'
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
import { expose, publicUrlOptions } from '../nginx.ts'
import { RunningCluster } from '../running-cluster.ts'

const variants = ['eu', 'us', 'apac'].flatMap(region => [`${region}.invoices`, `${region}.refunds`])
const topics = variants.map(variant => `prod.payments.${variant}.created.v1`)
const groups = variants.map(variant => `prod-payments-${variant.replace('.', '-')}-ledger-writer-v2`)
const subjects = topics.map(name => `${name}-value`)
const topic = topics[0]!
const schema = JSON.stringify({ type: 'record', name: 'Invoice', fields: [{ name: 'id', type: 'string' }] })
const widths = [1280, 375]

let cluster: RunningCluster
let browser: Browser
let origin: string

before(async () => {
  if (skip) return
  cluster = await RunningCluster.startWithoutTimingAlerts(
    '--servers',
    '1',
    '--brokers',
    '1',
    ...publicUrlOptions,
  )
  await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers[0]! })
  await using producer = new Producer(kafka)
  const admin = new Admin(kafka)
  const { address } = readClusterFile(cluster.folder)!.processes.find(({ role }) => role === 'registry')!
  const registry = new RegistryClient(`http://127.0.0.1:${address!.port}`)
  await admin.createTopics(topics.map(name => ({ name, partitions: 6 })))
  for (const [index, name] of topics.entries()) {
    await producer.send(
      Array.from({ length: 1_500 }, (_, n) => ({
        topic: name,
        key: `customer-eu-${n}`,
        value: `{"id":"${n}"}`,
      })),
    )
    await admin.alterConsumerGroupOffsets(groups[index]!, [{ topic: name, partition: 0, offset: index }])
    await registry.register(subjects[index]!, { schema })
  }
  origin = await expose(cluster.dashboardPort)
  browser = await launchBrowser()
})

after(async () => {
  await browser?.close()
  await cluster?.[Symbol.asyncDispose]()
})

async function open(path: string, width = 1280): Promise<Page> {
  const page = await openPage(browser, { viewport: { width, height: 720 } })
  await page.goto(origin + path)
  return page
}

/** Returns the texts of the elements that hide a part of their content. */
function clipped(elements: Locator): Promise<string[]> {
  return elements.evaluateAll(all =>
    all
      .filter(element => element.ownerDocument.defaultView.getComputedStyle(element).overflow !== 'visible')
      .filter(
        element =>
          element.scrollWidth > element.clientWidth + 1 || element.scrollHeight > element.clientHeight + 2,
      )
      .map(element => element.textContent),
  )
}

test('names that differ only in the middle can be read in full, also on a phone', { skip }, async t => {
  for (const [list, names] of Object.entries({ topics, groups, schemas: subjects, flow: topics }))
    await t.test(list, async () => {
      await using page = await open(`/${list}`)
      for (const width of widths) {
        await page.setViewportSize({ width, height: 720 })
        for (const name of names) await shows(page, name)
        await assertFits(page)
        await keepPicture(page, `realistic-${list}-${width}`)
        assert.deepEqual(
          await clipped(page.locator('main :is(tr *, .node, .node > span, .node > span *)')),
          [],
        )
      }
    })
})

test('a list of 5,000 large topics fits, and scrolls to its last row although names wrap', {
  skip,
}, async () => {
  const figures = { partitions: 1_200, replicas: 3, offline: 0, behind: 120, records: 48_123_456_789 }
  const rows = Array.from({ length: 5_000 }, (_, n) => ({
    name: `prod-ledger-${n}-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog`,
    ...figures,
    sizeBytes: 7.3e12,
    recordsPerSecond: 125_000,
    retention: { cleanupPolicy: 'compact,delete', ms: 2_592_000_000, bytes: 5e11 },
  }))
  for (const width of widths) {
    await using page = await openPage(browser, { viewport: { width, height: 720 } })
    await page.route('**/api/topics?*', route => {
      const from = Number(new URL(route.request().url()).searchParams.get('from'))
      return route.fulfill({
        json: { total: rows.length, found: rows.length, rows: rows.slice(from, from + 100) },
      })
    })
    await page.goto(`${origin}/topics`)
    await shows(page, rows[0]!.name)
    await assertFits(page)
    assert.deepEqual(await clipped(page.locator('main tr *')), [])
    await cluster.until('the last row is drawn', async () => {
      await page.evaluate('scrollTo(0, document.body.scrollHeight)')
      return page.getByText(rows.at(-1)!.name).isVisible()
    })
  }
})

test('on a phone, the navigation shows all its links', { skip }, async () => {
  await using page = await open('/topics', 375)
  const navigation = page.getByRole('navigation', { name: 'Pages' })
  await shows(navigation, 'Alerts')
  assert.equal(await navigation.evaluate(element => element.scrollWidth - element.clientWidth), 0)
})

test('a dialog fits with a wide font, and keeps its buttons in sight', { skip }, async () => {
  await using page = await open(`/topics/${topic}`)
  await page.getByRole('button', { name: 'Produce record' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByRole('button', { name: 'Add header' }).click()
  for (const width of widths) {
    await page.setViewportSize({ width, height: 600 })
    await keepPicture(page, `realistic-produce-${width}`)
    // The default width of an input depends on the font, and machines have different fonts.
    await dialog.locator('input').evaluateAll(inputs => inputs.map(input => input.setAttribute('size', '40')))
    assert.equal(await dialog.evaluate(element => element.scrollWidth - element.clientWidth), 0)
    const button = (await dialog.getByRole('button', { name: 'Produce' }).boundingBox())!
    assert.ok(button.y + button.height <= 600)
  }
})

test('every page says that it is loading until the server answers', { skip }, async () => {
  await using page = await openPage(browser, {})
  // The requests stay unanswered.
  await page.route('**/api/**', () => {})
  const lists = ['', 'topics', 'groups', 'flow', 'schemas', 'streams', 'brokers', 'access', 'logs', 'alerts']
  const details = ['topics/a/settings', 'groups/a', 'brokers/broker-0', 'zookeeper', 'zookeeper/tree']
  for (const path of [...lists, ...details]) {
    await page.goto(`${origin}/${path}`)
    await shows(page.locator('main'), 'Loading …')
  }
  await keepPicture(page, 'realistic-loading-1280')
})

test('a topic’s configs begin with its retention, can be searched, and take units', { skip }, async () => {
  await using page = await open(`/topics/${topic}/settings`)
  await shows(page, '6 partitions (counted by offsets), replication factor 1')
  const first = page.getByRole('row').first()
  const changeRetention = async (value: string) => {
    await first.getByRole('button', { name: 'Change retention.ms' }).click()
    await page.getByRole('dialog').getByLabel('Value').fill(value)
    await page.getByRole('button', { name: 'Save' }).click()
  }
  await changeRetention('3d')
  await shows(first, '259200000')
  await changeRetention('')
  await shows(first, 'broker default')
  for (const width of widths) {
    await page.setViewportSize({ width, height: 720 })
    await assertFits(page)
    await keepPicture(page, `realistic-configs-${width}`)
  }
  await page.getByRole('searchbox').fill('jitter')
  await shows(first, 'segment.jitter.ms')
  assert.equal(await page.getByRole('row').count(), 1)
})

test('a subject is created, gets a compatibility level, and is deleted', { skip }, async () => {
  await using page = await open('/schemas')
  const dialog = page.getByRole('dialog')
  const create = async (name: string, text: string) => {
    await dialog.getByLabel('Name').fill(name)
    await dialog.getByRole('textbox', { name: 'Schema' }).fill(text)
    await dialog.getByRole('button', { name: 'Create subject' }).click()
  }
  await page.getByRole('button', { name: 'Create subject' }).click()
  await create(subjects[0]!, schema)
  await shows(dialog, 'already exists')
  await create('payments-value', '{')
  await shows(dialog, /^The schema registry refuses: .*not valid JSON/)
  assert.deepEqual(await barriers(page), [])
  await create('payments-value', schema)
  await page.getByRole('button', { name: 'Set compatibility' }).click()
  await dialog.getByLabel('Level').selectOption('FULL')
  await keepPicture(page, 'realistic-subject-1280')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await shows(page, '1 version, compatibility FULL')
  await page.goto(`${origin}/schemas`)
  await page.getByRole('row', { name: 'payments-value Avro 1 FULL' }).click()
  await page.getByRole('button', { name: 'Delete subject …' }).click()
  await dialog.getByRole('textbox').fill('payments-value')
  await dialog.getByRole('button', { name: 'Delete subject' }).click()
  await shows(page, `${subjects.length} subjects`)
})

test('the root znode shows no date, because it has none', { skip }, async () => {
  await using page = await open('/zookeeper/tree')
  await shows(page, 'with the ensemble')
  await shows(page, 'never, version 0')
})

test('a retention that would delete records is saved only at the second attempt', { skip }, async () => {
  await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(kafka).createTopics([{ name: 'precious' }])
  await new Producer(kafka).send({ topic: 'precious', value: 'v' })
  await using page = await open('/topics/precious/settings')
  await page.getByRole('button', { name: 'Change retention.ms' }).click()
  await page.getByRole('dialog').getByLabel('Value').fill('7777')
  await page.getByRole('button', { name: 'Save' }).click()
  await shows(page.getByRole('dialog'), '1 record of precious')
  await page.getByRole('button', { name: 'Save anyway' }).click()
  await shows(page.getByRole('row').first(), '7777')
})

test('a program’s alert that expires is not called resolved, and names no consumer group', {
  skip,
}, async () => {
  await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  const alert = {
    name: 'Unpaid',
    labels: { group: 'payments' },
    severity: 'warning',
    summary: 'No payment',
  } as const
  await new Producer(kafka).send({ topic: raisedAlerts, value: { ...alert, expiresInSeconds: 15 } })
  await using page = await open('/alerts')
  await shows(page, 'expired after')
  await page.getByRole('link', { name: 'No payment' }).first().click()
  await shows(page, 'Expired after')
  assert.doesNotMatch(
    (await page.locator('main').textContent())!,
    /Resolved|GROUP_ID_NOT_FOUND|Open the group/,
  )
})
