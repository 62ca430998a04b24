import assert from 'node:assert/strict'
import { test } from 'node:test'
import { app, testDriver, text, topic } from '@vivarium/streams'
import { avro, schemaRegistry } from '@vivarium/streams/avro'
import { simulate } from '../src/index.ts'

const url = 'http://registry.invalid:8081'
const record = <const Name extends string>(name: Name) =>
  ({ type: 'record', name, fields: [{ name: 'cents', type: 'int' }] }) as const

/** Adds up orders, with Avro in its input, its repartition topic, its state and its output. */
function shopWith(registry = schemaRegistry(url)) {
  const orders = topic('orders', { value: avro<{ cents: number }>(registry, 'orders-value') })
  const totals = topic('totals', { value: avro(registry, 'totals-value', record('Total')) })
  const shop = app('shop')
  const table = shop
    .stream(orders)
    .groupBy(() => 'all')
    .reduce('sums', (a, b) => ({ cents: a.cents + b.cents }))
  table.toStream().to(totals)
  return { orders, totals, shop, table }
}

const { orders, totals, shop, table } = shopWith()

test('the test driver has a registry of its own', () => {
  for (const earlier of [0, 3]) {
    const driver = testDriver(shop)
    assert.throws(() => driver.send(orders, 'ann', { cents: 1 }), /no schema of orders-value/)
    // The formats must not remember the ids of the other driver.
    for (let i = 0; i < earlier; i++) driver.schemas.register(`other-${i}`, '"int"')
    driver.schemas.register('orders-value', JSON.stringify(record('Order')))
    driver.send(orders, 'ann', { cents: 2 })
    driver.restart()
    driver.send(orders, 'bob', { cents: 3 })
    assert.deepEqual([driver.read(totals).at(-1)!.value.cents, driver.table(table).get('all')!.cents], [5, 5])
  }
})

test('a simulation has a registry of its own', () =>
  simulate({ runs: 3, brokers: 1 }, async sim => {
    sim.schemas.register('orders-value', JSON.stringify(record('Order')))
    await sim.createTopic(totals.name)
    await sim.produce(
      orders.name,
      [2, 3].map(cents => orders.value.serialize({ cents })),
    )
    sim.process('shop', async ({ bootstrapServers }) => void (await shop.start({ bootstrapServers })))
    await sim.until(async () => (await sim.consume(totals)).at(-1)?.value?.cents === 5)
  }))

// In a simulation, a blocking request would end the run, because it needs a thread.
test('an application waits for a hung registry without blocking, and gives up only a record with an unknown schema', () =>
  simulate({ runs: 1, brokers: 1 }, async sim => {
    let isHung = false
    const schemas = [
      JSON.stringify(record('Order')),
      JSON.stringify(record('Total')),
      JSON.stringify({ ...record('Order'), doc: 'older' }),
    ]
    sim.http(url, async request => {
      if (isHung) await new Promise(() => {})
      const { pathname } = new URL(request.url)
      const id = Number(/ids\/(\d+)/.exec(pathname)?.[1] ?? (pathname.includes('totals') ? 2 : 1))
      const schema = schemas[id - 1]
      return schema === undefined
        ? Response.json({ error_code: 40403 }, { status: 404 })
        : Response.json({ id, schema, version: 1 })
    })
    const { shop, totals } = shopWith()
    const notes: string[] = []
    shop.stream(topic('notes', { value: text })).peek(note => notes.push(note))
    const order = (id: number, cents: number) => Uint8Array.of(0, 0, 0, 0, id, 2 * cents)
    const total = async () => ((await sim.consume(totals.name, { raw: true })).at(-1)?.value?.at(-1) ?? 0) / 2
    for (const name of ['totals', 'notes', 'failed']) await sim.createTopic(name)
    await sim.produce('orders', [order(1, 2)])
    sim.process('shop', async ({ bootstrapServers }) => {
      await shop.start({ bootstrapServers, onError: { deadLetters: 'failed' } })
    })
    await sim.until(async () => (await total()) === 2)

    isHung = true
    await sim.produce('orders', [order(3, 3), order(9, 50), order(1, 4)])
    await sim.elapse(25_000)
    await sim.produce('notes', ['alive'])
    await sim.until(() => notes.length > 0)
    assert.equal(await total(), 2)
    isHung = false
    await sim.until(async () => (await total()) === 9)
    assert.equal((await sim.consume('failed')).length, 1)
  }))
