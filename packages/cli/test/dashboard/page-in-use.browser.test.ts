import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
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
  patient,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { expose, publicUrl } from '../nginx.ts'

// Tests the page in a browser, in situations that a healthy cluster does not have: the monitor's records are
// written here.

const monitorTopics = [
  ...['zookeeper-logs', 'kafka-logs', 'zookeeper-metrics', 'kafka-metrics', 'consumer-lag'],
  ...['alerts', 'alerts-history', 'alert-silences', 'monitor-dlq'],
]

/** The programs of the tests do not log in. */
const rights = {
  'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

let cluster: TestCluster
let client: Cluster
let producer: Producer
let dashboard: Dashboard
let browser: Browser
let origin: string

before(async () => {
  if (skip) return
  cluster = await startCluster({
    schemaRegistry: true,
    brokers: 2,
    brokerSettings: { ...rights, ...longTimeouts },
  })
  client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  producer = new Producer(client)
  const topics = [...monitorTopics, 'orders'].map(name => ({ name, partitions: 1, replicationFactor: 1 }))
  await new Admin(client).createTopics(topics)
  const world = { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog }
  const servers = [{ name: 'server-1', address: cluster.zookeeperConnect }]
  const { bootstrapServers } = cluster
  dashboard = new Dashboard(
    {
      cluster: 'vivarium',
      host: '127.0.0.1',
      port: 0,
      publicUrl,
      readOnly: false,
      production: true,
      otherClusters: [{ name: 'staging', url: 'https://staging.invalid:8080' }],
      servers,
      bootstrapServers,
      schemaRegistry: cluster.schemaRegistry,
    },
    world,
  )
  origin = await expose(await dashboard.start())
  browser = await launchBrowser()
})

after(async () => {
  await browser?.close()
  await dashboard?.stop()
  producer?.stop()
  await client?.close()
  await cluster?.stop()
})

const write = (topic: string, key: string, value: object, timestampMs = Date.now()) =>
  producer.send([{ topic, key, value: JSON.stringify(value), timestampMs }])

async function open(path: string, width: number): Promise<Page> {
  const page = await openPage(browser, { viewport: { width, height: 800 } })
  await page.goto(origin + path)
  return page
}

/** The state of an alert that fires now. */
function alertOf(rule: string, summary: string, labels: Record<string, string> = { broker: 'broker-1' }) {
  const nowMs = Date.now()
  return {
    id: rule,
    fingerprint: rule,
    rule,
    state: 'firing',
    severity: rule === 'BrokerDown' ? 'critical' : 'warning',
    labels: { cluster: 'vivarium', ...labels },
    annotations: { summary, advice: 'Look at the log of the broker.', runbook: 'docs/alerts.md#brokerdown' },
    value: 1,
    ts: nowMs,
    startsAt: nowMs,
    firedAt: nowMs,
    endsAt: null,
  }
}

test('on a phone, every page fits and begins at its left edge while an alert fires', { skip }, async t => {
  await write(
    'alerts',
    'f',
    alertOf('BrokerDown', 'broker-1 does not answer; it has replicas of 3127 partitions'),
  )
  for (const name of ['', 'brokers', 'topics', 'groups', 'schemas', 'streams', 'zookeeper', 'logs', 'alerts'])
    await t.test(name || 'overview', async () => {
      const page = await open(`/${name}`, 375)
      await page.locator('.count').waitFor(patient)
      await keepPicture(page, `alerting-${name || 'overview'}-375`)
      const [tooWide, left] = (await page.evaluate(
        `[document.documentElement.scrollWidth - innerWidth, document.querySelector('main h1').getBoundingClientRect().left]`,
      )) as [number, number]
      assert.ok(tooWide <= 0, `${tooWide} px wider than the window`)
      assert.ok(left >= 0, `the heading begins at ${left} px`)
      await page.close()
    })
})

test('a production cluster is marked, also before a deletion, and links to the other clusters', {
  skip,
}, async () => {
  for (const width of [1280, 400]) {
    await using page = await open('/topics/orders/settings', width)
    const clusters = page.getByRole('navigation', { name: 'Clusters' })
    await shows(clusters, 'vivarium (production)')
    assert.equal(
      await clusters.getByRole('link', { name: 'staging' }).getAttribute('href'),
      'https://staging.invalid:8080/topics',
    )
    await page.getByRole('button', { name: 'Delete topic …' }).click()
    await shows(page.getByRole('dialog'), 'vivarium is a production cluster')
    await keepPicture(page, `production-${width}`)
    assert.deepEqual(await barriers(page), [])
  }
})

test('a dead broker is one entry among the alerts, with what follows from it beneath', { skip }, async t => {
  await write('alerts', 'f', alertOf('BrokerDown', 'broker-1 does not answer'))
  await write(
    'alerts',
    'u',
    alertOf('UnderReplicated', '12 partitions have fewer replicas than they should', {}),
  )
  await write('alerts', 'm', alertOf('UnderMinIsr', '2 partitions refuse writes with acks=all', {}))
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/alerts', width)
      await page.getByRole('heading', { name: '1 alert firing' }).waitFor(patient)
      const entry = page.getByRole('listitem').filter({ hasText: 'broker-1 does not answer' })
      await shows(entry, '2 partitions refuse writes')
      await shows(entry, '12 partitions have fewer replicas')
      await page.getByRole('link', { name: 'Alerts 1 firing' }).waitFor(patient)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `one-cause-${width}`)
      await entry.getByRole('button', { name: 'Silence …' }).press('Enter')
      const what = page.getByRole('dialog').getByLabel('What')
      assert.equal(
        await what.locator('option:checked').textContent(),
        'This alert and what follows from it, except outages',
      )
      await shows(page.getByRole('dialog'), 'This silence does not cover UnderMinIsr,')
      await page.close()
    })
  for (const key of ['u', 'm']) await producer.send([{ topic: 'alerts', key, value: null }])
})

