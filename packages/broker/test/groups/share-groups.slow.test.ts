import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, TransactionalProducer } from '@vivarium/kafka-client'
import {
  type Api,
  alterShareGroupOffsets,
  createPartitions,
  decodeRecords,
  deleteRecords,
  deleteTopics,
  describeGroups,
  describeShareGroupOffsets,
  errorCode,
  type Fields,
} from '@vivarium/kafka-protocol'
import { InspectableCluster, type InspectableOptions } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { faultDescriptions } from '../../src/admin/faults.ts'
import { offsetResetOf } from '../../src/settings/group-settings.ts'
import { registerApacheBroker } from '../apache-broker.ts'
import { metricOf } from '../measured.ts'
import { coordinated, createTopic } from './group-members.ts'
import { accept, configure, type Job, reject, release, renew, send, sendAt, Worker } from './share-members.ts'

// Share groups (KIP-932), as clients see them.

async function start(
  partitionCount = 1,
  settings: readonly string[] = [],
  options: InspectableOptions = {},
): Promise<InspectableCluster> {
  const cluster = await InspectableCluster.start(
    1,
    ['offsets.topic.num.partitions=1', 'share.coordinator.state.topic.num.partitions=1', ...settings],
    options,
  )
  await createTopic(cluster, 'jobs', partitionCount)
  await coordinated(cluster)
  return cluster
}

const values = (jobs: readonly Job[]) => jobs.map(({ value }) => value)

test('each record goes to one worker, and accepted ones are never redelivered', async () => {
  await using cluster = await start()
  const [a, b] = [new Worker(cluster, 'a'), new Worker(cluster, 'b')]
  await a.join()
  await b.join()
  assert.deepEqual([await a.fetch(), await b.fetch()], [[], []])
  await send(cluster, 0, 'one', 'two')
  await send(cluster, 0, 'three')
  const jobs = [await a.fetch({ maxRecords: 1, maxWaitMs: 5_000 }), await b.fetch({ maxWaitMs: 5_000 })]
  assert.deepEqual(jobs.map(values), [['one', 'two'], ['three']])
  assert.equal(await a.acknowledge(jobs[0]!, accept), errorCode.NONE)
  assert.equal(await b.acknowledge(jobs[1]!, release), errorCode.NONE)
  const again = await a.fetch()
  assert.deepEqual(again, [{ partition: 0, offset: 2, value: 'three', deliveryCount: 2 }])
  assert.equal(await a.acknowledge(again, reject), errorCode.NONE)
  assert.deepEqual(await b.fetch(), [])
})

test('a record that nobody acknowledges in time goes to another worker, and is archived after its last delivery attempt', async () => {
  const lockMs = 15_000
  const settings = [`group.share.record.lock.duration.ms=${lockMs}`, 'group.share.delivery.count.limit=2']
  await using cluster = await start(1, settings, { hasMovableClock: true })
  const [a, b] = [new Worker(cluster, 'a'), new Worker(cluster, 'b')]
  await a.join()
  await b.join()
  await a.fetch()
  await send(cluster, 0, 'slow')
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 5_000 })), ['slow'])
  // The rest of the lock's time passes while b's fetch waits.
  cluster.advanceClock(lockMs - 500)
  const again = await b.fetch({ maxWaitMs: 10_000 })
  assert.deepEqual(again, [{ partition: 0, offset: 0, value: 'slow', deliveryCount: 2 }])
  assert.equal(await a.acknowledge(again, accept), errorCode.INVALID_RECORD_STATE)
  assert.equal(await b.acknowledge(again, release), errorCode.NONE)
  await send(cluster, 0, 'next')
  assert.deepEqual(values(await b.fetch({ maxWaitMs: 5_000 })), ['next'])
})

test('the records of a worker that dies go to others immediately', async () => {
  await using cluster = await start()
  const [a, b] = [new Worker(cluster, 'a'), new Worker(cluster, 'b')]
  await a.join()
  await b.join()
  await a.fetch()
  await send(cluster, 0, 'one', 'two')
  const [one, two] = await a.fetch({ maxWaitMs: 5_000 })
  assert.equal(await a.acknowledge([one!], accept), errorCode.NONE)
  const waiting = b.fetch({ maxWaitMs: 10_000 })
  a.die()
  assert.deepEqual(await waiting, [{ ...two!, deliveryCount: 2 }])
})

