import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { Cluster, GroupConsumer } from '@vivarium/kafka-client'
import { useCluster } from '../src/node-test.ts'

describe('with node:test, tests share a cluster that is reset before each', () => {
  const cluster = useCluster()
  const seen = new Set<object>()
  for (const round of [1, 2])
    test(`round ${round}`, async () => {
      seen.add(cluster())
      assert.deepEqual(await cluster().topics(), [])
      await cluster().createTopic('orders')
      assert.equal(seen.size, 1)
    })
})

describe('a test that leaves its consumer open does not break the next', () => {
  let forgotten: Cluster
  after(() => forgotten.close())
  const cluster = useCluster()

  test('the first test', async () => {
    await cluster().produce('orders', ['a'])
    forgotten = new Cluster({ bootstrapServers: cluster().bootstrapServers })
    const consumer = new GroupConsumer(forgotten, {
      groupId: 'billing',
      topics: ['orders'],
      startAt: 'earliest',
    })
    while ((await consumer.poll(1_000)).length === 0);
  })

  test('the next test has an empty cluster', async () => {
    assert.deepEqual([await cluster().topics(), await cluster().groups()], [[], []])
  })
})

describe('records', () => {
  const cluster = useCluster()

  test('produced records can be consumed as text or as bytes', async () => {
    const full = { key: 'anna', value: null, headers: { source: 'shop' }, timestampMs: Date.now() }
    await cluster().produce('orders', ['ä', full])
    const [first, second] = await cluster().consume('orders')
    assert.deepEqual([first!.value, second], ['ä', { ...full, partition: 0, offset: 1 }])

    await cluster().produce('orders', [Buffer.of(0xff)])
    await assert.rejects(
      cluster().consume('orders'),
      /offset 2 of orders-0 is not UTF-8; pass \{ raw: true \}/,
    )
    assert.deepEqual((await cluster().consume('orders', { raw: true }))[2]!.value, Buffer.of(0xff))
  })

  test('consume waits for the given number of records, even if the topic does not exist yet', async () => {
    await assert.rejects(cluster().consume('invoices'), /topic invoices does not exist/)
    const consumed = cluster().consume('invoices', { count: 2, timeoutMs: 60_000 })
    for (const value of ['a', 'b']) await cluster().produce('invoices', [value])
    assert.deepEqual(
      (await consumed).map(({ value }) => value),
      ['a', 'b'],
    )
    await assert.rejects(
      cluster().consume('invoices', { count: 3, timeoutMs: 1 }),
      /waiting for 3 records in topic invoices: it has 2/,
    )
  })
})