test('the topics and groups of monitor and schema registry are shown on request', { skip }, async () => {
  await new Admin(client).alterConsumerGroupOffsets('shop', [{ topic: 'orders', partition: 0, offset: 0 }])
  const page = await open('/topics', 1280)
  await page.getByRole('link', { name: 'orders' }).waitFor(patient)
  assert.equal(await page.getByRole('link', { name: 'zookeeper-logs' }).count(), 0)
  await page.getByLabel('Show internal topics').press('Space')
  await page.getByRole('link', { name: 'zookeeper-logs' }).waitFor(patient)
  await page.goto(`${origin}/groups`)
  await page.getByRole('link', { name: 'shop' }).waitFor(patient)
  assert.equal(await page.getByRole('link', { name: 'schema-registry' }).count(), 0)
  await page.getByLabel('Show internal groups').press('Space')
  await page.getByRole('link', { name: 'schema-registry' }).waitFor(patient)
  assert.deepEqual(await barriers(page), [])
  await page.close()
})

test('a topic names the groups that read it, and leads to them', { skip }, async t => {
  await new Admin(client).createTopics([{ name: 'returns', partitions: 2 }])
  await write('returns', 'r', { item: 1 })
  const places = [0, 1].map(partition => ({ topic: 'returns', partition, offset: 0 }))
  await new Admin(client).alterConsumerGroupOffsets('refunds', places)
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/topics/returns', width)
      await page
        .getByRole('navigation', { name: 'Views' })
        .getByRole('link', { name: 'Groups' })
        .press('Enter')
      await page.getByRole('row', { name: /^refunds .* 1 / }).waitFor(patient)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `readers-${width}`)
      await page.getByRole('link', { name: 'refunds' }).press('Enter')
      await page.getByRole('heading', { name: 'refunds' }).waitFor(patient)
      await page.close()
    })
})

