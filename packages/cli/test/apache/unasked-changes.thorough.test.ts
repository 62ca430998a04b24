import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

// The tools change and show only what the user has asked for.

let servers: TestCluster
let cluster: Cluster
before(async () => {
  servers = await startCluster()
  cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
})
after(async () => {
  await cluster?.close()
  await servers?.stop()
})

const run = (name: string, line: string) =>
  runCommand(name, [...line.split(' '), '--bootstrap-server', servers.bootstrapServers.join()], '', {
    isShortName: !name.startsWith('kafka-'),
  })

async function partitionCounts(prefix: string): Promise<Record<string, number>> {
  const topics = (await new Admin(cluster).describeTopics()).filter(({ name }) => name.startsWith(prefix))
  return Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length]))
}

test('a dot in a plain topic name matches only a dot, and patterns still match', async () => {
  for (const name of ['shop.orders', 'shop-orders', 'shopXorders', 'shop-test1', 'shop-test2'])
    await servers.createTopic(name, { partitions: 1 })
  await run('kafka-topics', '--alter --topic shop.orders --partitions 3')
  const others = { 'shop-orders': 1, shopXorders: 1 }
  assert.deepEqual(await partitionCounts('shop'), {
    ...others,
    'shop.orders': 3,
    'shop-test1': 1,
    'shop-test2': 1,
  })
  assert.equal((await run('kafka-topics', '--delete --topic shop.orders,shop-test.*')).exitCode, 0)
  assert.match(
    (await run('kafka-topics', '--delete --topic shop.orders')).stdout,
    /'shop.orders' does not exist/,
  )
  assert.equal((await run('topics', 'delete shop.orders')).exitCode, 1)
  assert.deepEqual(await partitionCounts('shop'), others)
})

test('the reset of an application does not delete the topics of one with a longer name', async () => {
  const names = ['app-counts-changelog', 'app-v2-counts-changelog']
  for (const name of names) await servers.createTopic(name, { partitions: 1 })
  await new Admin(cluster).alterConsumerGroupOffsets('app-v2', [
    { topic: names[1]!, partition: 0, offset: 0 },
  ])
  const reset = (line: string) => run('kafka-streams-application-reset', `--application-id ${line}`)
  assert.match((await reset('app')).stderr, /app-v2-counts-changelog may belong to the application app-v2/)
  assert.equal((await reset('app --internal-topics app-counts-changelog')).exitCode, 0)
  assert.deepEqual(Object.keys(await partitionCounts('app')), [names[1]])
  assert.equal((await reset('app-v2')).exitCode, 0)
  assert.deepEqual(await partitionCounts('app'), {})
})

test('vivarium consume shows committed records and names an open transaction, while Apache’s script shows all', async () => {
  await servers.createTopic('payments', { partitions: 1 })
  await using producer = new TransactionalProducer(cluster, { transactionalId: 'bank' })
  const pay = (value: string, then: () => Promise<unknown>) =>
    producer.transaction(async transaction => {
      await transaction.send([{ topic: 'payments', value }])
      await then()
    })
  await assert.rejects(
    pay('aborted', () => Promise.reject(new Error('no funds'))),
    /no funds/,
  )
  await pay('paid', async () => {})
  await pay('open', async () => {
    for (const end of ['--until-end', '--timeout-ms 5000']) {
      const { stdout, stderr } = await run('consume', `payments --from-beginning ${end}`)
      assert.equal(stdout, 'paid\n')
      assert.match(stderr, /An open transaction holds back the records of payments-0 from offset 4 on/)
    }
    const all = await run('kafka-console-consumer', '--topic payments --from-beginning --max-messages 3')
    assert.equal(all.stdout, 'aborted\npaid\nopen\n')
  })
})

test('no reset of one of our applications deletes a topic that only has a name like its own', async () => {
  const own = ['store-step-descriptions-changelog', 'store-totals-changelog']
  const others = ['store-customers-changelog', 'store-customers-repartition']
  await new Admin(cluster).createTopics([
    ...[...own, ...others].map(name => ({ name, partitions: 1 })),
    { name: 'store-items-repartition', partitions: 1, configs: { 'retention.ms': '-1' } },
  ])
  await using producer = new Producer(cluster)
  await producer.send({ topic: own[0]!, key: 'totals', value: '{}' })
  for (let resets = 0; resets < 2; resets++) {
    const { exitCode, stdout, stderr } = await run(
      'kafka-streams-application-reset',
      '--application-id store',
    )
    assert.equal(exitCode, 0)
    assert.match(
      stdout + stderr,
      /Keeping store-customers-changelog, store-customers-repartition, which store has not/,
    )
    assert.deepEqual(Object.keys(await partitionCounts('store')).toSorted(), [...others, own[0]])
  }
})
