// These tests check that the dry runs and the wait approve only a mirror that can be promoted as it is.
import assert from 'node:assert/strict'
import { TransactionalProducer } from '@vivarium/kafka-client'
import { buildBatch, listTransactions, produce } from '@vivarium/kafka-protocol'
import { mirrorStatus, previewMirror, previewPromotion, promote, waitForCopy } from '../../src/internal.ts'
import { aclOf, mirror, mirrorHost, operatorHost, story, untilEqual, withAuthorizer } from './stories.ts'
import type { TwoSites } from './two-sites.ts'

/** The brokers neither reject a stray transactional batch, nor abort its transaction. */
const likeApache = {
  'transaction.partition.verification.enable': false,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 3_600_000,
}

async function verdictOnOrders(sites: TwoSites): Promise<string> {
  const items = await previewMirror(sites.processOn(operatorHost), sites.settings)
  const { outcome, detail } = items.find(({ name }) => name === 'orders')!
  return `${outcome}: ${detail}`
}

for (const [where, settings, ageMs] of [
  ['an open source', likeApache, 0],
  ['a source with ACLs', { ...likeApache, ...withAuthorizer }, 3_600_000],
] as const)
  story(
    `a hanging transaction at ${where} is named with its fix, until it is aborted`,
    async sites => {
      const { source, target } = sites
      const producer = { producerId: 4711, producerEpoch: 0 }
      const record = {
        key: null,
        value: Buffer.from('v'),
        timestampMs: source.cluster.clock.wallMs() - ageMs,
      }
      await mirror(sites)
      const records = buildBatch({ records: [record], ...producer, baseSequence: 0, isTransactional: true })
      const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
      await source.cluster.broker(1, produce, { transactionalId: 't', acks: -1, timeoutMs: 1_000, topicData })
      const fix = /hanging transaction.* abort --topic orders --partition 0 --start-offset 10/

      const { isComplete, progress } = await waitForCopy(target.cluster, 3_600_000)
      assert.equal(isComplete, false)
      assert.match(progress!.hanging![0]!, fix)
      assert.match(await verdictOnOrders(sites), new RegExp(`^blocked: .*${fix.source}`))
      await assert.rejects(promote(sites.processOn(operatorHost), []), fix)

      await source.admin.abortTransaction(
        { topic: 'orders', partition: 0 },
        { ...producer, coordinatorEpoch: 0 },
      )
      assert.ok((await waitForCopy(target.cluster, 20_000)).isComplete)
      assert.equal((await promote(sites.processOn(operatorHost), [])).partitions.length, 1)
    },
    settings,
  )

story('a long transaction with old timestamps is not taken for a hanging one', async sites => {
  await mirror(sites)
  await using producer = new TransactionalProducer(sites.source.cluster, { transactionalId: 'shop' })
  await producer.transaction(async transaction => {
    await transaction.send({ topic: 'orders', value: 'open', timestampMs: 1 })
    assert.equal(await verdictOnOrders(sites), 'copied: 1 partition')
    assert.ok((await waitForCopy(sites.target.cluster, 20_000)).isComplete)
    await assert.rejects(promote(sites.processOn(operatorHost), []), /Fix: wait until it ends or times out$/)
  })
})

story(
  'a transaction whose id an ACL hides is not taken for a hanging one',
  async sites => {
    const { admin, cluster } = sites.source
    await mirror(sites)
    await using producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
    await producer.transaction(async transaction => {
      await transaction.send({ topic: 'orders', value: 'open' })
      const hiding = {
        ...aclOf('User:anna'),
        resourceType: 'TRANSACTIONAL_ID',
        resourceName: 'shop',
        operation: 'WRITE',
      } as const
      await admin.createAcls([hiding])
      assert.match(await verdictOnOrders(sites), /^copied: .*does not reveal whether it hangs/)
      assert.ok((await waitForCopy(sites.target.cluster, 20_000)).isComplete)
      await admin.deleteAcls(hiding)
    })
  },
  withAuthorizer,
)