test('after a restart of the broker, workers continue where they were', async () => {
  await using cluster = await start(2)
  const a = new Worker(cluster, 'a')
  await a.join()
  assert.deepEqual(a.partitions, [0, 1])
  await a.fetch()
  await send(cluster, 0, 'one', 'two', 'three')
  const jobs = await a.fetch({ maxWaitMs: 5_000 })
  assert.equal(await a.acknowledge([jobs[0]!, jobs[2]!], accept), errorCode.NONE)
  await cluster.stopBroker(0)
  await cluster.startBroker(0)
  await coordinated(cluster)
  await until(
    async () => (await a.beat()) === errorCode.NONE,
    () => `a is no longer a member:\n${cluster.log()}`,
  )
  a.sessionEpoch = 0
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 10_000 })), ['two'])
})

test('a group that is ahead of its partition, because records were lost, gets those that take their offsets', async () => {
  await using cluster = await start()
  await send(cluster, 0, 'one', 'two')
  const partitions = [{ partitionIndex: 0, startOffset: 100 }]
  const request = { groupId: 'workers', topics: [{ topicName: 'jobs', partitions }] }
  const moved = await cluster.client.requestTo(cluster.address(0), alterShareGroupOffsets, 0, request, {
    timeoutMs: 10_000,
  })
  assert.equal(moved.responses[0]!.partitions[0]!.errorCode, errorCode.NONE)
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  await send(cluster, 0, 'three')
  const jobs = await a.fetch({ maxWaitMs: 5_000 })
  assert.deepEqual(values(jobs), ['three'])
  assert.equal(await a.acknowledge(jobs, accept), errorCode.NONE)
})

test('a group gets all records of a partition that was added, also those from before it noticed', async () => {
  await using cluster = await start()
  await configure(cluster, { 'share.auto.offset.reset': 'latest' })
  await send(cluster, 0, 'before the group')
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  const request = { topics: [{ name: 'jobs', count: 2, assignments: null }], timeoutMs: 20_000 }
  await cluster.client.requestTo(cluster.address(0), createPartitions, 3, request, { timeoutMs: 30_000 })
  await send(cluster, 1, 'one', 'two')
  await until(
    async () => (await a.beat()) === errorCode.NONE && a.partitions.length === 2,
    () => `the new partition is not assigned:\n${cluster.log()}`,
  )
  a.sessionEpoch = 0
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 5_000 })), ['one', 'two'])
})

test('records that are deleted before they are done, or run out of deliveries, are logged and counted', async () => {
  await using cluster = await start(1, ['group.share.delivery.count.limit=2'])
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  await send(cluster, 0, 'released', 'accepted')
  await send(cluster, 0, 'never delivered', 'poison')
  const [released, accepted] = await a.fetch({ maxRecords: 1, maxWaitMs: 5_000 })
  assert.equal(await a.acknowledge([released!], release), errorCode.NONE)
  assert.equal(await a.acknowledge([accepted!], accept), errorCode.NONE)
  const request = {
    topics: [{ name: 'jobs', partitions: [{ partitionIndex: 0, offset: 3 }] }],
    timeoutMs: 20_000,
  }
  await cluster.client.requestTo(cluster.address(0), deleteRecords, 2, request, { timeoutMs: 30_000 })
  for (const _ of [1, 2])
    assert.equal(await a.acknowledge(await a.fetch({ maxWaitMs: 5_000 }), release), errorCode.NONE)
  const dropped = (reason: string) =>
    metricOf(
      cluster.brokers.get(0)!,
      `vivarium_share_group_dropped_records_total{group="workers",topic="jobs",partition="0",reason="${reason}"}`,
    )
  assert.deepEqual([dropped('deleted'), dropped('delivery_limit')], [2, 1])
  assert.match(cluster.log(), /workers skips 2 unfinished records of jobs-0 between offsets 0 and 2/)
  assert.match(cluster.log(), /workers is archiving offsets 3 to 3 of jobs-0 after 2 delivery attempts/)
})

