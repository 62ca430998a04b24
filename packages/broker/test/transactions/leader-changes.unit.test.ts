import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionalProducer } from '@vivarium/kafka-client'
import { addPartitionsToTxn } from '@vivarium/kafka-protocol'
import { firstPartition, scene } from '../simulation/deletion/scene.ts'

test('a transaction commits although its partition gets another leader during the verification', async () => {
  const site = await scene(3)
  await site.create([1, 2])
  const { channels } = site.server(1).broker!
  const request = channels.request.bind(channels)
  const [asked, moved] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  channels.request = async (...sent) => {
    const answer = await request(...sent)
    if (sent[1].key !== addPartitionsToTxn.key) return answer
    asked.resolve()
    await moved.promise
    return answer
  }
  const producer = new TransactionalProducer(site.connect(), { transactionalId: 'worker' })
  const committed = producer.transaction(({ send }) => send({ ...firstPartition, key: 'a', value: '1' }))
  await site.run(asked.promise)

  await site.reassign([2, 1])
  await site.run(site.admin.electLeaders([firstPartition]))
  await site.world.pass(100)
  // A former leader that truncates its log loads the state of its producers again.
  const { producers } = site.logOn(1)
  producers.decode(producers.encode())
  moved.resolve()

  await site.run(committed)
  await site.world.pass(500)
  assert.deepEqual(await site.read(), ['a=1'])
})