test('the same alert about many groups is one entry', { skip }, async t => {
  const groups = Array.from({ length: 30 }, (_, index) => `workers-${index}`)
  for (const group of groups) {
    const alert = alertOf('GroupEmpty', `Group ${group} has no members`, { group })
    await write('alerts', group, { ...alert, id: group, fingerprint: group })
  }
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/alerts', width)
      const entry = page.locator('.alerts > li').filter({ hasText: 'has no members' })
      await shows(entry, '29 more like it')
      assert.equal(await entry.count(), 1)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `alike-${width}`)
      await entry.getByRole('button', { name: 'Silence …' }).press('Enter')
      const what = page.getByRole('dialog').getByLabel('What')
      assert.equal(await what.locator('option:checked').textContent(), 'Every alert of GroupEmpty')
      await page.close()
    })
  for (const key of groups) await producer.send([{ topic: 'alerts', key, value: null }])
})

test('a page with thousands of groups or topics draws only some of them', { skip }, async () => {
  const page = await openPage(browser, { viewport: { width: 1280, height: 800 } })
  const names = Array.from({ length: 10_000 }, (_, index) => `name-${index}`)
  await page.route('**/api/lag?*', route => {
    const { searchParams } = new URL(route.request().url())
    const [from, count] = [Number(searchParams.get('from')), Number(searchParams.get('count'))]
    const rows = names.slice(from, from + count).map(id => ({ id, look: null }))
    return route.fulfill({ json: { total: names.length, found: names.length, rows } })
  })
  await page.route('**/api/topics?*', route => {
    const { searchParams } = new URL(route.request().url())
    const [from, count] = [Number(searchParams.get('from')), Number(searchParams.get('count'))]
    assert.ok(count <= 500, `${count} topics are asked for at once`)
    const numbers = { partitions: 1, replicas: 1, offline: 0, behind: 0 }
    const row = { ...numbers, records: 1, sizeBytes: 1, recordsPerSecond: 1 }
    const rows = names.slice(from, from + count).map(name => ({ name, ...row }))
    return route.fulfill({ json: { total: names.length, found: names.length, rows } })
  })
  for (const name of ['groups', 'topics']) {
    await page.goto(`${origin}/${name}`)
    await page.getByRole('link', { name: 'name-0', exact: true }).waitFor(patient)
    await shows(page, /10.000 (groups|topics)/)
    const elements = Number(await page.evaluate('document.querySelectorAll("*").length'))
    assert.ok(elements < 1_500, `/${name} has ${elements} elements`)
  }
  await page.close()
})

test('the Logs page stays small when there are hundreds of different long log messages', {
  skip,
}, async () => {
  const entry = {
    ts: Date.now(),
    server: 'noisy',
    level: 'INFO',
    class: 'Fetcher',
    message: 'fetch request '.repeat(200),
  }
  await Promise.all(
    Array.from({ length: 600 }, (_, n) =>
      write('zookeeper-logs', 'noisy', { ...entry, template: `${n}`, source: { offset: n } }),
    ),
  )
  await using page = await open('/logs?server=noisy', 1280)
  await shows(page, '100 of 600 kinds')
  const elements = Number(await page.evaluate('document.querySelectorAll("*").length'))
  assert.ok(elements < 1_500, `the page has ${elements} elements`)
  await page.getByRole('button', { name: 'Show more' }).click()
  await shows(page, '200 of 600 kinds')
})

test('the rows of a list stay, and keep the focus, until a search is answered', { skip }, async t => {
  await new Admin(client).alterConsumerGroupOffsets('ordeals', [{ topic: 'orders', partition: 0, offset: 0 }])
  for (const [list, name] of Object.entries({ topics: 'orders', groups: 'ordeals' }))
    await t.test(list, async () => {
      const page = await open(`/${list}`, 1280)
      const link = page.getByRole('link', { name, exact: true })
      await link.waitFor(patient)
      const answering = Promise.withResolvers<void>()
      await page.route('**/api/*?search=ord*', route => answering.promise.then(() => route.continue()))
      // The page is drawn again with each letter.
      for (const search of ['ord', 'orde']) {
        const asking = page.waitForRequest(`**/api/*?search=${search}&*`)
        await page.getByRole('searchbox').fill(search)
        await asking
      }
      assert.equal(await link.count(), 1)
      await link.focus()
      answering.resolve()
      await shows(page, /^1 of \d/)
      await page.keyboard.press('Enter')
      await page.waitForURL(`**/${list}/${name}`)
      await page.close()
    })
})

