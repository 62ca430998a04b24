// Each call of a file or a socket is a system call on a real machine. Counting them shows a regression
// without a clock.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { addPartitionsToTxn, endTxn, errorCode, initProducerId } from '@vivarium/kafka-protocol'
import { during, withoutSyncs } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders, createTopic } from './orders.ts'

const leader = { id: 1, epoch: -1 }

/**
 * A cluster whose broker 1 has the only replica of `orders-0`, and counts the calls for that log and for the
 * client.
 */
async function countingCluster(t: TestContext, settings: Record<string, number> = {}) {
  const calls: string[] = []
  const count = (target: object, names: Record<string, string>) => {
    for (const [method, name] of Object.entries(names)) {
      const methods = target as Record<string, (...args: unknown[]) => unknown>
      const call = methods[method]!.bind(target)
      methods[method] = (...args) => {
        calls.push(name)
        return call(...args)
      }
    }
  }
  const made = await clusterWithOrders(
    1,
    [[1]],
    { 'log.segment.bytes': 1_000_000, 'vivarium.journal.bytes': 1_000_000, ...settings },
    ({ world, brokers }) => {
      const machine = world.machine(brokers[0]!.host)
      const start = machine.start.bind(machine)
      t.mock.method(machine, 'start', (): ReturnType<typeof start> => {
        const { disk, network, ...rest } = start()
        const open: typeof disk.open = async (path, mode) => {
          const file = await disk.open(path, mode)
          if (path.includes('orders-0')) {
            calls.push('open')
            // The simulated disk would decline some quick writes, which then are no system call.
            delete file.writeNow
            count(file, { read: 'pread', write: 'pwritev', sync: 'fdatasync', size: 'fstat' })
          }
          if (path.includes('.journal')) count(file, { writeDurably: 'pwritev with O_DSYNC' })
          return file
        }
        const listen: typeof network.listen = (address, onConnection, options) => {
          const accept: typeof onConnection = connection => {
            // A simulated `writeNow` calls `write`.
            if (connection.remote.host === '10.0.4.1') count(connection, { write: 'write' })
            onConnection(connection)
          }
          return network.listen(address, accept, options)
        }
        return { ...rest, disk: { ...disk, open }, network: { ...network, listen } }
      })
    },
  )
  const { world, cluster, client } = made
  const write = async () => assert.equal(await client.write(1, 'orders', 0, 'x'.repeat(900)), errorCode.NONE)
  const callsOf = async (request: () => Promise<unknown>) => {
    calls.length = 0
    await during(world, 'it is answered', request())
    return calls.toSorted()
  }
  for (let offset = 0; offset < 10; offset++) await callsOf(write)
  await world.pass(100)
  return { world, cluster, client, write, calls, callsOf }
}

test('a produce request costs one write each to the log, the journal and the socket', async t => {
  const { write, callsOf } = await countingCluster(t)
  assert.deepEqual(await callsOf(write), ['pwritev', 'pwritev with O_DSYNC', 'write'])
})

test('without syncs, a produce request costs one write to the log, and one to the socket', async t => {
  const { write, callsOf } = await countingCluster(t, withoutSyncs)
  assert.deepEqual(await callsOf(write), ['pwritev', 'write'])
})

test('without a journal, pipelined requests share their syncs', async t => {
  const { write, callsOf } = await countingCluster(t, { 'vivarium.journal.bytes': 0 })
  assert.deepEqual(await callsOf(write), ['fdatasync', 'pwritev', 'write'])
  const calls = await callsOf(() => Promise.all(Array.from({ length: 20 }, write)))
  assert.ok(calls.filter(call => call === 'fdatasync').length <= 3, calls.join())
})

test('a fetch of records that were just written costs only one write to the socket', async t => {
  const { client, callsOf } = await countingCluster(t)
  assert.deepEqual(await callsOf(() => client.fetch(leader, 'orders', 0, 9)), ['write'])
})

test('on a broker that has been idle, a fetch at the end of the log also costs one read of the log', async t => {
  const { world, client, callsOf } = await countingCluster(t, { 'log.retention.ms': -1 })
  await world.pass(61_000)
  assert.deepEqual(await callsOf(() => client.fetch(leader, 'orders', 0, 9)), ['pread', 'write'])
  assert.deepEqual(await callsOf(() => client.fetch(leader, 'orders', 0, 10, 0)), ['write'])
})

test('a fetch of older records additionally reads batch headers to find where the response ends', async t => {
  const { client, callsOf } = await countingCluster(t)
  assert.deepEqual(await callsOf(() => client.fetch(leader, 'orders', 0, 1)), ['pread', 'pread', 'write'])
})

test('a commit is answered before any work is spent on its markers', async t => {
  const { world, cluster, client, calls } = await countingCluster(t, { 'transaction.state.log.min.isr': 1 })
  await createTopic({ world, cluster, client }, '__transaction_state', [[1]])
  await world.pass(2_000)
  const transactionalId = 't'
  const { appends } = cluster.brokers[0]!.broker!.replicas
  const commit = async () => {
    const { producerId, producerEpoch } = (await client.ask(1, initProducerId, 4, {
      transactionalId,
      transactionTimeoutMs: 60_000,
    }))!
    await client.ask(1, addPartitionsToTxn, 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
    })
    const append = appends.append.bind(appends)
    t.mock.method(appends, 'append', (request: Parameters<typeof append>[0]) => {
      calls.push('marker')
      return append(request)
    })
    calls.length = 0
    return client.ask(1, endTxn, 3, { transactionalId, producerId, producerEpoch, committed: true })
  }
  assert.equal((await during(world, 'the commit is answered', commit()))?.errorCode, errorCode.NONE)
  await world.pass(100)
  assert.deepEqual(calls.slice(0, 3), ['pwritev with O_DSYNC', 'write', 'marker'])
})
