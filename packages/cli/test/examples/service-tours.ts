import assert from 'node:assert/strict'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { eventually, type Reader } from './reader.ts'

export async function jobs({ app, start, runUntil }: Reader): Promise<void> {
  await app.shows(/\.jpg drawn by painter/)
  await runUntil(/LAG[\s\S]*pictures/)
  await runUntil(/CONSUMER-ID[\s\S]*pictures/)
  const known = new Set(app.output.match(/(?<=by painter )\d+/g))
  const another = start()
  // With --last, the command exits at the end of the topic, which is empty until a picture has failed often
  // enough.
  await runUntil(/\.txt: .*is not a picture/)
  await app.shows(new RegExp(`by painter (?!(${[...known].join('|')})\\b)`))
  assert.equal(another.exitCode, undefined, another.output)
}

export async function microservices({
  app,
  commands,
  run,
  runUntil,
  signal,
  freeze,
  page,
  read,
  folder,
}: Reader): Promise<void> {
  await runUntil(/"ready":true/)
  await runUntil(/200 OK/)
  await run()
  const order = commands.shift()!
  assert.match(await run(order), /"total":10/)
  assert.match(await run(order), /"total":10/)
  assert.match(await run(order.replace('tea', 'cocoa')), /another order already has the id mine/)
  await run()
  await runUntil(/bad: .*unknown card/)
  const [, leader] = await app.shows(/(relay-\d) +leads/)
  await signal(leader!, 'orders-1', 'billing-1')
  using database = new DatabaseSync(join(folder, 'shop', 'shop.db'), { timeout: 60_000 })
  // Holding the write lock ensures that the service is not frozen with it.
  database.exec('BEGIN IMMEDIATE')
  await signal('payments')
  database.exec('COMMIT')
  await app.shows(/paused, because all calls fail: .*payments/)
  await signal('payments')
  await run()
  freeze('customers')
  const rows = (query: string) => database.prepare(`${query} ORDER BY 1`).all().map(Object.values)
  await eventually(async () => {
    const payable = rows("SELECT id, total FROM orders WHERE card = 'visa'")
    assert.deepEqual(rows('SELECT * FROM charges'), payable)
    assert.deepEqual(rows('SELECT * FROM invoices'), payable)
    assert.deepEqual(rows('SELECT * FROM outbox'), [])
    assert.partialDeepStrictEqual(await page(), { totals: { Orders: payable.length + 1 } })
  })
  assert.deepEqual(new Set((await read('failed-orders')).map(({ key }) => key)), new Set(['bad']))
}

export async function monitoring({ app, run, signal, page, read }: Reader): Promise<void> {
  await eventually(page)
  await run()
  await run()
  await app.shows(/FIRING mine memory_megabytes is \d+, above 10/)
  await signal('scraper', 'main', 'notifier')
  await signal('checkout', 'pager')
  await eventually(async () =>
    assert.ok((await read('service-alerts')).some(({ key }) => key === 'mine down')),
  )
  await signal('checkout', 'pager')
  await app.shows(/FIRING mine down is 1[\s\S]*RESOLVED mine down/)
  await eventually(async () => {
    const samples = await read<{ value: number; atMs: number }>('service-metrics')
    const alerts = await read<{ status: string; text: string; atMs: number }>('service-alerts')
    for (const [name, threshold] of Object.entries({
      'checkout down': 0,
      'checkout queue_length': 80,
      'mine memory_megabytes': 10,
    })) {
      const series = samples.filter(({ key }) => key === name)
      const fires = series.map(({ atMs }, i) => {
        const from = series.findLastIndex(earlier => earlier.atMs <= atMs - 5_000)
        return from >= 0 && series.slice(from, i + 1).every(({ value }) => value > threshold)
      })
      const changes = series.filter((_, i) => fires[i] !== (fires[i - 1] ?? false))
      assert.deepEqual(
        alerts.filter(({ key }) => key === name).map(({ atMs }) => atMs),
        changes.map(({ atMs }) => atMs),
      )
    }
    for (const { atMs, status, text } of alerts)
      assert.ok(app.output.includes(`${new Date(atMs).toISOString()} ${status.toUpperCase()} ${text}`), text)
  })
}

export async function bigData({ app, runUntil, signal, freeze, page, read }: Reader): Promise<void> {
  await app.shows(/Flink has the job/)
  await eventually(page)
  await runUntil(/checkpoints/)
  await runUntil(/"cents":\d+/)
  const { leader } = await page<{ leader: string }>()
  app.output += '(kill)\n'
  await signal(leader, 'taskmanager')
  await app.shows(/\(kill\)[\s\S]*jobmanager-\d leads/)
  freeze('stores')
  await eventually(async () => {
    const sales = await read<{ store: string; cents: number }>('store-sales')
    const expected = [...Map.groupBy(sales, ({ store }) => store)].map(([store, own]) => ({
      store,
      sales: own.length,
      cents: own.reduce((sum, { cents }) => sum + cents, 0),
    }))
    assert.deepEqual(new Set((await page<{ stores: object[] }>()).stores), new Set(expected))
    assert.equal((await read('store-revenue')).length, sales.length)
  })
}
