import assert from 'node:assert/strict'
import { test } from 'node:test'
import { z } from 'zod'
import {
  type App,
  app,
  bytes,
  type Format,
  json,
  type Stream,
  store,
  testDriver,
  text,
  topic,
  within,
} from '../src/index.ts'
import { validatedOnce } from '../src/serdes/converted-json.ts'
import { InternalFormats } from '../src/serdes/internal-formats.ts'
import { storedJson } from '../src/serdes/stored-json.ts'

const cents = z.number().transform(euros => euros * 100)
const written = topic('orders', { value: json<unknown>() })
const probes = topic('probes', { value: text })
const placedAt = new Date('2026-03-02T12:00:00Z')

class Price {
  readonly cents: number
  constructor(amount: number) {
    this.cents = amount
  }
}

const schemas: Record<string, { schema: z.ZodType; input: unknown; output: unknown }> = {
  'a scaled number': { schema: z.object({ total: cents }), input: { total: 12 }, output: { total: 1_200 } },
  'a parsed string': { schema: z.string().transform(Number), input: '12', output: 12 },
  'a Date beside a scaled number': {
    schema: z.object({ lines: z.array(z.object({ total: cents, at: z.coerce.date() })) }),
    input: { lines: [{ total: 12, at: placedAt }] },
    output: { lines: [{ total: 1_200, at: placedAt }] },
  },
  'an instance of a class': {
    schema: z.object({ cents }).transform(price => new Price(price.cents)),
    input: { cents: 12 },
    output: new Price(1_200),
  },
}

/** Each path keeps an order somewhere, and emits it at once or when a probe arrives. */
type Path = (shop: App, orders: typeof written, probed: Stream<string, string>) => Stream<string, unknown>
const second = (_: unknown, order: unknown) => order
const paths: Record<string, Path> = {
  'two repartitions': (shop, orders) => shop.stream(orders).repartition('a').repartition('b'),
  'a table of a topic': (shop, orders, probed) => probed.join('j', shop.table(orders), second),
  'a versioned table': (shop, orders, probed) =>
    probed.join('j', shop.table(orders, { history: '1h' }), second),
  'a table of a stream': (shop, orders, probed) => probed.join('j', shop.stream(orders).toTable('t'), second),
  'a reduction': (shop, orders, probed) =>
    probed.join('j', shop.stream(orders).groupByKey().reduce('r', second), second),
  'a join window': (shop, orders, probed) =>
    probed.join('j', shop.stream(orders), within('1h', { grace: 0 }), second),
  'a foreign-key join': (shop, orders, probed) =>
    probed
      .toTable('t')
      .foreignJoin('j', shop.table(orders), key => key, second)
      .toStream(),
  "a processor's store": (shop, orders, probed) =>
    shop
      .stream(orders)
      .merge(probed)
      .process('p', {
        stores: { kept: store(text, orders.value) },
        process(value, key, { stores }) {
          if (value === 'ann') return [[key, stores.kept.get(key)] as const]
          stores.kept.put(key, value)
          return []
        },
      }),
}

function warningsOf(shop: App): string[] {
  const warnings: string[] = []
  shop.topology.formats!.warn = message => warnings.push(message)
  return warnings
}

for (const [place, path] of Object.entries(paths))
  test(`a schema's conversions apply once to a value that passes ${place}`, () => {
    for (const [kind, { schema, input, output }] of Object.entries(schemas)) {
      const shop = app('shop')
      const seen: unknown[] = []
      path(shop, topic('orders', { value: json(schema) }), shop.stream(probes)).peek(order =>
        seen.push(order),
      )
      const warnings = warningsOf(shop)
      const driver = testDriver(shop)
      driver.send(written, 'ann', input)
      driver.restart()
      driver.send(probes, 'ann', 'ann')
      assert.deepEqual(seen, [output], kind)
      // That join stores its results, which have no schema.
      if (place !== 'a foreign-key join') assert.deepEqual(warnings, [], kind)
    }
  })

test('a value is validated only at its source', () => {
  let validations = 0
  const shop = app('shop')
  const schema = z.number().refine(() => ++validations > 0)
  shop
    .stream(topic('orders', { value: json(schema) }))
    .repartition('a')
    .toTable('t')
  testDriver(shop).send(written, 'ann', 12)
  assert.equal(validations, 1)
})

test('the step that writes an invalid result fails, and not its reader', () => {
  const shop = app('shop')
  const shares = topic('shares', { value: json(z.object({ share: z.number().max(1) })) })
  shop
    .stream(probes)
    .mapValues(value => ({ share: value.length }))
    .to(shares)
  assert.throws(() => testDriver(shop).send(probes, 'ann', 'ann'), /at share/)
})

test('a key is converted once', () => {
  const shop = app('shop')
  const prices = topic('prices', { key: json(cents), value: text })
  const counts = shop.stream(prices).repartition('a').groupByKey().count('counts')
  const driver = testDriver(shop)
  driver.send(prices, 12, 'tea')
  assert.deepEqual(driver.table(counts).entries(), [{ key: 1_200, value: 1, timestampMs: 0 }])
})

