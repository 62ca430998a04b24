import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { until } from '../../test-support/src/until.ts'
import { app, describeApplication, json, topic, tumbling } from '../src/index.ts'
import { type Brokers, startBrokers } from './brokers.ts'

const clicks = topic('clicks', { value: json<{ page: string }>() })

let servers: Brokers
let cluster: Cluster

before(async () => {
  servers = await startBrokers()
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await new Admin(cluster).createTopics([{ name: 'clicks', partitions: 4 }])
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

function describeCounting() {
  const site = app('site')
  const byPage = site.stream(clicks).groupBy(click => click.page)
  return {
    site,
    total: byPage.count('total'),
    perMinute: byPage.window(tumbling('1m', { grace: '1h' })).count('per-minute'),
  }
}

test('any instance, and an external program, reads every key; changes are followed live', async () => {
  const options = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    queries: {},
  } as const
  const { site, total, perMinute } = describeCounting()
  await using first = await site.start(options)
  await using second = await describeCounting().site.start(options)
  await until(
    () => first.status.running.length > 0 && second.status.running.length > 0,
    () => JSON.stringify([first.status, second.status]),
  )
  await using outside = await site.connect({ bootstrapServers: servers.bootstrap })
  const stop = new AbortController()
  const seen = new Map<string, number | null>()
  const following = (async () => {
    for await (const { key, value } of outside.table(total).changes(stop.signal)) seen.set(key, value)
  })()

  const producer = new Producer(cluster)
  const pages = Array.from({ length: 12 }, (_, i) => `page${i}`)
  // Brokers delete records that are older than a week, which would include those of 1970.
  const startMs = Math.floor(Date.now() / 60_000 - 2) * 60_000
  // The follower starts at the end of the changelog, which it takes a moment to find.
  await until(async () => {
    await producer.send([{ topic: 'clicks', value: '{"page":"probe"}', timestampMs: startMs }])
    return seen.has('probe')
  })
  await producer.send(
    pages.flatMap(page =>
      [0, 60_000, 61_000].map(afterMs => ({
        topic: 'clicks',
        value: `{"page":"${page}"}`,
        timestampMs: startMs + afterMs,
      })),
    ),
  )
  for (const reader of [first, second, outside])
    for (const page of pages)
      await until(
        async () => (await reader.table(total).get(page)) === 3,
        () => `${page} is not 3`,
      )
  // The windows are counted by other tasks than the totals.
  await until(async () => (await outside.table(perMinute).get('page1', { atMs: startMs })) === 1)
  await until(async () => (await outside.table(perMinute).get('page1', { atMs: startMs + 60_000 })) === 2)
  assert.deepEqual(
    (await second.table(perMinute).entries('page1')).map(({ key, value }) => [key.start, value]),
    [
      [startMs, 1],
      [startMs + 60_000, 2],
    ],
  )
  assert.deepEqual(
    (await first.table(total).entries()).map(({ key }) => key).sort(),
    [...pages, 'probe'].sort(),
  )
  await until(
    () => pages.every(page => seen.get(page) === 3),
    () => `followed ${JSON.stringify([...seen])}`,
  )
  stop.abort()
  await following

  const page = await fetch(`http://${second.address}/tables/total/page7`)
  assert.deepEqual(
    ((await page.json()) as { value: number }[]).map(({ value }) => value),
    [3],
  )
  assert.match(
    await (await fetch(`http://${first.address}/metrics`)).text(),
    /processed_records_total\{application="site",task="\d_\d"\} \d/,
  )
  // The instances may be rebalancing, in order to even out their tasks.
  const described = await until(() => describeApplication(cluster, 'site'))
  assert.equal(described.instances.length, 2)
  await producer.close()
})

test('entries() returns all of a large table, including those with long keys', async t => {
  const pages = topic('pages', { value: json<number>() })
  await new Admin(cluster).createTopics([{ name: pages.name, partitions: 1 }])
  const keys = [...Array.from({ length: 12_000 }, (_, i) => `/page/${i}`), `/search?${'q'.repeat(3_000)}`]
  await using producer = new Producer(cluster)
  await producer.send(keys.map(key => ({ topic: pages.name, key, value: '1' })))
  const site = app('large')
  const visits = site.stream(pages).groupByKey().count('visits')
  const folder = mkdtempSync(join(tmpdir(), 'large-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const options = { bootstrapServers: servers.bootstrap, state: { folder }, queries: {} }
  for (const start of ['first', 'second']) {
    await using running = await site.start(options)
    await until(
      async () =>
        running.status.running.length === 1 && (await running.table(visits).get(keys.at(-1)!)) === 1,
      () => `the last page is not counted after the ${start} start`,
    )
    assert.equal((await running.table(visits).entries()).length, keys.length)
  }
})
