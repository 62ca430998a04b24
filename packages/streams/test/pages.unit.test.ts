import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chance } from '@vivarium/simulator'
import {
  app,
  type Grouped,
  hopping,
  type PageOptions,
  session,
  sliding,
  type Table,
  testDriver,
  text,
  topic,
  type Windowed,
} from '../src/index.ts'

type Key = string | Windowed<string>
const clicks = topic('clicks', { value: text })
const keys = ['', 'a', 'ab', 'abc', 'b', 'zoë', 'zoë/1', '東京']
const grace = { grace: '5m' } as const
const tables: Record<string, (grouped: Grouped<string, string>) => unknown> = {
  'a table': grouped => grouped.count('counts'),
  'hopping windows': grouped => grouped.window(hopping('1m', '30s', grace)).count('counts'),
  'sliding windows': grouped => grouped.window(sliding('10s', grace)).count('counts'),
  sessions: grouped => grouped.window(session('10s', grace)).count('counts'),
}
const plain = (key: Key) => (typeof key === 'string' ? key : key.key)
const compare = (a: Key, b: Key) => Buffer.from(plain(a)).compare(Buffer.from(plain(b)))

function filled(describe: (grouped: Grouped<string, string>) => unknown) {
  const site = app('site')
  const table = describe(site.stream(clicks).groupByKey()) as Table<Key, number>
  const driver = testDriver(site)
  const chance = new Chance(3)
  for (let i = 0; i < 60; i++) {
    driver.send(clicks, chance.pick(keys), 'click', chance.below(290_000))
    if (i === 30) driver.restart()
  }
  return driver.table(table)
}

for (const [kind, describe] of Object.entries(tables))
  test(`the pages of ${kind} hold every selected entry once, ordered by key and time`, () => {
    const reader = filled(describe)
    const selections: [PageOptions<Key>, (key: string) => boolean][] = [
      [{}, () => true],
      [{ prefix: 'zoë' }, key => key.startsWith('zoë')],
      [{ from: 'ab', to: 'b' }, key => key.startsWith('ab')],
      [{ prefix: 'a', to: 'abc' }, key => key === 'a' || key === 'ab'],
      [{ from: 'b', to: 'a' }, () => false],
    ]
    for (const [options, isSelected] of selections)
      for (const [limit, period] of [
        [1, {}],
        [3, { fromMs: 100_000, toMs: 200_000 }],
        [100, {}],
      ] as const) {
        const read: unknown[] = []
        let after: string | null = null
        do {
          const page: ReturnType<typeof reader.page> = reader.page({ ...options, ...period, limit, after })
          assert.ok(page.next === null || page.entries.length === limit)
          read.push(...page.entries)
          after = page.next
        } while (after)
        const all = reader.entries(undefined, period).filter(({ key }) => isSelected(plain(key)))
        assert.deepEqual(
          read,
          all.sort((a, b) => compare(a.key, b.key)),
        )
      }
  })

test('an invalid limit, or a key in place of a cursor, is refused', () => {
  const reader = filled(tables['a table']!)
  assert.throws(() => reader.page({ limit: 0 }), /from 1 to 10000/)
  assert.throws(() => reader.page({ after: 'anna' }), /to start at a key, use 'from'/)
})