test('a record that the user reads stays in place while others arrive', { skip }, async () => {
  await write('orders', 'first', { total: 1 })
  const page = await open('/topics/orders?from=live', 1280)
  await shows(page, 'waiting for more')
  // This line of the heading moves the list when it arrives.
  await shows(page, 'in 1 partition')
  await write('orders', 'second', { total: 2 })
  await page.getByText('{"total":2}').click(patient)
  const opened = page.locator('.opened')
  await opened.waitFor(patient)
  const before = await opened.boundingBox()
  for (let total = 3; total < 9; total++) await write('orders', 'more', { total })
  const button = page.getByRole('button', { name: 'Show 6 new records' })
  await button.waitFor(patient)
  await keepPicture(page, 'reading-1280')
  assert.deepEqual(await opened.boundingBox(), before)
  await button.click()
  await shows(page, '{"total":8}')
  await page.close()
})

test('a record that was produced in the dashboard appears among the others at once', { skip }, async () => {
  const page = await open('/topics/orders', 1280)
  await shows(page.locator('.records'), 'Partition:offset')
  await page.getByRole('button', { name: 'Produce record' }).press('Enter', patient)
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Value').fill('{"by": "hand"}')
  await dialog.getByRole('button', { name: 'Add header' }).press('Enter')
  await dialog.getByLabel('Name of header 1').fill('trace')
  await dialog.getByLabel('Value of header 1').fill('a-7')
  assert.deepEqual(await barriers(page), [])
  await keepPicture(page, 'write-1280')
  await dialog.getByRole('button', { name: 'Produce' }).press('Enter')
  await page.locator('.records').getByText('{"by": "hand"}').first().click(patient)
  await shows(page.locator('.opened'), 'a-7')
  await page.close()
})

test('several topics are followed at once', { skip }, async () => {
  await new Admin(client).createTopics([{ name: 'payments', partitions: 1 }])
  const page = await open('/topics/orders?from=live', 400)
  await page.getByRole('button', { name: 'More filters' }).click()
  await page.getByLabel('More topics').fill('payments')
  await page.waitForURL('**also=payments')
  await shows(page, 'waiting for more')
  // Only what is written after the page has begun to follow appears.
  const paid = page.getByText('{"paid":1}')
  while ((await paid.count()) === 0) {
    await write('payments', 'p', { paid: 1 })
    await paid
      .first()
      .waitFor({ timeout: 500 })
      .catch(() => {})
  }
  await write('orders', 'o', { total: 77 })
  await shows(page, '{"total":77}')
  await paid.first().click()
  await shows(page.locator('.opened'), 'payments')
  assert.deepEqual(await barriers(page), [])
  await keepPicture(page, 'several-400')
  await page.close()
})

test('the page says whom a new schema would break, before it is registered', { skip }, async () => {
  const schema = (field: string) =>
    JSON.stringify({ type: 'record', name: 'Visit', fields: [{ name: field, type: 'string', default: '' }] })
  await new RegistryClient(cluster.schemaRegistry).register('visits-value', { schema: schema('page') })
  const page = await open('/schemas', 1280)
  await page.getByRole('link', { name: 'visits-value' }).click(patient)
  await page.getByRole('button', { name: 'Change schema' }).click(patient)
  const dialog = page.getByRole('dialog')
  const register = dialog.getByRole('button', { name: 'Register' })
  await dialog.getByRole('textbox').fill(schema('page').replace('"string","default":""', '"int"'))
  await shows(dialog, 'Consumers that use version 1 cannot read new records')
  assert.ok(await register.isDisabled())
  await keepPicture(page, 'schema-1280')
  await dialog.getByRole('textbox').fill(schema('address'))
  await shows(dialog, 'It breaks nobody')
  await register.click()
  await shows(page, 'Changes since version 1')
  await page.close()
})

