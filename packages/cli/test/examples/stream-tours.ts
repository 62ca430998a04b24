import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { eventually, type Reader } from './reader.ts'

/** Kills processes and waits for their return, starts a second instance, and returns that instance's address. */
async function killAndScale({ app, signal, start }: Reader, ...names: string[]): Promise<string> {
  await signal(...names)
  await app.shows(/SIGKILL[\s\S]*Open http/)
  const [url] = await start().shows(/http:\S+/)
  return url
}

export async function logAggregation(reader: Reader): Promise<void> {
  const { run, runUntil, start, freeze, page } = reader
  type Data = { services: { key: string; value: object }[]; found: { message: string }[] }
  const logs = join(reader.folder, 'logs')
  await eventually(page)
  await run()
  await runUntil(/the kettle is empty/)
  await start().shows(/shipping/)
  assert.match(await run(), /info.*warn.*error[\s\S]*\d+ entries in \d+ files/)
  const url = await killAndScale(reader, 'shipper', 'main')
  await eventually(() => assert.ok(existsSync(join(logs, 'shop.log.1'))))
  freeze('services')
  const textOf = (service: string) =>
    globSync(`${service}.log*`, { cwd: logs })
      .map(name => readFileSync(join(logs, name)))
      .join('')
  await eventually(async () => {
    const { services, found } = await page<Data>('shop+timeout', url)
    assert.ok(services.some(({ key }) => key === 'broker-1'))
    for (const service of ['shop', 'billing', 'mail', 'kitchen']) {
      const count = (pattern: RegExp) => textOf(service).match(pattern)?.length ?? 0
      const expected = {
        entries: count(/^\S/gm),
        warnings: count(/WARNING/g),
        errors: count(/ERROR|"level":50/g),
      }
      assert.deepEqual(services.find(({ key }) => key === service)?.value, expected)
    }
    const newest = [...(textOf('shop').match(/.*timeout.*/g) ?? [])].sort().reverse().slice(0, 10)
    assert.deepEqual(
      found.map(({ message }) => message),
      newest.map(line => JSON.parse(line).msg),
    )
  })
}

export async function analysis(reader: Reader): Promise<void> {
  const { run, runUntil, freeze, page, read } = reader
  type Minute = {
    startMs: number
    views: number
    topPages: { page: string; views: number; loadMs: { p95: number } }[]
  }
  await eventually(async () => assert.ok((await read('site-minutes')).length >= 8))
  await runUntil(/topPages/)
  await run()
  await runUntil(/tunnel/)
  const url = await killAndScale(reader, 'main')
  freeze('visitors')
  await eventually(async () => {
    using database = new DatabaseSync(':memory:')
    for (const name of ['views', 'checkouts']) {
      const columns = ['key', 'page', 'loadMs', 'campaign', 'total', 'atMs'].map(
        field => `value ->> '${field}' AS ${field}`,
      )
      const events = (await read(`site-${name}`)).filter(({ key }) => key !== 'ann')
      database
        .prepare(`CREATE TABLE ${name} AS SELECT ${columns} FROM json_each(?)`)
        .run(JSON.stringify(events))
    }
    const rows = (query: string) => database.prepare(query).all().map(Object.values)
    const newestMs: number = rows('SELECT max(atMs) FROM views')[0]![0]

    const minutes = await read<Minute>('site-minutes')
    assert.deepEqual(
      minutes.map(({ startMs, views }) => [startMs, views]),
      rows(
        `SELECT atMs / 60000 * 60000 AS start, count(*) FROM views WHERE start + 90000 <= ${newestMs} GROUP BY 1 ORDER BY 1`,
      ),
    )
    for (const { startMs, topPages } of minutes) {
      const ofMinute = `FROM views WHERE atMs / 60000 = ${startMs / 60_000}`
      assert.deepEqual(
        topPages.map(({ views }) => views),
        rows(`SELECT count(*) ${ofMinute} GROUP BY page ORDER BY 1 DESC LIMIT 5`).flat(),
      )
      for (const top of topPages) {
        const times = rows(`SELECT loadMs ${ofMinute} AND page = '${top.page}' ORDER BY 1`).flat()
        assert.ok(Math.abs(top.loadMs.p95 / times[Math.ceil((95 * times.length) / 100) - 1] - 1) <= 0.0101)
      }
    }

    // Each generated visitor has one visit. The newest visits may still be open, depending on their partition.
    const closedMs = newestMs - 180_000
    const visits = await read<{ views: number; startMs: number; endMs: number }>('site-visits')
    assert.deepEqual(
      visits
        .filter(({ endMs }) => endMs < closedMs)
        .map(({ key, views, startMs, endMs }) => [key, views, startMs, endMs])
        .sort(),
      rows(
        `SELECT key, count(*), min(atMs), max(atMs) FROM views GROUP BY 1 HAVING max(atMs) < ${closedMs} ORDER BY 1`,
      ),
    )

    const { campaigns, late } = await page<{ campaigns: { key: string; value: number }[]; late: number }>(
      '',
      url,
    )
    assert.equal(late, (await read('site-views')).filter(({ key }) => key === 'ann').length)
    assert.deepEqual(
      campaigns.map(({ key, value }) => [key, value]).sort(),
      rows(`SELECT v.campaign, sum(c.total) FROM views v JOIN checkouts c USING (key)
            WHERE v.campaign NOT NULL AND c.atMs - v.atMs BETWEEN 0 AND 600000 GROUP BY 1 ORDER BY 1`),
    )
  })
}

export async function recommendation(reader: Reader): Promise<void> {
  const { run, runUntil, freeze, page, read } = reader
  type Scores = { item: string; score: number }[]
  type Data = {
    nowMs: number
    together: Scores
    popular: Scores
    hitRates: { together: number; popular: number }
  }
  await eventually(page)
  await run()
  await runUntil(/"together": \[\s+\{\s+"item": "matcha"/)
  const url = await killAndScale(reader, 'main')
  await eventually(async () => {
    const { hitRates } = await page<Data>()
    assert.ok(hitRates.together > hitRates.popular)
  })
  freeze('shoppers')
  await eventually(async () => {
    const baskets = await read<{ items: string[] }>('shop-baskets')
    const { nowMs, together, popular } = await page<Data>('tea', url)
    const assertBest = (actual: Scores, among: typeof baskets) => {
      const scores = new Map<string, number>()
      for (const { items, timestampMs } of among)
        for (const item of items)
          scores.set(item, (scores.get(item) ?? 0) + 2 ** ((timestampMs - nowMs) / 3_600_000))
      scores.delete('tea')
      const highest = [...scores.values()].sort((a, b) => b - a).slice(0, 5)
      assert.equal(actual.length, highest.length)
      for (const [i, { item, score }] of actual.entries())
        for (const expected of [highest[i]!, scores.get(item)!])
          assert.ok(Math.abs(score - expected) < 1e-6, `${item}: ${score} ≠ ${expected}`)
    }
    assertBest(popular, baskets)
    assertBest(
      together,
      baskets.filter(({ items }) => items.includes('tea')),
    )
  })
}
