// A cluster for the tests of the file that imports this one.
import { after, before, type TestContext } from 'node:test'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { until } from '../../test-support/src/until.ts'
import { type ConsumerConfig, Kafka, type LoggerEntryContent } from '../src/index.ts'

export let cluster: TestCluster
let scenes = 0
before(async () => {
  cluster = await startCluster({ brokerSettings: { 'auto.create.topics.enable': 'true' } })
})
after(() => cluster.stop())

export const waitFor = (isSo: () => boolean | Promise<boolean>) =>
  until(isSo, () => `still not true: ${isSo}`)
export const numbered = (count: number, partition = 0) =>
  Array.from({ length: count }, (_, i) => ({ partition, value: `${i}` }))

/** A producer, and a way to make consumers, for a new topic whose name is also the group id. */
export async function scene(t: TestContext, partitions = 1) {
  const topic = `topic-${++scenes}`
  await cluster.createTopic(topic, { partitions })
  const logged: LoggerEntryContent[] = []
  const kafka = new Kafka({
    brokers: cluster.bootstrapServers,
    logCreator:
      () =>
      ({ log }) =>
        logged.push(log),
    connectionTimeout: 60_000,
  })
  const [producer, admin] = [kafka.producer(), kafka.admin()]
  await producer.connect()
  t.after(() => Promise.all([producer.disconnect(), admin.disconnect()]))
  const subscribe = async (config: Partial<ConsumerConfig> = {}, fromBeginning = true) => {
    const consumer = kafka.consumer({ groupId: topic, heartbeatInterval: 50, maxWaitTimeInMs: 50, ...config })
    t.after(consumer.disconnect)
    await consumer.subscribe({ topics: [topic], fromBeginning })
    return consumer
  }
  const committed = async () =>
    (await admin.fetchOffsets({ groupId: topic, topics: [topic] }))[0]!.partitions.map(({ offset }) => offset)
  return { topic, kafka, producer, admin, subscribe, committed, logged }
}