test('offsets are not reset to a time before one is chosen', { skip }, async () => {
  await new Admin(client).alterConsumerGroupOffsets('readers', [{ topic: 'orders', partition: 0, offset: 1 }])
  const page = await open('/groups/readers', 1280)
  await page.getByRole('button', { name: 'Reset offsets …' }).click(patient)
  const dialog = page.getByRole('dialog')
  const move = dialog.getByRole('button', { name: 'Reset offsets' })
  await shows(dialog, '1 record will be consumed again')
  await dialog.getByLabel('Reset to').selectOption('A time')
  await shows(dialog, 'Choose a time.')
  assert.ok(await move.isDisabled())
  await keepPicture(page, 'move-1280')
  await dialog.getByLabel('Time, in ').fill('2200-01-01T00:00')
  await shows(dialog, 'will be skipped')
  await page.close()
})

test('the alert of last night leads to its moment in the log, and every page shows that time', {
  skip,
}, async t => {
  const nightMs = Date.now() - 10 * 3_600_000
  const summary = 'broker-7 does not answer'
  for (let ts = nightMs; ts < nightMs + 600_000; ts += 20_000) {
    const values = { packets_received: (ts - nightMs) / 10 }
    await write('zookeeper-metrics', 's', { ts, server: 'server-1', role: 'leader', values, scrapeMs: 1 }, ts)
  }
  const entry = { server: 'broker-7', level: 'ERROR', class: 'Log', template: 't' }
  await write('kafka-logs', 'b', { ...entry, ts: nightMs, message: 'No space left on device' }, nightMs)
  await write('kafka-logs', 'b', { ...entry, ts: Date.now(), message: 'All is well again' })
  const alert = {
    id: 'night',
    fingerprint: 'n',
    rule: 'BrokerDown',
    state: 'firing',
    severity: 'critical',
    value: 1,
    labels: { broker: 'broker-7' },
    annotations: { summary, advice: '', runbook: '' },
    ts: nightMs + 5_000,
    startsAt: nightMs,
    firedAt: nightMs + 5_000,
    endsAt: null,
  }
  await write('alerts-history', 'n', alert, nightMs + 5_000)
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/zookeeper', width)
      await page.getByLabel('Time range').selectOption('Last 24 hours')
      await page.getByRole('img', { name: /^Requests/ }).waitFor(patient)
      await page.getByRole('link', { name: 'Overview' }).click()
      await shows(page, summary)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `night-${width}`)
      await page.getByRole('link', { name: 'Alerts' }).click()
      const moment = page.getByRole('row').filter({ hasText: summary }).getByTitle('The log of that moment')
      await moment.focus()
      await page.keyboard.press('Enter')
      await shows(page, 'No space left on device')
      assert.equal(await page.getByText('All is well again').count(), 0)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `night-log-${width}`)
      // The other pages stay at that time until the user returns to the present.
      await page.getByRole('link', { name: 'ZooKeeper' }).click()
      await page.getByRole('heading', { name: /^Elections, .* to / }).waitFor(patient)
      await page.getByLabel('Time range').selectOption('Now')
      await page.getByRole('heading', { name: 'Elections', exact: true }).waitFor(patient)
      await page.close()
    })
})