test('an archived record is in the dead-letter topic, and an unusable dead-letter topic is reported', async () => {
  await using cluster = await start(1, ['errors.deadletterqueue.auto.create.topics.enable=true'])
  const copies = { 'errors.deadletterqueue.copy.record.enable': 'true' }
  const keepIn = (topic: string) =>
    configure(cluster, { ...copies, 'errors.deadletterqueue.topic.name': topic })
  assert.match((await keepIn('letters')).errorMessage!, /must begin with dlq\./)
  assert.equal((await keepIn('dlq.jobs')).errorCode, errorCode.NONE)
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  await send(cluster, 0, 'bad', 'good')
  const [bad, good] = await a.fetch({ maxWaitMs: 5_000 })
  assert.equal(await a.acknowledge([bad!], reject), errorCode.NONE)
  assert.equal(await a.acknowledge([good!], accept), errorCode.NONE)
  const letters = () => cluster.brokers.get(0)!.replicas.partition('dlq.jobs', 0)
  await until(
    () => letters()?.highWatermark === 1,
    () => `there is no dead letter:\n${cluster.log()}`,
  )
  const [letter] = decodeRecords((await letters()!.log.read(0, 10_000, 1))[0]!)
  const headers = letter!.headers.map(({ key, value }) => `${key}=${value}`)
  assert.deepEqual(
    [String(letter!.value), headers.at(-1)],
    ['bad', '__dlq.errors.message=Offset rejected by client.'],
  )
  const written = 'kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count{group="workers"}'
  await until(
    () => metricOf(cluster.brokers.get(0)!, written) === 1,
    () => 'the dead letter is not counted',
  )

  await createTopic(cluster, 'dlq.closed', 1)
  assert.equal((await keepIn('dlq.closed')).errorCode, errorCode.NONE)
  await send(cluster, 0, 'worse')
  assert.equal(await a.acknowledge(await a.fetch({ maxWaitMs: 5_000 }), reject), errorCode.NONE)
  await until(
    () => cluster.log().includes('dlq.closed needs errors.deadletterqueue.group.enable=true'),
    () => `there is no warning:\n${cluster.log()}`,
  )
})

test('a group can have its own limits, and forbid its members to renew locks', async () => {
  await using cluster = await start()
  const refused = await configure(cluster, { 'share.delivery.count.limit': '11' })
  assert.equal(
    refused.errorMessage,
    'share.delivery.count.limit must be less than or equals to group.share.max.delivery.count.limit',
  )
  const limits = { 'share.delivery.count.limit': '2', 'share.partition.max.record.locks': '100' }
  const answer = await configure(cluster, { ...limits, 'share.renew.acknowledge.enable': 'false' })
  assert.equal(answer.errorCode, errorCode.NONE)
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  await send(cluster, 0, ...Array.from({ length: 100 }, (_, index) => `${index}`))
  await send(cluster, 0, 'next')
  const jobs = await a.fetch({ maxWaitMs: 5_000 })
  assert.deepEqual([jobs.length, await a.fetch()], [100, []])
  assert.equal(await a.acknowledge(jobs, renew), errorCode.INVALID_REQUEST)
  assert.equal(await a.acknowledge(jobs, release), errorCode.NONE)
  const [again] = await a.fetch({ maxRecords: 1, shareAcquireMode: 1 })
  assert.equal(await a.acknowledge([again!], release), errorCode.NONE)
  const [second] = await a.fetch({ maxRecords: 1, shareAcquireMode: 1 })
  assert.deepEqual([again!.offset, second!.offset], [0, 1])
})

test('a group that does not exist has no offsets, and clients of Kafka 4 learn that it is missing', async () => {
  await using cluster = await start()
  const ask = <Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, body: object) =>
    cluster.client.requestTo(cluster.address(0), api, version, body as never, { timeoutMs: 10_000 })
  const offsets = await ask(describeShareGroupOffsets, 1, { groups: [{ groupId: 'none', topics: null }] })
  assert.deepEqual(
    offsets.groups.map(group => [group.errorCode, group.topics]),
    [[errorCode.NONE, []]],
  )
  const described = async (version: number) =>
    (await ask(describeGroups, version, { groups: ['none'] })).groups[0]!
  for (const [version, code] of [
    [5, errorCode.NONE],
    [6, errorCode.GROUP_ID_NOT_FOUND],
  ] as const) {
    const group = await described(version)
    assert.deepEqual([group.groupState, group.errorCode], ['Dead', code])
  }
})

