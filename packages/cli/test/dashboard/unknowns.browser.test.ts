// No page reports a part as the whole, and no form reports an outcome that it does not know.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  encodeStored,
  joinGroup,
  syncGroup,
} from '@vivarium/kafka-protocol'
import type { Page } from 'playwright-core'
import { keepPicture, launchBrowser, openPage, shows, withoutBrowser as skip } from '../browser.ts'
import { RunningCluster } from '../running-cluster.ts'
import { allPages, untilLoaded } from './all-pages.ts'

const parts = new AsyncDisposableStack()
let kafka: Cluster
let admin: Admin
let producer: Producer
let page: Page
let origin: string

before(async () => {
  if (skip) return
  const cluster = parts.use(await RunningCluster.startWithoutTimingAlerts('--servers', '1', '--brokers', '1'))
  origin = `http://127.0.0.1:${cluster.dashboardPort}`
  kafka = parts.use(new Cluster({ bootstrapServers: cluster.bootstrapServers[0]! }))
  admin = new Admin(kafka)
  producer = parts.use(new Producer(kafka))
  await admin.createTopics(['orders', 'refunds', 'clicks'].map(name => ({ name, partitions: 2 })))
  for (const topic of ['orders', 'refunds']) await produce(topic, 900)
  page = await openPage(parts.use(await launchBrowser()), { viewport: { width: 1280, height: 900 } })
})

after(() => parts.disposeAsync())

function produce(topic: string, count: number) {
  return producer.send(Array.from({ length: count }, () => ({ topic, partition: 1, value: 'x' })))
}

/** Joins a group that has committed only the empty partition `orders-0`, as a member that reads nothing. */
async function join(groupId: string, topics: string[], partitions: number[]): Promise<void> {
  await admin.alterConsumerGroupOffsets(groupId, [{ topic: 'orders', partition: 0, offset: 0 }])
  await joinWithoutCommit(groupId, topics, partitions)
}

async function joinWithoutCommit(groupId: string, topics: string[], partitions: number[]): Promise<void> {
  const { memberId, generationId } = await kafka.broker(
    kafka.controllerId,
    joinGroup,
    {
      groupId,
      sessionTimeoutMs: 600_000,
      rebalanceTimeoutMs: 1_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'custom', metadata: encodeStored(consumerProtocolSubscription, 0, { topics }) }],
    },
    { versions: [2, 3] },
  )
  const assignedPartitions = topics.map(topic => ({ topic, partitions }))
  const assignment = encodeStored(consumerProtocolAssignment, 0, { assignedPartitions })
  const request = { groupId, generationId, memberId, assignments: [{ memberId, assignment }] }
  await kafka.broker(kafka.controllerId, syncGroup, request, { versions: [1, 3] })
}

test('no page says that a group keeps up, if it has never committed a partition with records', {
  skip,
}, async () => {
  await join('billing', ['orders', 'refunds'], [0, 1])
  await page.goto(`${origin}/groups`)
  await shows(page, 'position unknown')
  const naming: string[] = []
  for await (const path of allPages(page, origin, ['/topics/orders', '/topics/refunds', '/groups/billing'])) {
    const text = (await page.locator('main').allInnerTexts()).join()
    assert.doesNotMatch(
      text,
      /\bno lag|(?<!known )\blag\s0|[1-9] \/ \d keeping up|^keeping up|No consumer group reads/m,
      path,
    )
    if (!text.includes('billing') || path === '/logs') continue
    naming.push(path)
    await keepPicture(page, `unknown-position${path.replaceAll('/', '-')}`)
    assert.match(text, /unknown/, path)
  }
  for (const path of ['/', '/flow', '/groups', '/topics/orders/groups', '/topics/refunds/groups'])
    assert.ok(naming.includes(path), `${path} is not among ${naming}`)

  // The overview counts the group among all, but not among those that keep up.
  await admin.deleteRecords([{ topic: 'orders', partition: 1, offset: 900 }])
  await join('audit', ['orders'], [0, 1])
  await page.goto(origin)
  await shows(page, '1 / 2 keeping up')
})