test('a client gets its ACLs, and the dashboard says who may do what', { skip }, async () => {
  const page = await open('/access?who=anna&name=orders', 1280)
  await shows(page, 'No: nothing has been said about it')
  await page.getByRole('button', { name: 'Grant access …' }).press('Enter')
  const dialog = page.getByRole('dialog')
  // The page can show a change before the dialog closes, and takes no keys until then.
  const submit = async (name: string) => {
    await dialog.getByRole('button', { name, exact: true }).press('Enter')
    await dialog.waitFor({ state: 'detached' })
  }
  await dialog.getByLabel('Client').selectOption('Consumer')
  await dialog.getByLabel('User').fill('anna')
  await dialog.getByLabel('Topic').fill('ord*')
  await dialog.getByLabel('Group').fill('shop')
  await shows(dialog, 'may read topics that begin with ord')
  assert.deepEqual(await barriers(page), [])
  await submit('Allow')
  await shows(page, 'Yes: User:anna may read topics that begin with ord')
  await page.getByRole('button', { name: 'Add user …' }).press('Enter')
  await dialog.getByLabel('Name').fill('anna')
  await dialog.getByLabel('Password').fill('correct horse')
  await submit('Add user')
  await shows(page, 'has SCRAM credentials')
  await page.getByRole('button', { name: 'Set quota …' }).press('Enter')
  await dialog.getByLabel('Name').fill('anna')
  await dialog.getByLabel('Produce quota').fill('2')
  await submit('Set quota')
  await shows(page, 'user anna: writes 2.0 MB/s at most')
  for (const width of [1280, 400]) {
    await page.setViewportSize({ width, height: 800 })
    await assertFits(page)
    assert.deepEqual(await barriers(page), [])
    await keepPicture(page, `access-${width}`)
  }
  await page.getByRole('button', { name: /^Delete ACL: may read topics/ }).press('Enter')
  await dialog.getByRole('button', { name: 'Delete ACL' }).press('Enter')
  await shows(page, 'No: nothing has been said about it')
  await page.close()
})

test('Ctrl-K finds a topic by a part of its name, and opens it', { skip }, async () => {
  const page = await open('/logs', 400)
  await page.getByRole('heading', { name: 'Logs' }).waitFor(patient)
  await page.keyboard.press('Control+k')
  await page.getByRole('dialog').waitFor(patient)
  await page.keyboard.type('RDER')
  const found = page.getByRole('option', { name: 'orders topic' })
  await found.waitFor(patient)
  assert.deepEqual(await barriers(page), [])
  await keepPicture(page, 'palette-400')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'orders' }).waitFor(patient)
  assert.equal(await page.getByRole('dialog').count(), 0)
  await page.close()
})

test('Enter in the palette waits for the answer to what was typed', { skip }, async () => {
  const page = await open('/logs', 400)
  await page.getByRole('heading', { name: 'Logs' }).waitFor(patient)
  const answering = Promise.withResolvers<void>()
  await page.route('**/api/{topics,lag}?*', route => answering.promise.then(() => route.continue()))
  await page.keyboard.press('Control+k')
  await page.getByRole('dialog').getByRole('combobox').fill('orders')
  await page.keyboard.press('Enter')
  await shows(page, 'Searching …')
  answering.resolve()
  await page.waitForURL('**/orders')
  await page.close()
})

test('the page of a group says why records wait', { skip }, async t => {
  await write('orders', 'old', { total: 1 }, Date.now() - 3_600_000)
  await new Admin(client).alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0 }])
  for (let minute = 30; minute >= 0; minute--) {
    const ts = Date.now() - minute * 60_000
    const record = { ts, group: 'billing', state: 'Empty', members: 0, verdict: 'empty' }
    await write('consumer-lag', 'billing', { ...record, written: ts / 10, lag: 100 - minute }, ts)
  }
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/groups/billing', width)
      await shows(page, 'The group has no members.')
      await shows(page, /^The oldest unconsumed record has waited for/)
      await page
        .getByRole('img', { name: /^Records produced and consumed, last: produced 100\/s/ })
        .waitFor(patient)
      await assertFits(page)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `group-${width}`)
      await page.close()
    })
})

