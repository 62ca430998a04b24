const { startCluster } = require('vivarium/testing')
const { useCluster } = require('vivarium/testing/jest')
const { useClients } = require('./program.cjs')

jest.setTimeout(120_000)

describe('a shared cluster', () => {
  const cluster = useCluster({ brokers: 2, servers: 3, schemaRegistry: true })

  test.each([1, 2])('serves test %i', () => useClients(cluster()))

  test('restarts a broker with its data', async () => {
    await cluster().produce('orders', [{ key: 'anna', value: Buffer.from('a') }])
    for (const broker of cluster().brokers) {
      await broker.stop()
      await broker.restart()
    }
    expect(await cluster().consume('orders')).toStrictEqual([
      { partition: 0, offset: 0, timestampMs: expect.any(Number), key: 'anna', value: 'a', headers: {} },
    ])
  })
})

test('a secure cluster starts', async () => {
  const cluster = await startCluster({ secure: true })
  await cluster.produce('orders', ['a'])
  expect(await cluster.consume('orders')).toHaveLength(1)
  await cluster.stop()
})
