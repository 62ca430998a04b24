import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Dashboard } from '@vivarium/dashboard'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { longTimeouts } from '../../../test-support/src/long-timeouts.ts'
import { until } from '../../../test-support/src/until.ts'
import { keepPicture, launchBrowser, openPage, shows, withoutBrowser as skip } from '../browser.ts'

test('Drain empties a broker and keeps new topics off it, until the drain is undone', { skip }, async () => {
  await using parts = new AsyncDisposableStack()
  const servers = parts.use(await startCluster({ brokers: 2, brokerSettings: longTimeouts }))
  const { bootstrapServers } = servers
  const kafka = parts.use(new Cluster({ bootstrapServers }))
  const brokersOf = async (name: string) =>
    new Set((await kafka.refresh([name]))[0]!.partitions.flatMap(({ replicas }) => replicas))
  const create = async (name: string) => {
    await new Admin(kafka).createTopics([{ name, partitions: 2, replicationFactor: 1 }])
    await kafka.topic(name)
    return brokersOf(name)
  }
  const [leaving] = await create('orders')
  const name = `broker-${leaving}`
  const dashboard = new Dashboard(
    { cluster: 'vivarium', host: '127.0.0.1', port: 0, readOnly: false, servers: [], bootstrapServers },
    { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog },
  )
  const port = await dashboard.start()
  parts.defer(() => dashboard.stop())
  const page = await openPage(parts.use(await launchBrowser()), { viewport: { width: 1280, height: 900 } })
  const confirm = async (opener: string, action: string) => {
    await page.getByRole('button', { name: opener }).click()
    await page.getByRole('dialog').getByRole('button', { name: action, exact: true }).click()
  }

  await page.goto(`http://127.0.0.1:${port}/brokers/${name}`)
  await page.getByRole('link', { name: 'Drain …' }).click()
  await page.getByRole('button', { name: `Drain ${name} …` }).click()
  await page.getByLabel('Throttle').fill('0,5')
  await shows(page, 'with a decimal point and without a unit, such as 0.5')
  await page.keyboard.press('Escape')
  await confirm(`Drain ${name} …`, 'Drain')
  await shows(page, `${name} has no replicas, and gets no new ones. It can be removed.`)
  await keepPicture(page, 'drained')
  await until(async () => !(await brokersOf('orders')).has(leaving!))
  assert.ok(!(await create('during')).has(leaving!))

  await page.getByLabel('Goal').selectOption('size')
  await shows(page, 'The brokers that are not drained are balanced')
  await page.getByRole('row', { name: `${name} 0 ` }).waitFor()
  await keepPicture(page, 'balanced-beside-drained')
  await page.getByRole('link', { name, exact: true }).click()

  await confirm('Undo the drain …', 'Undo the drain')
  await shows(page, `${name} has no replicas now, but a new topic may get some there.`)
  await keepPicture(page, 'undrained')
  assert.ok((await create('after')).has(leaving!))
})