test('the page of a queue shows its jobs by attempt, and where those go that always fail', {
  skip,
}, async t => {
  await new Admin(client).createTopics([{ name: 'dlq.orders', partitions: 1, replicationFactor: 1 }])
  await producer.send(['a', 'b'].map(value => ({ topic: 'dlq.orders', value })))
  const settings = { 'errors.deadletterqueue.topic.name': 'dlq.orders' }
  await new Admin(client).alterConfigs({ type: 'group', name: 'packers' }, settings)
  await new Admin(client).createTopics([{ name: 'packing', partitions: 1, replicationFactor: 1 }])
  await producer.send([{ topic: 'packing', value: 'one' }])
  await using queue = new JobQueue(client, { groupId: 'packers', topics: ['packing'] })
  using hanging = new DisposableStack()
  const lastAttempt = Promise.withResolvers<void>()
  void queue.eachJob(({ deliveries, release }) => {
    if (deliveries < 5) return release()
    lastAttempt.resolve()
    return new Promise<void>(resolve => hanging.defer(resolve))
  })
  await lastAttempt.promise
  const record = { ts: Date.now(), group: 'packers', state: 'Stable', members: 2, verdict: 'keeping-up' }
  await write('consumer-lag', 'packers', { ...record, written: 100, lag: 1 })
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      const page = await open('/groups', width)
      await page.getByRole('link', { name: 'packers' }).press('Enter')
      const jobs = page.getByRole('region', { name: 'Jobs', exact: true })
      await jobs.getByRole('row', { name: '5 the last 1 0' }).waitFor(patient)
      const rows = await jobs.getByRole('row').allInnerTexts()
      assert.deepEqual(
        rows.slice(1).map(text => text.split(/\s+/).join(' ')),
        ['1 0 0', '5 the last 1 0'],
      )
      await assertFits(page)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `queue-${width}`)
      const letters = page.getByRole('paragraph').filter({ hasText: '2 dead letters' })
      await letters.getByRole('link', { name: 'dlq.orders' }).press('Enter')
      await page.getByRole('heading', { name: 'dlq.orders' }).waitFor(patient)
      await page.close()
    })
})

test('before a broker leaves, its partitions move to others, after a look at the plan', { skip }, async t => {
  const leaving = (await client.refresh(['orders']))[0]!.partitions[0]!.leader
  const brokers = [...client.brokers].map(([id, { host, port }]) => ({
    id,
    address: `${host}:${port}`,
    isUp: true,
    isController: false,
    leads: 1,
    holds: 1,
    disk: null,
    produceMs: null,
    lostLogs: 0,
    offlineLogDirs: 0,
  }))
  const none = { count: 0, names: [] }
  const troubles = { offline: none, underReplicated: none, underMinIsr: none, notPreferred: 0 }
  const look = {
    ts: Date.now(),
    cluster: 'vivarium',
    brokers,
    topics: 1,
    partitions: 1,
    written: 0,
    scrapeMs: 1,
  }
  await write('kafka-metrics', 'vivarium', { ...look, ...troubles })
  const page = await open('/brokers', 400)
  await page.getByRole('link', { name: `broker-${leaving}` }).press('Enter')
  await shows(page.getByRole('row', { name: 'orders-0' }), 'leader')
  for (const width of [400, 1280])
    await t.test(`the pages fit ${width} px`, async () => {
      await page.setViewportSize({ width, height: 800 })
      await assertFits(page)
      await keepPicture(page, `broker-${width}`)
      assert.deepEqual(await barriers(page), [])
    })
  await page.getByRole('link', { name: 'Configs' }).press('Enter')
  await page.getByRole('row', { name: 'broker.id', exact: false }).first().waitFor(patient)
  await page.getByRole('link', { name: 'Drain …' }).press('Enter')
  await shows(page, 'Nothing has been changed yet')
  await page.getByRole('row', { name: /^orders-0 / }).waitFor(patient)
  assert.deepEqual(await barriers(page), [])
  await keepPicture(page, 'plan-1280')
  await page.setViewportSize({ width: 400, height: 800 })
  await keepPicture(page, 'plan-400')
  await page.getByRole('button', { name: /^Reassign \d+ partitions …$/ }).press('Enter')
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Throttle in MB/s').fill('20')
  assert.deepEqual(await barriers(page), [])
  await dialog.getByRole('button', { name: 'Reassign', exact: true }).press('Enter')
  // Partitions with a replica on every broker cannot move.
  await shows(page, `replicas cannot leave broker-${leaving}`)
  await until(
    async () => (await client.refresh(['orders']))[0]!.partitions[0]!.leader !== leaving,
    () => 'orders is still led by the broker that leaves',
  )
  await page.close()
})