test('a group reads a topic that was deleted and created again from its first record', async () => {
  await using cluster = await start()
  const a = new Worker(cluster, 'a')
  await a.join()
  const { client } = cluster
  const address = cluster.address(0)
  const options = { timeoutMs: 10_000 }
  const deletion = { topicNames: ['jobs'], timeoutMs: 10_000 }
  await client.requestTo(address, deleteTopics, 5, deletion, options)
  await until(
    // The controller refuses the name until the old topic is gone.
    () =>
      cluster.createTopic('jobs').then(
        () => true,
        () => false,
      ),
    () => `there is no new topic:\n${cluster.log()}`,
  )
  await send(cluster, 0, 'first of the new topic')
  const request = { groups: [{ groupId: 'workers', topics: null }] }
  const topicIds = async () => {
    const { groups } = await client.requestTo(address, describeShareGroupOffsets, 1, request, options)
    return groups[0]!.topics.map(({ topicId }) => topicId)
  }
  const { metadata } = cluster.brokers.get(0)!
  await until(
    async () =>
      (await a.beat()) === errorCode.NONE && (await topicIds()).includes(metadata.topic('jobs')!.topicId),
    () => `the group does not read the new topic:\n${cluster.log()}`,
  )
  assert.equal((await topicIds()).length, 1)
  assert.equal(await a.beat(), errorCode.NONE)
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 5_000 })), ['first of the new topic'])
})

test('operators see how many records are acquired, and their delivery counts', async () => {
  await using cluster = await start()
  const a = new Worker(cluster, 'a')
  await a.join()
  await a.fetch()
  await send(cluster, 0, 'one', 'two', 'three', 'four')
  const [one, two, three] = await a.fetch({ maxWaitMs: 5_000 })
  assert.equal(await a.acknowledge([one!], accept), errorCode.NONE)
  assert.equal(await a.acknowledge([two!, three!], release), errorCode.NONE)
  await a.fetch({ maxRecords: 1, shareAcquireMode: 1 })
  const read = (series: string) => metricOf(cluster.brokers.get(0)!, series)
  const place = 'group="workers",topic="jobs",partition="0"'
  const jobs = (state: string, deliveries: number) =>
    read(`vivarium_share_group_jobs{${place},state="${state}",deliveries="${deliveries}"}`)
  assert.deepEqual([jobs('held', 1), jobs('held', 2), jobs('released', 1)], [1, 1, 1])
  assert.equal(read(`kafka_server_sharepartitionmetrics_inflightmessagecount{${place}}`), 3)
  const acknowledged = 'kafka_server_sharegroupmetrics_recordacknowledgements_total'
  assert.equal(read(`${acknowledged}{ackType="Release"}`), 2)
})

test('when an Apache Kafka broker joins the cluster, workers keep their jobs, and new ones wait until it has left', async () => {
  await using cluster = await start()
  const [a, b] = [new Worker(cluster, 'a'), new Worker(cluster, 'b')]
  await a.join()
  await a.fetch()
  await send(cluster, 0, 'one')
  const apache = await registerApacheBroker(cluster)
  const isOn = (level: number) => cluster.brokers.get(0)!.features.level('share.version') === level
  const complaint = () => `the features stay as they are:\n${cluster.log()}`
  await until(() => isOn(0), complaint)
  assert.equal(await b.beat(0), errorCode.UNSUPPORTED_VERSION)
  assert.equal(await a.beat(), errorCode.NONE)
  const jobs = await a.fetch({ maxWaitMs: 5_000 })
  assert.deepEqual(values(jobs), ['one'])
  assert.equal(await a.acknowledge(jobs, accept), errorCode.NONE)
  await apache.close()
  await until(() => isOn(1), complaint)
  await b.join()
})

