// Programs for kafkajs. Each returns what it has seen, which must be the same with the adapter.
import { setTimeout as delay } from 'node:timers/promises'
import { until } from '../../test-support/src/until.ts'
import type * as Kafkajs from '../src/index.ts'

export type Library = typeof Kafkajs

/** `name` is a new topic with two partitions, and the id for groups and transactions. */
export interface Scene {
  library: Library
  kafka: Kafkajs.Kafka
  admin: Kafkajs.Admin
  producer: Kafkajs.Producer
  name: string
  /** Returns a connected consumer that has subscribed to the topic from its beginning. */
  consumer(config?: Partial<Kafkajs.ConsumerConfig>): Promise<Kafkajs.Consumer>
}

/** Returns what a program has seen, with its names made neutral. */
export async function run(
  library: Library,
  broker: string,
  name: string,
  program: (scene: Scene) => Promise<unknown>,
): Promise<unknown> {
  const kafka = new library.Kafka({ brokers: [broker], logLevel: 0, connectionTimeout: 30_000 })
  await using clients = new AsyncDisposableStack()
  const connected = async <Client extends Pick<Kafkajs.Admin, 'connect' | 'disconnect'>>(client: Client) => {
    clients.defer(() => client.disconnect())
    await client.connect()
    return client
  }
  const admin = await connected(kafka.admin())
  const configEntries = [{ name: 'retention.ms', value: '-1' }]
  await admin.createTopics({ topics: [{ topic: name, numPartitions: 2, configEntries }] })
  const consumer: Scene['consumer'] = async config => {
    const one = await connected(kafka.consumer({ groupId: name, maxWaitTimeInMs: 100, ...config }))
    await one.subscribe({ topics: [name], fromBeginning: true })
    return one
  }
  const seen = await program({
    library,
    kafka,
    admin,
    producer: await connected(kafka.producer()),
    name,
    consumer,
  })
  // A client-side throttle time is a field that kafkajs leaks from its protocol layer.
  const plain = JSON.stringify(seen, (key, value) => {
    if (key === 'port') return broker.endsWith(`:${value}`)
    return key === 'clientSideThrottleTime' ? undefined : key === 'clusterId' ? value.length : value
  })
  return JSON.parse(plain.replaceAll(name, 'NAME'))
}

const waitFor = (isSo: () => boolean | Promise<boolean>) => until(isSo, () => `still not true: ${isSo}`)
const numbered = (count: number) => Array.from({ length: count }, (_, i) => ({ partition: 0, value: `${i}` }))
const byPartition = <T extends { partition: number }>(list: T[]) =>
  list.toSorted((a, b) => a.partition - b.partition)

/** The adapter also returns the other fields that the types of kafkajs declare. */
const resourcesOf = ({ resources }: Kafkajs.DescribeAclResponse) => resources

/** The parts of an error on which programs decide. */
function describeError(error: unknown): object {
  const { name, message, retriable, type, code, topic, groupId, errors, groups } =
    error as Kafkajs.KafkaJSCreateTopicError & {
      groupId?: string
      errors?: Error[]
      groups?: { error: Error }[]
    }
  const parts = errors ?? groups?.map(group => group.error)
  return { name, message, retriable, type, code, topic, groupId, parts: parts?.map(describeError) }
}

async function outcomeOf(call: () => unknown): Promise<unknown> {
  try {
    return { result: await call() }
  } catch (error) {
    return describeError(error)
  }
}

async function outcomesOf(...calls: (() => unknown)[]): Promise<unknown[]> {
  const outcomes = []
  for (const call of calls) outcomes.push(await outcomeOf(call))
  return outcomes
}

async function committed({ admin, name }: Scene): Promise<Kafkajs.FetchOffsetsPartition[]> {
  return byPartition((await admin.fetchOffsets({ groupId: name, topics: [name] }))[0]!.partitions)
}

/** Records events, without the fields that differ from run to run. */
function watch(consumer: Kafkajs.Consumer, ...keys: (keyof Kafkajs.ConsumerEvents)[]): unknown[] {
  const seen: unknown[] = []
  for (const key of keys)
    consumer.on(consumer.events[key], ({ type, payload }: Kafkajs.InstrumentationEvent<unknown>) => {
      const fields = Object.entries(payload ?? {}).map(([field, value]) => {
        if (field === 'error') return [field, describeError(value)]
        if (field === 'memberAssignment')
          return [field, Object.values(value).map(list => (list as number[]).toSorted())]
        return [field, /^(duration|memberId|leaderId|groupGenerationId)$/.test(field) ? typeof value : value]
      })
      seen.push({ type, ...Object.fromEntries(fields) })
    })
  return seen
}