test('a group without any commit is shown with its topic, and charts mark its lag as unknown', {
  skip,
}, async () => {
  await joinWithoutCommit('ledger', ['refunds'], [0, 1])
  await page.goto(`${origin}/flow`)
  await shows(page.locator('main'), 'ledger')
  await keepPicture(page, 'no-commit-flow')
  await page.goto(`${origin}/topics/refunds/groups`)
  await shows(page.getByRole('row', { name: /ledger/ }), 'position unknown')
  await keepPicture(page, 'no-commit-groups')
  await page.goto(origin)
  await shows(page.locator('.legend'), 'at most (position unknown)')
  await keepPicture(page, 'no-commit-overview')
  await page.goto(`${origin}/groups/billing`)
  await shows(page.locator('.legend'), 'at most (position unknown)')
  await keepPicture(page, 'no-commit-chart')
})

test('a live tail counts the records that it no longer lists', { skip }, async () => {
  await page.goto(`${origin}/topics/clicks?from=live`)
  await shows(page, '0 new; waiting for more')
  await produce('clicks', 712)
  await shows(page, '500 of 712 new')
})

test('the audit events of a znode and the idempotent producers say where they end', { skip }, async () => {
  const change = { ts: 1, user: 'anna', operation: 'setData', result: 'success' }
  const changes = Array(20).fill(change)
  await page.route('**/api/znodes/changes?*', route => route.fulfill({ json: { isAudited: true, changes } }))
  await page.goto(`${origin}/zookeeper/tree`)
  await shows(page, 'Only the newest 20 events are listed.')
  const idempotent = Array.from({ length: 500 }, (_, producerId) => ({ producerId, lastTimestampMs: 1 }))
  const json = { clients: [], completeForMs: null, idempotent, problems: [] }
  await page.route('**/api/topics/clicks/producers', route => route.fulfill({ json }))
  await page.goto(`${origin}/topics/clicks/producers`)
  await shows(page, 'Only the 500 most recent are listed.')
  await page.unrouteAll()
})

/** Gives a value to each empty field of the open form, and types the word that confirms it. */
async function fillIn(): Promise<void> {
  const dialog = page.getByRole('dialog')
  for (const field of await dialog
    .locator('input:not([type]), input[type=password], textarea:enabled')
    .all()) {
    const label = (await field.locator('..').textContent())!
    const [, word] = /^To confirm, type (.*)/.exec(label) ?? []
    await field.fill(word ?? `${await field.inputValue()}12345678`)
  }
  for (const field of await dialog.locator('input[type=file]').all())
    await field.setInputFiles({ name: 'lines.txt', mimeType: 'text/plain', buffer: Buffer.from('x\n') })
}

test('every form calls its outcome unknown if a proxy gives up on its request', { skip }, async () => {
  await admin.alterConsumerGroupOffsets('idle', [{ topic: 'clicks', partition: 1, offset: 0 }])
  let changes = 0
  await page.route('**/api/**', route => {
    const request = route.request()
    const isPreview = /isPreview(=|":)true/.test(request.url() + request.postData())
    if (request.method() === 'GET' || isPreview) return route.continue()
    changes++
    return route.fulfill({ status: 504, body: 'Gateway Timeout' })
  })
  const submit = page.getByRole('dialog').locator('button[type=submit]')
  const doubted = new Set<string>()
  const paths = ['/topics/clicks', '/groups/idle', '/brokers/broker-0']
  for await (const _ of allPages(page, origin, paths)) {
    const openers = page.locator('main button[aria-haspopup=dialog]:enabled')
    for (const text of new Set(await openers.allTextContents())) {
      await page.keyboard.press('Escape')
      await openers.filter({ hasText: text }).first().click()
      await fillIn()
      await untilLoaded(page)
      const [action] = await submit.allTextContents()
      if (action === undefined || action === 'Export' || (await submit.isDisabled())) continue
      const changesBefore = changes
      await submit.click()
      // An import goes on after its dialog has closed.
      const report = page.locator(action === 'Import' ? '.notice' : 'dialog form > .problem').last()
      await report.waitFor()
      if (changes === changesBefore && action !== 'Import') continue
      await shows(report, 'The outcome is unknown')
      doubted.add(action)
    }
  }
  for (const action of [
    'Produce',
    'Import',
    'Copy',
    'Create topic',
    'Delete group',
    'Set quota',
    'Save',
    'Start',
  ])
    assert.ok(doubted.has(action), `${action} is not among ${[...doubted]}`)
})