test('a group can start at a time in the past', async () => {
  assert.deepEqual(offsetResetOf('by_duration:P1DT2H30M1.5S'), { ageMs: 95_401_500 })
  await using cluster = await start()
  const startAt = async (value: string) =>
    (await configure(cluster, { 'share.auto.offset.reset': value })).errorCode
  for (const wrong of ['by_duration', 'by_duration:PT', 'by_duration:-PT1H', 'none'])
    assert.equal(await startAt(wrong), errorCode.INVALID_CONFIG, wrong)
  assert.equal(await startAt('by_duration:PT1H'), errorCode.NONE)
  await send(cluster, 0, 'old')
  await sendAt(cluster, 0, Date.now(), ['new'])
  const a = new Worker(cluster, 'a')
  await a.join()
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 5_000 })), ['new'])
})

test('with a limit on records, a member locks no more of a batch than it asked for, even if it waited for it', async () => {
  await using cluster = await start()
  const [a, b] = [new Worker(cluster, 'a'), new Worker(cluster, 'b')]
  for (const worker of [a, b]) {
    await worker.join()
    await worker.fetch()
  }
  const offsetsFor = async (worker: Worker) =>
    (await worker.fetch({ maxRecords: 2, shareAcquireMode: 1, maxWaitMs: 5_000 })).map(({ offset }) => offset)
  const waiting = offsetsFor(a)
  await send(cluster, 0, 'a', 'b', 'c', 'd', 'e')
  assert.deepEqual(await waiting, [0, 1])
  assert.deepEqual(await offsetsFor(b), [2, 3])
  assert.deepEqual(await offsetsFor(a), [4])
})

test('a worker with a backlog does not wait for minBytes if the next batch would exceed maxBytes', async () => {
  await using cluster = await start()
  const worker = new Worker(cluster, 'a')
  await worker.join()
  await worker.fetch()
  for (let batch = 0; batch < 3; batch++) await send(cluster, 0, 'x'.repeat(1_000))
  const jobs = await worker.fetch({ minBytes: 2_500, maxBytes: 2_500, maxWaitMs: 600_000 })
  assert.equal(jobs.length, 2)
})

test('by default, a group gets the jobs from before its first worker, but none of an aborted transaction', async () => {
  await using cluster = await start(1, [
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
  ])
  await using client = new Cluster({ bootstrapServers: cluster.bootstrap })
  await using producer = new TransactionalProducer(client, { transactionalId: 'shop' })
  const aborted = producer.transaction(async transaction => {
    await transaction.send([{ topic: 'jobs', value: 'aborted' }])
    throw new Error('no stock')
  })
  await assert.rejects(aborted, /no stock/)
  await producer.transaction(transaction => transaction.send([{ topic: 'jobs', value: 'committed' }]))
  const a = new Worker(cluster, 'a')
  await a.join()
  assert.deepEqual(values(await a.fetch({ maxWaitMs: 10_000 })), ['committed'])
})

test('by default, a job that keeps failing is kept and reported, until somebody chooses a limit', async () => {
  await using cluster = await start(1, [], { hasMovableClock: true })
  const a = new Worker(cluster, 'a')
  await a.join()
  await send(cluster, 0, 'poison')
  const fail = async (deliveryCount: number) => {
    const jobs = await a.fetch({ maxWaitMs: 5_000 })
    assert.deepEqual(jobs, [{ partition: 0, offset: 0, value: 'poison', deliveryCount }])
    assert.equal(await a.acknowledge(jobs, release), errorCode.NONE)
    if (deliveryCount >= 7) assert.deepEqual(await a.fetch(), [])
    cluster.advanceClock(Math.min(30_000, 1_000 * 2 ** (deliveryCount - 5)))
  }
  const problems = () => faultDescriptions(cluster.brokers.get(0)!).join()
  for (let deliveryCount = 1; deliveryCount <= 10; deliveryCount++) {
    assert.equal(problems(), '')
    await fail(deliveryCount)
  }
  assert.match(problems(), /workers keeps retrying offset 0 of jobs-0/)
  await configure(cluster, { 'share.delivery.count.limit': '10' })
  await fail(11)
  assert.match(cluster.log(), /workers is archiving offsets 0 to 0 of jobs-0 after 11 delivery attempts/)
})