for (const [patternType, resourceName] of [
  ['LITERAL', 'shop'],
  ['PREFIXED', 'sh'],
] as const)
  story(
    `a transaction that replays old records is not taken for a hanging one, if a ${patternType} ACL hides its id`,
    async sites => {
      const { admin, cluster } = sites.source
      await using producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
      await producer.transaction(async transaction => {
        await transaction.send({ topic: 'orders', value: 'open', timestampMs: 1 })
        const hiding = {
          ...aclOf('User:anna'),
          resourceType: 'TRANSACTIONAL_ID',
          resourceName,
          patternType,
          operation: 'WRITE',
        } as const
        await admin.createAcls([hiding])
        assert.match(await verdictOnOrders(sites), /^copied: .*does not reveal whether it hangs/)
        await admin.deleteAcls(hiding)
      })
    },
    withAuthorizer,
  )

story('a transaction whose coordinator is moving is not taken for a hanging one', async sites => {
  await using producer = new TransactionalProducer(sites.source.cluster, { transactionalId: 'shop' })
  await producer.transaction(async transaction => {
    await transaction.send({ topic: 'orders', value: 'open' })
    const operator = sites.processOn(operatorHost)
    const ask = operator.source.broker.bind(operator.source) as (...words: unknown[]) => Promise<unknown>
    let listings = 0
    // The old coordinator has resigned, and the new one has not yet learned of its role.
    const broker = async (...words: unknown[]) =>
      words[1] === listTransactions && listings++ === 0
        ? { errorCode: 0, unknownStateFilters: [], transactionStates: [] }
        : ask(...words)
    Object.assign(operator.source, { broker })
    const items = await previewMirror(operator, sites.settings)
    assert.equal(items.find(({ name }) => name === 'orders')!.outcome, 'copied')
    assert.ok(listings > 0)
  })
})

story(
  'a topic that the target has created with fewer replicas than --replication-factor is named',
  async sites => {
    const { source, target } = sites
    await source.admin.createTopics([{ name: 'returns', partitions: 1 }])
    await target.admin.createTopics([{ name: 'orders', replicas: [[1]] }])
    sites.settings = { ...sites.settings, replicationFactor: 2 }
    assert.match(await verdictOnOrders(sites), /^copied: .*1 replica despite --replication-factor 2/)
    await mirror(sites)
    await untilEqual(sites, 'returns')
    const expected = [{ topic: 'orders', replicas: 1, wanted: 2 }]
    assert.deepEqual((await mirrorStatus(target.cluster)).fewerReplicas, expected)
    assert.deepEqual((await previewPromotion(sites.processOn(operatorHost), [])).fewerReplicas, expected)

    await target.admin.alterPartitionReassignments([{ topic: 'orders', partition: 0, replicas: [1, 2] }])
    await sites.until(
      'the remark is gone',
      async () => (await mirrorStatus(target.cluster)).fewerReplicas!.length === 0,
    )
  },
  {},
  { targetBrokers: 2 },
)

story('a mirror that matches no topic is not approved for promotion', async sites => {
  sites.settings = { ...sites.settings, topics: ['odrers'] }
  sites.startMirror(mirrorHost)
  await waitForCopy(sites.target.cluster, 3_000)
  await assert.rejects(previewPromotion(sites.processOn(operatorHost), []), /copies no topic.*odrers/s)
})

story('a mirror whose topics were promoted one by one can still be promoted as a whole', async sites => {
  await mirror(sites, { topics: ['orders', 'retruns'] })
  await promote(sites.processOn(operatorHost), ['orders'])
  const { partitions, leftOut } = await previewPromotion(sites.processOn(operatorHost), [])
  assert.deepEqual([partitions, leftOut.map(({ topic }) => topic)], [0, ['retruns']])
})
