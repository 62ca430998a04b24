import assert from 'node:assert/strict'
import { test } from 'node:test'
import { z } from 'zod'
import { type App, app, json, type Stream, store, testDriver, text, topic, within } from '../src/index.ts'
import { validatedOnce } from '../src/serdes/converted-json.ts'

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
  'a join window': (shop, orders, probed) => probed.join('j', shop.stream(orders), within('1h'), second),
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

test('a value that loses its type causes one warning, however rare it is, and is still processed', () => {
  const shop = app('shop')
  const latest = shop
    .stream(probes)
    .mapValues(state => ({ paid: { at: state === 'paid' ? placedAt : null } }))
    .keyBy(() => 'all')
    .toTable('latest')
  const warnings = warningsOf(shop)
  const driver = testDriver(shop)
  for (const state of [...Array(500).fill('open'), 'paid', 'paid']) driver.send(probes, 'ann', state)
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /'latest'.* value\.paid\.at is written as Date and read back as string\. Use /)
  assert.deepEqual(driver.table(latest).get('all'), { paid: { at: placedAt.toISOString() } })
})
