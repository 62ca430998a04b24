import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster, type TestCluster } from '@vivarium/testing'
import type { Browser, Page } from 'playwright-core'
import {
  assertFits,
  barriers,
  keepPicture,
  launchBrowser,
  patient,
  shows,
  withoutBrowser as skip,
} from '../browser.ts'
import { expose, publicUrl } from '../nginx.ts'
import { runCommand } from '../run-command.ts'

// People log in to the page with their names, and see what their role allows.

let cluster: TestCluster
let client: Cluster
let dashboard: Dashboard
let browser: Browser
let folder: string
let origin: string

before(async () => {
  if (skip) return
  folder = await mkdtemp(join(tmpdir(), 'people-'))
  const peopleFile = join(folder, 'people.json')
  for (const [name, role, ...limits] of [
    ['anna', 'administer'],
    ['carl', 'read'],
    ['vera', 'administer', '--topics', 'orders'],
  ] as const) {
    const words = ['add', name, '--role', role, ...limits, '--file', peopleFile]
    const { exitCode, stderr } = await runCommand('people', words, 'correct horse\n')
    assert.equal(exitCode, 0, stderr)
  }
  cluster = await startCluster({ brokers: 1, brokerSettings: { 'zookeeper.session.timeout.ms': 600_000 } })
  const { bootstrapServers } = cluster
  client = new Cluster({ bootstrapServers })
  await new Admin(client).createTopics([{ name: 'orders', partitions: 1 }])
  await using producer = new Producer(client)
  await producer.send([{ topic: 'orders', key: 'o1', value: '{"total": 1}' }])
  dashboard = new Dashboard(
    {
      ...{
        cluster: 'vivarium',
        host: '127.0.0.1',
        port: 0,
        publicUrl,
        readOnly: false,
        bootstrapServers,
        peopleFile,
      },
      servers: [{ name: 'server-1', address: cluster.zookeeperConnect }],
    },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  origin = await expose(await dashboard.start())
  browser = await launchBrowser()
})

after(async () => {
  await browser?.close()
  await dashboard?.stop()
  await client?.close()
  await cluster?.stop()
  if (folder !== undefined) await rm(folder, { recursive: true })
})

/** Opens a page as somebody who has to log in first. */
async function openAs(name: string, path: string, width: number): Promise<Page> {
  const context = await browser.newContext({ viewport: { width, height: 800 } })
  context.setDefaultTimeout(patient.timeout)
  const page = await context.newPage()
  await page.goto(origin + path)
  await page.getByLabel('Name').fill(name)
  assert.deepEqual(await barriers(page), [])
  await keepPicture(page, `log-in-${width}`)
  await page.getByLabel('Password').fill('correct horse')
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name, exact: true }).waitFor(patient)
  return page
}

test('somebody who may only read is offered no changes, and learns why', { skip }, async () => {
  const page = await openAs('carl', '/topics/orders', 400)
  await page.getByText('{"total": 1}').click(patient)
  await page.getByRole('button', { name: 'Copy value' }).waitFor(patient)
  for (const name of ['Produce record', 'Produce again …', 'Delete key …', 'Copy …', 'Import …'])
    assert.equal(await page.getByRole('button', { name }).count(), 0, name)
  await keepPicture(page, 'reader-400')
  await page.goto(`${origin}/zookeeper/tree`)
  await shows(page, 'Only administrators see znodes')
  await page.getByRole('button', { name: 'carl' }).press('Enter')
  await shows(page, 'You may look at everything that is open to you, but change nothing.')
  assert.deepEqual(await barriers(page), [])
  await page.getByRole('button', { name: 'Log out' }).press('Enter')
  await shows(page, 'Log in to see the cluster.')
  await page.context().close()
})

test('an administrator of some topics is offered neither znodes, nor logs, nor the audit log', {
  skip,
}, async () => {
  const page = await openAs('vera', '/zookeeper/tree', 1280)
  await shows(page, 'They must not be restricted to some topics or groups.')
  await page.goto(`${origin}/access`)
  await shows(page, 'the brokers have no authorizer')
  for (const name of ['Audit log', 'Logs'])
    assert.equal(await page.getByRole('link', { name }).count(), 0, name)
  await page.goto(`${origin}/logs`)
  await shows(page, 'Logs are not open to users who are restricted')
  await page.goto(`${origin}/alerts`)
  await shows(page, 'You see only the alerts about your topics and groups')
  await page.context().close()
})

test('pages tell a restricted user that they show only a part', { skip }, async () => {
  await new Admin(client).alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0 }])
  const page = await openAs('vera', '/groups/billing', 1280)
  await shows(page, 'The lag and the partitions are those of your topics.')
  await page.goto(`${origin}/access`)
  await shows(page, 'ACLs on topics and groups that are not open to you are left out.')
  await page.context().close()
})

test('the check of an ACL does not answer from the part of the ACLs that a user sees', { skip }, async () => {
  const page = await openAs('vera', '/access', 1280)
  const acls = { isEnforced: true, superUsers: [], allowsUnlisted: false, users: [], acls: [], quotas: [] }
  await page.route('**/api/access', route => route.fulfill({ json: acls }))
  await page.goto(`${origin}/access?who=dave&name=salaries`)
  await shows(page, 'Unknown: salaries is not open to you.')
  await page.goto(`${origin}/access?who=dave&name=orders`)
  await shows(page, 'No: nothing has been said about it.')
  await page.context().close()
})

test('administrators see who did what', { skip }, async t => {
  const page = await openAs('anna', '/topics', 1280)
  await page.getByRole('button', { name: 'Create topic' }).press('Enter', patient)
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Name').fill('baskets')
  await dialog.getByRole('button', { name: 'Create topic' }).press('Enter')
  await page.getByRole('heading', { name: 'baskets' }).waitFor(patient)
  await page.getByRole('link', { name: 'Access' }).press('Enter')
  await page.getByRole('link', { name: 'Audit log' }).press('Enter', patient)
  for (const width of [1280, 400])
    await t.test(`${width} px`, async () => {
      await page.setViewportSize({ width, height: 800 })
      await page.getByRole('row', { name: /anna create topic baskets/ }).waitFor(patient)
      await assertFits(page)
      assert.deepEqual(await barriers(page), [])
      await keepPicture(page, `audit-${width}`)
    })
  await page.context().close()
})

test('administrators see that the users file is rejected, until it is corrected', { skip }, async () => {
  const page = await openAs('anna', '/topics', 400)
  const file = join(folder, 'people.json')
  const valid = await readFile(file)
  await writeFile(file, '{ "people": { "temp": { "role": "boss" } } }')
  const banner = page.getByText(/The users file was rejected.*people\.temp\.role/)
  await banner.waitFor(patient)
  await assertFits(page)
  await keepPicture(page, 'rejected-users')
  await writeFile(file, valid)
  await banner.waitFor({ ...patient, state: 'detached' })
  await page.context().close()
})
