import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionalProducer } from '../src/index.ts'
import { type Scene, simulated } from './simulated.ts'

const topic = 'ledger'

/** For each broker, whether it syncs every record of the topics that hold transactions and offsets. */
function syncsCoordinators({ brokers }: Scene): boolean[] {
  return brokers.map(({ broker }) =>
    ['__transaction_state', '__consumer_offsets'].every(
      name => broker!.replicas.partition(name, 0)!.log.config.syncsEachWrite,
    ),
  )
}

async function commit(scene: Scene, offset: number): Promise<void> {
  const producer = new TransactionalProducer(scene.cluster, { transactionalId: `t${offset}` })
  await producer.transaction(async tx => {
    await tx.send([{ topic, value: `${offset}` }])
    await tx.sendOffsets([{ topic, partition: 0, offset }], { groupId: 'g' })
  })
}

const cases = [
  { name: 'by default', settings: {}, configs: {} },
  {
    name: 'if only their topic syncs',
    settings: { 'log.flush.interval.messages': 2 ** 31 },
    configs: { 'flush.messages': '1' },
  },
]

// With one replica, two of the brokers that hold the coordinators' state have no partition of the topic.
for (const { name, settings, configs } of cases)
  for (const replicationFactor of [3, 1])
    test(
      `committed transactions survive a power loss of all brokers ${name} (replication factor ${replicationFactor})`,
      simulated(
        async scene => {
          await scene.admin.createTopics([{ name: topic, partitions: 1, replicationFactor, configs }])
          const expected: string[] = []
          for (const [offset, delayMs] of [0, 0, 3, 10, 100].entries()) {
            await commit(scene, offset)
            expected.push(`${offset}`)
            assert.deepEqual(syncsCoordinators(scene), [true, true, true])
            if (delayMs > 0) await scene.sleep(delayMs)
            for (const broker of scene.brokers) broker.losePower()
            await scene.sleep(3_000)
            for (const broker of scene.brokers) broker.boot()
            await scene.sleep(5_000)
            assert.deepEqual(await scene.values(topic), expected)
            assert.deepEqual(await scene.committed('g'), [offset])
          }
        },
        { brokers: 3, settings },
      ),
    )

test(
  'an internal topic stops syncing only if its own configuration says so',
  simulated(
    async scene => {
      await scene.topicWith(topic, 0)
      await commit(scene, 0)
      await scene.brokers[0]!.broker!.configs.write('topics', '__consumer_offsets', {
        'flush.messages': '2147483647',
      })
      await scene.sleep(1_000)
      assert.deepEqual(syncsCoordinators(scene), [false, false, false])
    },
    { brokers: 3 },
  ),
)