test('this release and release 0.2 read the values that the other has stored', () => {
  for (const { schema, output } of Object.values(schemas)) {
    const format = validatedOnce(json(schema))
    const old = Buffer.from(JSON.stringify(output))
    assert.deepEqual(format.deserialize(old, 0, old.length), output)
    assert.deepEqual(JSON.parse(`${format.serialize(output)}`), JSON.parse(`${old}`))
  }
})

function keeping(value: unknown) {
  const shop = app('shop')
  const latest = shop
    .stream(probes)
    .mapValues(state => ({ kept: state === 'rare' ? value : null }))
    .keyBy(() => 'all')
    .toTable('latest')
  const warnings = warningsOf(shop)
  const driver = testDriver(shop)
  for (const state of [...Array(500).fill('usual'), 'rare', 'rare']) driver.send(probes, 'ann', state)
  driver.restart()
  return { kept: driver.table(latest).get('all')!.kept, warnings }
}

test('state and repartition topics give back numbers, bigints and Dates as such', () => {
  const lookalikes = ['12E0', 'Z\\u005A', placedAt.toISOString()]
  const value = [2 ** 60, -1e21, 5n, -(2n ** 70n), Number.NEGATIVE_INFINITY, placedAt, ...lookalikes]
  assert.deepEqual(keeping(value), { kept: value, warnings: [] })
})

test('a large number that release 0.6 has stored stays a number, and that release reads the new spellings', () => {
  const old = Buffer.from(JSON.stringify({ sum: 2 ** 60 }))
  for (const format of [storedJson, validatedOnce(json<unknown>(z.object({ sum: z.number() })))])
    assert.deepEqual(format.deserialize(old, 0, old.length), { sum: 2 ** 60 })
  assert.deepEqual(JSON.parse(`${storedJson.serialize([5n, placedAt])}`), [5, placedAt.toISOString()])
})

/** Returns the keys as they come out of a repartition and a store, and the warnings. */
function keysAfterCounting(key: Format<unknown>, keys: readonly unknown[]) {
  const indexes = topic('indexes', { value: json<number>() })
  const shop = app('shop')
  const counts = shop
    .stream(indexes)
    .groupBy(index => keys[index], key)
    .count('counts')
  const warnings = warningsOf(shop)
  const driver = testDriver(shop)
  for (const index of keys.keys()) driver.send(indexes, 'k', index)
  const stored = driver.table(counts).entries()
  return { keys: new Set(stored.map(entry => entry.key)), warnings }
}

test('a long integer in a JSON key returns as the number or the bigint that it was', () => {
  const ids = [10n ** 18n, 10n ** 18n + 1n]
  assert.deepEqual(keysAfterCounting(json(), ids), { keys: new Set(ids), warnings: [] })
  for (const keys of [[2 ** 60, -1e18, 1e21, 5], ids.map(id => ({ id, atNs: 1e18 }))]) {
    const counted = keysAfterCounting(json(), keys)
    assert.deepEqual(counted.keys, new Set<unknown>(keys))
    assert.match(
      counted.warnings.join('\n'),
      /^step .* a number beyond 2\^53 .* a schema that asks for a number.*$/,
    )
  }
})

test('with a schema, a key that release 0.6 has stored returns as a number before any is written', () => {
  const old = Buffer.from(JSON.stringify(2 ** 60))
  const format = new InternalFormats().forKeys(json<unknown>(z.number()), 'counts')
  assert.equal(format.deserialize(old, 0, old.length), 2 ** 60)
  assert.deepEqual(format.serialize(2 ** 60), old)
})

test('a value that would lose data is refused, however rare it is', () => {
  assert.throws(
    () => keeping(Buffer.from('a')),
    /value\.kept is written as Buffer and read back as plain object\. Use/,
  )
  assert.throws(() => keeping(Number.NaN), /JSON cannot hold NaN in 'kept'/)
})

test('a value that only loses its class causes a warning, and is still processed', () => {
  const { kept, warnings } = keeping(new Price(5))
  assert.deepEqual([kept, warnings.length], [{ cents: 5 }, 1])
  assert.match(
    warnings[0]!,
    /'latest'.* value\.kept is written as Price and read back as plain object\. Use /,
  )
})

test('long ids and binary keys stay distinct in a table, and pass a filter unchanged', () => {
  const raw = (name: string) => topic(name, { key: bytes, value: text })
  const shop = app('shop')
  const rows = shop.table(topic('orders', { value: json<{ id: bigint }>() }))
  rows
    .toStream()
    .filter(() => true)
    .repartition('mixed')
    .to(topic('copies', { value: json() }))
  const driver = testDriver(shop)
  const sent = [0, 1, 2].map(i => [Buffer.of(0x80 + i), `{"id":179012345678901234${i}}`] as const)
  for (const [key, value] of sent) driver.send(raw('orders'), key, value)
  assert.deepEqual(
    driver.read(raw('copies')).map(({ key, value }) => [key, value]),
    sent,
  )
  assert.equal(driver.table(rows).entries().length, 3)
})
