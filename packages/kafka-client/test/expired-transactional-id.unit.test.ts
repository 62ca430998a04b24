import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCodes, type Transaction, TransactionalProducer } from '../src/index.ts'
import { simulated } from './simulated.ts'

const topic = 'orders'
const settings = {
  'transactional.id.expiration.ms': 5_000,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 1_000,
}
const expired = {
  code: errorCodes.INVALID_PRODUCER_ID_MAPPING,
  message: /transactional id t has expired.*transactional\.id\.expiration\.ms.*create a new one/,
}
const steps = {
  records: (tx: Transaction) => tx.send([{ topic, value: 'v' }]),
  offsets: (tx: Transaction) => tx.sendOffsets([{ topic, partition: 0, offset: 1 }], { groupId: 'g' }),
}

for (const version of [0, 2])
  for (const [name, step] of Object.entries(steps))
    test(
      `a producer that sends ${name} after its transactional id has expired gets an error that says how to recover (transaction.version ${version})`,
      simulated(
        async scene => {
          await scene.topicWith(topic, 0)
          const cluster = scene.connect()
          cluster.levelOf = () => version
          const producer = new TransactionalProducer(cluster, { transactionalId: 't' })
          await producer.transaction(steps.records)
          await scene.sleep(10_000)
          await assert.rejects(producer.transaction(step), expired)
          await assert.rejects(producer.transaction(step), expired)
          await producer.close()
          await new TransactionalProducer(cluster, { transactionalId: 't' }).transaction(steps.records)
          assert.deepEqual(await scene.values(topic), ['v', 'v'])
        },
        { settings },
      ),
    )
