import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from 'vivarium/kafka'
import { testDriver } from 'vivarium/streams'
import { startCluster } from 'vivarium/testing'
import { analysis, clicks, funnel, topPages } from './analysis.ts'
import { servePage } from './serve.ts'

test('pages are ranked for each minute, and each user is counted at the last step reached', () => {
  const driver = testDriver(analysis, { startMs: Date.UTC(2026, 0, 1, 12) })
  const visit = (user: string, ...pages: string[]) => {
    for (const page of pages) driver.send(clicks, user, { user, page })
  }
  visit('ann', '/', '/product', '/cart', '/paid')
  visit('bob', '/', '/product', '/', '/')
  visit('cat', '/help', '/product')
  assert.deepEqual(driver.table(topPages).get('2026-01-01T12:00')?.slice(0, 2), [
    { page: '/', count: 4 },
    { page: '/product', count: 3 },
  ])
  const reached = driver.table(funnel)
  assert.deepEqual(
    ['/', '/product', '/cart', '/paid'].map(step => reached.get(step)),
    [0, 1, 0, 1],
  )
})

test('a click that is ten seconds older than the previous click is still counted in its own time window', () => {
  const noon = Date.UTC(2026, 0, 1, 12)
  const driver = testDriver(analysis)
  for (const timestampMs of [noon + 65_000, noon + 55_000])
    driver.send(clicks, 'ann', { user: 'ann', page: '/' }, timestampMs)
  assert.deepEqual(driver.table(topPages).get('2026-01-01T12:00'), [{ page: '/', count: 1 }])
})

test('the page shows the counts of the application', async () => {
  await using servers = await startCluster()
  const { bootstrapServers } = servers
  await using cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics([{ name: clicks.name, partitions: 2 }])
  await using running = await analysis.start({ bootstrapServers, state: 'memory', queries: {} })
  const producer = new Producer(cluster)
  await producer.send(
    ['/', '/product'].map(page => ({
      topic: clicks.name,
      key: 'ann',
      value: JSON.stringify({ user: 'ann', page }),
    })),
  )
  await producer.close()
  while ((await running.table(funnel).get('/product')) !== 1);

  const { server, url } = await servePage(running.address!, 0)
  assert.match(await (await fetch(url)).text(), /Clicks, live/)
  const rows = (await (await fetch(`${url}/tables/funnel`)).json()) as { key: string; value: number }[]
  assert.equal(rows.find(({ key }) => key === '/product')?.value, 1)
  server.close()
  server.closeAllConnections()
})