export const programs: Record<string, (scene: Scene) => Promise<unknown>> = {
  async 'messages with keys, headers, timestamps and compression'(scene) {
    const { producer, library, name: topic } = scene
    const timestamp = `${Date.parse('2020-01-01')}`
    const messages = [
      { key: 'a', value: 'ü', timestamp, headers: { one: 'x', many: ['y', Buffer.from('z')] } },
      { key: Buffer.from('b'), value: null, timestamp },
      { value: '', partition: 1, timestamp },
    ]
    const results = [
      byPartition(await producer.send({ topic, messages })),
      byPartition(
        await producer.sendBatch({
          acks: 1,
          compression: library.CompressionTypes.GZIP,
          topicMessages: [{ topic, messages }],
        }),
      ),
      await producer.send({ topic, messages: [] }),
      await producer.send({ topic, messages: messages.slice(2), acks: 0 }),
    ]
    const seen: { partition: number }[] = []
    const consumer = await scene.consumer()
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        const { batchContext: _, ...documented } = message as typeof message & { batchContext?: object }
        seen.push({ partition, ...documented })
      },
    })
    await waitFor(() => seen.length === 7)
    await consumer.disconnect()
    return [results, byPartition(seen), await committed(scene)]
  },

  async 'the partitions of keys'({ library, kafka, admin, name: topic }) {
    await admin.createPartitions({ topicPartitions: [{ topic, count: 7 }] })
    await waitFor(
      async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]!.partitions.length === 7,
    )
    const { DefaultPartitioner, LegacyPartitioner } = library.Partitioners
    const partitions = []
    for (const config of [
      {},
      { createPartitioner: DefaultPartitioner },
      { createPartitioner: LegacyPartitioner },
    ]) {
      const producer = kafka.producer(config)
      await producer.connect()
      for (const key of ['', 'a', 'ab', 'äbc', 'abcd', 'customer-12345', 'x'.repeat(101)])
        partitions.push((await producer.send({ topic, messages: [{ key, value: '' }] }))[0]!.partition)
      await producer.disconnect()
    }
    return partitions
  },

  async 'batches and their events'(scene) {
    await scene.producer.send({ topic: scene.name, messages: numbered(3) })
    const consumer = await scene.consumer()
    const seen = watch(
      consumer,
      'GROUP_JOIN',
      'START_BATCH_PROCESS',
      'END_BATCH_PROCESS',
      'COMMIT_OFFSETS',
      'STOP',
      'DISCONNECT',
    )
    const commits = watch(consumer, 'COMMIT_OFFSETS')
    await consumer.run({
      eachBatchAutoResolve: false,
      eachBatch: async ({ batch, resolveOffset, uncommittedOffsets, heartbeat, isRunning, isStale }) => {
        resolveOffset(batch.messages[0]!.offset)
        await heartbeat()
        seen.push([
          batch.messages.length,
          batch.highWatermark,
          batch.isEmpty(),
          batch.firstOffset(),
          batch.lastOffset(),
        ])
        seen.push([batch.offsetLag(), batch.offsetLagLow(), uncommittedOffsets(), isRunning(), isStale()])
      },
    })
    await waitFor(() => commits.length === 3)
    await consumer.disconnect()
    return [seen, await committed(scene)]
  },

  async 'seek, pause and manual commits'(scene) {
    const { name: topic } = scene
    await scene.producer.send({ topic, messages: numbered(6) })
    const consumer = await scene.consumer()
    const seen: unknown[] = []
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ message: { offset }, pause }) => {
        seen.push(offset)
        if (seen.length === 1) consumer.seek({ topic, partition: 0, offset: '4' })
        if (seen.length === 2)
          await consumer.commitOffsets([{ topic, partition: 0, offset: '2', metadata: 'note' }])
        if (seen.length === 3) consumer.seek({ topic, partition: 0, offset: '-2' })
        if (seen.length === 4) pause()
      },
    })
    await waitFor(() => consumer.paused().length > 0)
    await delay(300)
    const whilePaused = [seen.length, consumer.paused()]
    consumer.resume([{ topic }])
    await waitFor(() => seen.length === 9)
    const { members, ...group } = await consumer.describeGroup()
    await consumer.disconnect()
    return [
      seen,
      whilePaused,
      group,
      members.map(member => Object.keys(member).sort()),
      await committed(scene),
    ]
  },

  async 'retries, a restart, and a crash for good'(scene) {
    await scene.producer.send({ topic: scene.name, messages: numbered(2) })
    const consumer = await scene.consumer({ retry: { retries: 1, initialRetryTime: 10 } })
    const events = watch(consumer, 'CONNECT', 'CRASH', 'STOP', 'DISCONNECT')
    const crashes = watch(consumer, 'CRASH')
    const seen: string[] = []
    await consumer.run({
      eachMessage: async ({ message: { offset } }) => {
        seen.push(offset)
        if (offset === '1') throw crashes.length === 0 ? new Error('temporary') : new TypeError('a bug')
      },
    })
    await waitFor(() => crashes.length === 2)
    return [seen, [...events], await committed(scene)]
  },

  async transactions(scene) {
    const { kafka, name: topic } = scene
    const producer = kafka.producer({ transactionalId: topic, idempotent: true })
    await producer.connect()
    const seen: unknown[] = []
    for (const end of ['abort', 'commit'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic, messages: [{ partition: 0, value: end }] })
      const topics = [{ topic, partitions: [{ partition: 1, offset: end === 'commit' ? '0' : '9' }] }]
      await transaction.sendOffsets({ consumerGroupId: topic, topics })
      seen.push(await outcomeOf(() => producer.transaction()), transaction.isActive())
      await transaction[end]()
      seen.push(await outcomeOf(() => transaction.commit()), transaction.isActive())
    }
    await producer.disconnect()
    await waitFor(async () => (await scene.admin.fetchTopicOffsets(topic)).some(({ high }) => high === '4'))
    const consumer = await scene.consumer()
    await consumer.run({
      eachMessage: async ({ message }) => void seen.push(`${message.offset} ${message.value}`),
    })
    // Only the adapter also commits the marker at offset 3.
    await waitFor(async () => Number((await committed(scene))[0]!.offset) >= 3)
    await consumer.disconnect()
    return [seen, (await committed(scene))[1]]
  },

  async 'a custom assigner'(scene) {
    const { MemberMetadata, MemberAssignment } = scene.library.AssignerProtocol
    const seen: unknown[] = []
    const lastOnly: Kafkajs.PartitionAssigner = ({ cluster }) => ({
      name: 'LastOnly',
      version: 1,
      protocol: ({ topics }) => ({
        name: 'LastOnly',
        metadata: MemberMetadata.encode({ version: 1, topics, userData: Buffer.from('mine') }),
      }),
      assign: async ({ members: [member], topics: [topic] }) => {
        const assignment = { [topic!]: [cluster.findTopicPartitionMetadata(topic!).length - 1] }
        const memberAssignment = MemberAssignment.encode({
          version: 1,
          assignment,
          userData: Buffer.alloc(0),
        })
        seen.push(MemberMetadata.decode(member!.memberMetadata), MemberAssignment.decode(memberAssignment))
        return [{ memberId: member!.memberId, memberAssignment }]
      },
    })
    const consumer = await scene.consumer({ partitionAssigners: [lastOnly] })
    const events = watch(consumer, 'GROUP_JOIN')
    await consumer.run({ eachMessage: async () => {} })
    return [seen, events]
  },

  async administration({ admin, producer, library, name: topic }) {
    await producer.send({ topic, messages: numbered(3) })
    const groupId = topic
    const resource = { type: library.ConfigResourceTypes.TOPIC, name: topic }
    const configNames = ['cleanup.policy', 'retention.ms']
    // These name the topic's existing setting too. kafkajs would reset it otherwise, and the adapter would not.
    const configEntries = [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'retention.ms', value: '-1' },
    ]
    const configs = async () => {
      const [found] = (
        await admin.describeConfigs({ resources: [{ ...resource, configNames }], includeSynonyms: true })
      ).resources
      return {
        ...found,
        // Apache Kafka 3.9 sends an empty message with a success, and kafkajs passes it on.
        errorMessage: found!.errorMessage || null,
        configEntries: found!.configEntries.toSorted((a, b) => a.configName.localeCompare(b.configName)),
      }
    }
    const offsets = async (resolveOffsets = false) =>
      byPartition((await admin.fetchOffsets({ groupId, topics: [topic], resolveOffsets }))[0]!.partitions)
    return outcomesOf(
      () => admin.createTopics({ topics: [{ topic }] }),
      () =>
        admin.createTopics({
          topics: [{ topic: `${topic}-dry` }],
          validateOnly: true,
          waitForLeaders: false,
        }),
      async () => (await admin.listTopics()).filter(name => name.startsWith(topic)),
      async () => byPartition(await admin.fetchTopicOffsets(topic)),
      async () => byPartition(await admin.fetchTopicOffsetsByTimestamp(topic, 1)),
      () => admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '1' }] }),
      () => admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '2' }] }),
      offsets,
      () => admin.resetOffsets({ groupId, topic, earliest: true }),
      offsets,
      () => offsets(true),
      () => admin.deleteGroups([groupId]),
      () => admin.describeGroups([groupId]),
      () =>
        admin.alterConfigs({
          resources: [{ ...resource, configEntries }],
        }),
      () => waitFor(async () => (await configs()).configEntries[0]!.configValue === 'compact'),
      configs,
      () => admin.describeCluster(),
      () => admin.listPartitionReassignments({}),
      () => admin.deleteTopics({ topics: [topic] }),
    )
  },

  async 'the cluster as an assigner sees it'(scene) {
    const { name: topic, library } = scene
    await scene.producer.send({ topic, messages: numbered(2) })
    let cluster!: Kafkajs.Cluster
    const spy: Kafkajs.PartitionAssigner = args => {
      cluster = args.cluster
      return library.PartitionAssigners.roundRobin(args)
    }
    const consumer = await scene.consumer({ partitionAssigners: [spy] })
    await consumer.run({ eachMessage: async () => {} })
    const other = `${topic}-other`
    await scene.admin.createTopics({ topics: [{ topic: other }] })
    await cluster.addTargetTopic(other)
    await cluster.refreshMetadataIfNecessary()
    const partitions = [{ partition: 0 }]
    const seen = await outcomesOf(
      () =>
        cluster.findTopicPartitionMetadata(other).map(({ offlineReplicas: _, ...documented }) => documented),
      () => cluster.findLeaderForPartitions(topic, [0, 1, 9]),
      async () => (await cluster.findGroupCoordinatorMetadata({ groupId: topic })).coordinator,
      () => cluster.fetchTopicsOffset([{ topic, partitions, fromBeginning: true }]),
      () => cluster.fetchTopicsOffset([{ topic, partitions, fromBeginning: false }]),
      () => cluster.fetchTopicsOffset([{ topic, partitions, fromTimestamp: 1 }]),
      async () => (await cluster.metadata()).brokers.map(({ nodeId, port }) => ({ nodeId, port })),
      async () =>
        (await cluster.metadata()).topicMetadata.find(one => one.topic === topic)!.partitionMetadata.length,
      () => [cluster.getNodeIds().map(Number), cluster.isConnected()],
    )
    await consumer.disconnect()
    return [seen, cluster.isConnected()]
  },

  async 'patterns, and the groups that are running'(scene) {
    const { kafka, admin, name: topic } = scene
    const replicaAssignment = [1, 0, 2].map(partition => ({ partition, replicas: [1] }))
    await admin.createTopics({
      topics: [{ topic: `${topic}-a`, replicaAssignment }, { topic: `${topic}-ignored` }],
    })
    await admin.createPartitions({
      topicPartitions: [{ topic, count: 3, assignments: [[1]] }],
      validateOnly: true,
    })
    const consumer = await scene.consumer()
    await consumer.subscribe({ topic: new RegExp(`^${topic}-a`), fromBeginning: true })
    const seen = watch(consumer, 'GROUP_JOIN')
    await consumer.run({ eachMessage: async () => {} })
    for (const client of [
      kafka.admin(),
      kafka.producer(),
      kafka.consumer({ groupId: topic }),
    ] as Kafkajs.Admin[]) {
      for (const key of ['CONNECT', 'DISCONNECT'] as const)
        client.on(client.events[key], ({ type }) => seen.push(type))
      await client.connect()
      await client.disconnect()
    }
    return outcomesOf(
      () => seen,
      async () => (await admin.listGroups()).groups.filter(({ groupId }) => groupId === topic),
      async () => (await admin.listTopics()).includes('__consumer_offsets'),
      () => admin.resetOffsets({ groupId: topic, topic, earliest: false }),
      () => admin.deleteGroups([topic]),
    )
  },

  async 'the ends of partitions, and refused changes'({ admin, producer, name: topic }) {
    await producer.send({ topic, messages: numbered(3) })
    const deleteBefore = (partition: number, offset: string) =>
      admin
        .deleteTopicRecords({
          topic,
          partitions: [
            { partition: 1, offset: '0' },
            { partition, offset },
          ],
        })
        .catch(error => {
          const refused: Kafkajs.KafkaJSDeleteTopicRecordsErrorPartition[] = (error.cause ?? error).partitions
          return [describeError(error), refused.map(one => ({ ...one, error: describeError(one.error) }))]
        })
    const resource = { type: 2, name: topic } as const
    const offsets = async (resolveOffsets: boolean) =>
      byPartition(
        (await admin.fetchOffsets({ groupId: topic, topics: [topic], resolveOffsets }))[0]!.partitions,
      )
    return outcomesOf(
      async () => byPartition(await admin.fetchTopicOffsetsByTimestamp(topic, Date.now() + 3_600_000)),
      () => offsets(true),
      () => offsets(false),
      async () => (await admin.fetchOffsets({ groupId: topic })).map(one => byPartition(one.partitions)),
      () => deleteBefore(0, '9'),
      () => deleteBefore(2, '1'),
      () => deleteBefore(0, '-1'),
      async () => byPartition(await admin.fetchTopicOffsets(topic)),
      () => admin.alterConfigs({ resources: [{ ...resource, configEntries: [] }], validateOnly: true }),
      async () => {
        const { resources } = await admin.describeConfigs({
          resources: [resource, { type: 4, name: '1' }],
          includeSynonyms: false,
        })
        return resources.flatMap(one => one.configEntries).filter(one => one.configName === 'retention.ms')
      },
      () =>
        admin.alterPartitionReassignments({
          topics: [{ topic, partitionAssignment: [{ partition: 0, replicas: [1] }] }],
        }),
      () =>
        admin.alterPartitionReassignments({
          topics: [{ topic, partitionAssignment: [{ partition: 0, replicas: [9] }] }],
        }),
    )
  },

  async errors({ library, kafka, admin, producer, name: topic, consumer }) {
    const idle = await consumer()
    const strict = kafka.producer({ allowAutoTopicCreation: false, retry: { retries: 1 } })
    await strict.connect()
    const unreachable = new library.Kafka({
      brokers: () => Promise.reject(new Error('down')),
      retry: { retries: 0 },
      logLevel: 0,
    })
    return outcomesOf(
      () => kafka.producer().send({ topic, messages: numbered(1) }),
      () => kafka.producer().transaction(),
      () => kafka.consumer({ groupId: '' }),
      () => strict.send({ topic: `${topic}-missing`, messages: numbered(1) }).finally(strict.disconnect),
      () => producer.send({ topic: 'not valid!', messages: numbered(1) }),
      () => producer.send({ topic, messages: [{ value: Buffer.alloc(2_000_000) }] }),
      () => producer.send({ topic, messages: [{} as Kafkajs.Message] }),
      () => idle.seek({ topic, partition: 0, offset: '1' }),
      () => idle.commitOffsets([{ topic, partition: 0, offset: '-1' }]),
      () => admin.createTopics({ topics: [{ topic: `${topic}-wide`, replicationFactor: 9 }] }),
      () => admin.createPartitions({ topicPartitions: [{ topic, count: 1 }] }),
      () => admin.deleteGroups([`${topic}-missing`]),
      () => admin.fetchTopicMetadata({ topics: [`${topic}-missing`] }),
      () => admin.deleteTopics({ topics: [`${topic}-missing`] }),
      () =>
        admin
          .describeAcls({ resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 })
          .then(resourcesOf),
      () => unreachable.admin().connect(),
    )
  },
}

/** These need a broker that checks ACLs. */
export const withAuthorizer: typeof programs = {
  async ACLs({ admin, name }) {
    const read = {
      principal: 'User:a',
      host: '*',
      resourceType: 2,
      resourcePatternType: 3,
      operation: 3,
      permissionType: 3,
    } as const
    const any = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 } as const
    const acl = ([read, { ...read, operation: 4 }, { ...read, resourceType: 3 }] as const).map(one => ({
      ...one,
      resourceName: name,
    }))
    return outcomesOf(
      () => admin.createAcls({ acl }),
      () => admin.describeAcls(any).then(resourcesOf),
      () =>
        admin
          .deleteAcls({
            filters: [
              { ...any, operation: 4 },
              { ...any, principal: 'User:b' },
            ],
          })
          .then(({ filterResponses }) => filterResponses),
      () => admin.describeAcls({ ...any, resourceType: 2 }).then(resourcesOf),
    )
  },
}
