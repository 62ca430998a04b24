import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { until } from '../../test-support/src/until.ts'
import { int32 } from '../src/index.ts'
import { startBrokers } from './brokers.ts'
import { prices, sales, shop, startInstance, tables } from './queried-app.ts'

const products = Array.from({ length: 20 }, (_, i) => `product-${i + 10}`)

test('standby replicas answer for a frozen or dead instance on request, and say that they are stale', async t => {
  await using brokers = await startBrokers()
  const bootstrapServers = `${brokers.bootstrap}`
  await using cluster = new Cluster({ bootstrapServers })
  const admin = new Admin(cluster)
  await admin.createTopics([sales, prices].map(({ name }) => ({ name, partitions: 4 })))
  await using survivor = await startInstance(bootstrapServers)
  const program = fileURLToPath(new URL('queried-app.ts', import.meta.url))
  const other = spawn(process.execPath, [program, bootstrapServers], {
    stdio: 'inherit',
  })
  t.after(() => other.kill('SIGKILL'))
  await until(() => survivor.status.running.length === 2 && survivor.status.standby.length === 2)
  await using producer = new Producer(cluster)
  for (const { name } of [sales, prices])
    await producer.send(products.map((key, i) => ({ topic: name, key, value: int32.serialize(i) })))
  await until(async () => {
    const offsets = await admin.listConsumerGroupOffsets(shop.id)
    return offsets.reduce((total, { offset }) => total + offset, 0) === 2 * products.length
  })
  await using outside = await shop.connect({ bootstrapServers })
  assert.deepEqual(await outside.table(tables[0]!).lookup('product-13'), { value: 3, stale: null })

  const allowStale = true
  for (const signal of ['SIGSTOP', 'SIGKILL'] as const) {
    other.kill(signal)
    for (const table of tables) {
      await until(
        async () => (await outside.table(table).page({ allowStale })).entries.length === products.length,
      )
      const found = await Promise.all(products.map(key => survivor.table(table).lookup(key, { allowStale })))
      assert.deepEqual(
        found.map(({ value }) => value),
        [...products.keys()],
      )
      assert.ok(found.some(({ stale }) => stale !== null && stale.lag === 0 && stale.ageMs > 0))
    }
  }

  const url = `http://${survivor.address}/pages/${tables[0]!.store!.name}?allowStale=true&prefix=product-1&limit=6`
  const read = async (address: string) =>
    (await (await fetch(address)).json()) as {
      entries: { key: string }[]
      next: string | null
      stale: unknown
    }
  const first = await read(url)
  const second = await read(`${url}&after=${first.next}`)
  assert.deepEqual(
    [...first.entries, ...second.entries].map(({ key }) => key),
    products.slice(0, 10),
  )
  assert.notEqual(first.stale, null)
  assert.equal(second.next, null)
  await assert.rejects(survivor.table(tables[0]!).page(), /to read meanwhile, use allowStale$/)
})
