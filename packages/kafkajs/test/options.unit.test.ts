import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import {
  ConnectionError,
  errorCodes,
  KafkaError,
  RequestTimeoutError,
  ServerError,
} from '@vivarium/kafka-client'
import { clusterOptionsOf } from '../src/client/cluster-options.ts'
import { codecs, compressionOf } from '../src/client/compression.ts'
import { Connection } from '../src/client/connection.ts'
import { Context } from '../src/client/context.ts'
import { RetryPolicy } from '../src/common/retry.ts'
import { assignorsOf } from '../src/consumer/assigners.ts'
import { groupOptionsOf } from '../src/consumer/consumer-options.ts'
import {
  AssignerProtocol,
  CompressionCodecs,
  Kafka,
  type KafkaConfig,
  PartitionAssigners,
  Partitioners,
} from '../src/index.ts'
import type { Untyped } from '../src/types/helpers.ts'

function setUp(given: Partial<KafkaConfig> = {}) {
  const lines: string[] = []
  const config: KafkaConfig = {
    brokers: ['a:1'],
    logCreator:
      () =>
      ({ log }) =>
        lines.push(log.message),
    ...given,
  }
  const connection = new Connection(new Context(config), 'Admin', {})
  return {
    lines,
    config,
    connection,
    translated: () => clusterOptionsOf(config, connection.logger, connection.emitter),
  }
}

test('every kafkajs option is recognised, and every ignored option has a stated reason', async () => {
  const all = (names: string): Untyped => Object.fromEntries(names.split(' ').map(name => [name, 1]))
  const { lines, config } = setUp()
  const timeouts = all(
    'connectionTimeout authenticationTimeout requestTimeout enforceRequestTimeout reauthenticationThreshold',
  )
  const kafka = new Kafka({
    ...config,
    ...timeouts,
    ...all('clientId ssl sasl socketFactory retry'),
    brokers: [],
    logLevel: 2,
  })
  const common = all('retry metadataMaxAge allowAutoTopicCreation')
  const producer = kafka.producer({
    ...common,
    ...all('idempotent transactionalId transactionTimeout maxInFlightRequests'),
    createPartitioner: Partitioners.LegacyPartitioner,
  })
  const group = all('groupId partitionAssigners readUncommitted rackId rebalanceTimeout heartbeatInterval')
  const consumer = kafka.consumer({
    ...common,
    ...group,
    ...all('minBytes maxBytes maxBytesPerPartition maxWaitTimeInMs'),
    sessionTimeout: 2,
  })
  const admin = kafka.admin({ ...all('retry typo'), unset: undefined, none: null })
  await Promise.allSettled([
    producer.send(all('topic messages acks compression timeout')),
    producer.sendBatch(all('topicMessages timeout')),
    consumer.subscribe(all('topic topics fromBeginning typo')),
    admin.createTopics({
      ...all('validateOnly waitForLeaders timeout'),
      topics: [
        { ...all('numPartitions replicationFactor replicaAssignment configEntries typo'), topic: 't' },
      ],
    }),
    admin.createPartitions(all('topicPartitions validateOnly timeout')),
    admin.deleteTopics(all('topics timeout')),
    admin.alterPartitionReassignments(all('topics timeout')),
    admin.listPartitionReassignments(all('topics timeout')),
    consumer.run(
      all(
        'eachMessage eachBatch eachBatchAutoResolve partitionsConsumedConcurrently autoCommit autoCommitInterval autoCommitThreshold typo',
      ),
    ),
    consumer.run(),
  ])
  assert.deepEqual(
    lines.map(line => /^The option (.*) has no effect: \w+ \w/.exec(line)?.[1] ?? line),
    [
      ...['reauthenticationThreshold of Kafka', 'maxInFlightRequests of producer', 'typo of admin'],
      ...['timeout of send', 'timeout of sendBatch', 'typo of subscribe', 'timeout of createTopics'],
      ...['typo of a new topic', 'timeout of createPartitions', 'timeout of deleteTopics'],
      ...['timeout of alterPartitionReassignments', 'timeout of listPartitionReassignments'],
      ...['typo of run', 'eachBatch of run', 'consumer#run was called, but the consumer is already running'],
      'Crash: KafkaJSNonRetriableError: Failed to connect: brokers array is empty',
    ],
  )
  assert.deepEqual(
    [producer.isIdempotent(), kafka.producer().isIdempotent(), consumer.paused()],
    [true, false, []],
  )
})

test('the default connection timeouts are at least as long as in kafkajs', async () => {
  const sasl = { mechanism: 'scram-sha-256', username: 'u', password: 'p' } as const
  const brokers = () => ['b:2']
  for (const [given, expected] of [
    [{}, { clientId: 'kafkajs', connectTimeoutMs: 5_000, requestTimeoutMs: 30_000, rebootstrap: undefined }],
    [
      { brokers, ssl: true, requestTimeout: 7 },
      { bootstrapServers: ['b:2'], rebootstrap: brokers, tls: true, requestTimeoutMs: 7 },
    ],
    [
      { enforceRequestTimeout: false, connectionTimeout: 7 },
      { requestTimeoutMs: 2 ** 30, connectTimeoutMs: 7 },
    ],
    [{ sasl }, { connectTimeoutMs: 10_000, sasl: { ...sasl, mechanism: 'SCRAM-SHA-256' } }],
  ] as const)
    assert.partialDeepStrictEqual(await setUp(given).translated(), expected)
  const retryForMs = (retry: object) => setUp({ retry }).connection.retryForMs
  assert.deepEqual([{}, { retries: 0 }, { retries: 5 }].map(retryForMs), [undefined, 5_000, 9_300])
  assert.deepEqual(
    [0, 1].map(random => new RetryPolicy().backoffMs(1, random)),
    [480, 720],
  )
  assert.equal(new RetryPolicy({ retries: 100, maxRetryTime: 300 }).totalMs, 30_000)
})

test('incomplete credentials are rejected with an error that names the required fields', async () => {
  const keys = { authorizationIdentity: 'id', accessKeyId: 'key', secretAccessKey: 'secret' }
  for (const [sasl, message] of [
    [{ mechanism: 'plain', username: 'u' }, /SASL PLAIN: Invalid username or password/],
    [{ mechanism: 'PLAIN', password: 'p' }, /Invalid username/],
    [{ mechanism: 'oauthbearer' }, /Missing OAuth bearer token provider/],
    [{ mechanism: 'other' }, /needs an authenticationProvider/],
    ...Object.keys(keys).map(key => [
      { mechanism: 'aws', ...keys, [key]: '' },
      /Missing authorizationIdentity/,
    ]),
  ] as Untyped)
    await assert.rejects(setUp({ sasl }).translated(), message)
  const { sasl }: Untyped = await setUp({
    sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({}) as never },
  }).translated()
  await assert.rejects(sasl.token(), /must resolve to/)
})

test('a consumer uses the kafkajs defaults unless its options override them', () => {
  const optionsOf = (config: object) =>
    groupOptionsOf(setUp().connection.context, { groupId: 'g', ...config })
  assert.deepEqual(optionsOf({}), {
    groupId: 'g',
    sessionTimeoutMs: 30_000,
    heartbeatMs: 3_000,
    rebalanceTimeoutMs: 60_000,
    ...{
      fetchMinBytes: 1,
      fetchMaxWaitMs: 500,
      fetchMaxBytes: 10_485_760,
      maxPartitionFetchBytes: 1_048_576,
    },
    maxPollIntervalMs: 300_000,
    isReadCommitted: true,
    commits: false,
  })
  assert.partialDeepStrictEqual(optionsOf({ minBytes: 2, rackId: 'east', readUncommitted: true }), {
    fetchMinBytes: 2,
    fetchMaxWaitMs: 5_000,
    rackId: 'east',
    isReadCommitted: false,
  })
})

test('a listener gets request and timeout events until it is removed, and errors that it throws are only logged', async t => {
  t.mock.timers.enable({ apis: ['Date'], now: 1_000 })
  const { connection, translated, lines } = setUp()
  const { onRequest } = await translated()
  const seen: unknown[] = []
  const request = async (responseBytes: Promise<number>) => {
    onRequest!({ broker: 'a:1', api: 'Fetch', apiKey: 1, apiVersion: 2, correlationId: 3, responseBytes })
    t.mock.timers.tick(5)
    await responseBytes.catch(() => {})
    await new Promise(setImmediate)
  }
  const remove = connection.emitter.on('admin.network.request', ({ payload }) => seen.push(payload))
  await request(Promise.resolve(9))
  remove()
  connection.emitter.on('admin.network.request_timeout', ({ payload }) =>
    Promise.reject(new Error(payload.apiName)),
  )
  connection.emitter.on('admin.network.request_timeout', assert.fail as never)()
  await request(Promise.resolve(9))
  await request(Promise.reject(new RequestTimeoutError('late')))
  await request(Promise.reject(new ConnectionError('closed')))
  assert.partialDeepStrictEqual(seen, [
    { apiName: 'Fetch', broker: 'a:1', size: 9, duration: 5, sentAt: 1_000 },
  ])
  assert.deepEqual([seen.length, lines], [1, ['Failed to execute listener: Fetch']])
})

test('client errors are converted to the error types that kafkajs programs check for', () => {
  const { connection } = setUp({ retry: { retries: 1, factor: 0 } })
  const refused = new ConnectionError(
    'to host-1:9092 failed',
    Object.assign(new Error(), { code: 'ECONNREFUSED' }),
  )
  const exceeded = { name: 'KafkaJSNumberOfRetriesExceeded', retryCount: 1, retryTime: 600 }
  const temporary = new ServerError(errorCodes.NOT_ENOUGH_REPLICAS, '')
  const wrapped = (cause: Error) => new KafkaError(cause.message, { cause })
  for (const [error, expected, cause] of [
    [
      wrapped(refused),
      exceeded,
      { message: `Connection error: ${refused.message}`, broker: 'host-1:9092', code: 'ECONNREFUSED' },
    ],
    [wrapped(new RequestTimeoutError('late')), exceeded, { name: 'KafkaJSRequestTimeoutError', broker: '' }],
    [wrapped(temporary), exceeded, { name: 'KafkaJSError' }],
    [temporary, { name: 'KafkaJSProtocolError', retriable: true }, { name: 'ServerError' }],
    [new KafkaError('closed'), { name: 'KafkaJSNonRetriableError' }, { name: 'KafkaError' }],
    [
      wrapped(Object.assign(new Error('no'), { name: 'SaslError' })),
      { message: 'SASL  authentication failed: no' },
      { name: 'KafkaError' },
    ],
    [
      new ServerError(errorCodes.SASL_AUTHENTICATION_FAILED, ''),
      { name: 'KafkaJSSASLAuthenticationError' },
      { name: 'ServerError' },
    ],
  ] as const) {
    const found = connection.errorOf(error)
    const fieldsOf = (one: Untyped) => ({ ...one, message: one.message })
    assert.partialDeepStrictEqual(fieldsOf(found), expected)
    assert.partialDeepStrictEqual(fieldsOf(found.cause), cause)
  }
  const bug = new TypeError('a bug')
  assert.equal(connection.errorOf(bug), bug)
})

test('connect retries with backoff until it gives up, and disconnect cancels the retries', async () => {
  let attempts = 0
  const socketFactory = () => {
    throw new Error(`attempt ${++attempts}`)
  }
  const { connection, lines } = setUp({ socketFactory, retry: { retries: 2, initialRetryTime: 0 } })
  const opening = connection.open()
  assert.equal(connection.open(), opening)
  await assert.rejects(opening, {
    name: 'KafkaJSNumberOfRetriesExceeded',
    retryCount: 2,
    message: /attempt 3/,
  })
  assert.equal(lines.length, 3)
  const again = connection.open()
  await connection.close()
  await assert.rejects(again, /disconnected while it was connecting/)
})

test('a codec registered in CompressionCodecs replaces the built-in codec of the same compression type', async t => {
  const builtIn = { ...CompressionCodecs }
  t.after(() => Object.assign(CompressionCodecs, builtIn))
  const buffer = Buffer.from('x')
  const zipped = await builtIn[1]().compress({ buffer })
  assert.deepEqual([gunzipSync(zipped), await builtIn[1]().decompress(zipped)], [buffer, buffer])
  assert.throws(builtIn[3], /lz4 compression is built in/)
  for (const [type, name] of [
    [1, 'gzip'],
    [2, 'snappy'],
    [3, 'lz4'],
    [4, 'zstd'],
  ] as const) {
    assert.deepEqual([compressionOf(type), codecs![name]], [name, undefined])
    CompressionCodecs[type] = () => ({ compress: (encoder: Untyped) => encoder.buffer, decompress: String })
    assert.deepEqual([codecs![name]!.compress(buffer), codecs![name]!.decompress(buffer)], [buffer, 'x'])
  }
})

test('messages without a key are spread round-robin over the partitions with a leader, or over all partitions if none has a leader', () => {
  const chosen = (leaders: number[], message = {}) => {
    const partitioner = Partitioners.LegacyPartitioner()
    const partitionMetadata = leaders.map((leader, partitionId) => ({ leader, partitionId })) as never
    return [1, 2, 3, 4]
      .map(() => partitioner({ topic: 't', partitionMetadata, message: { value: '', ...message } }))
      .sort()
  }
  assert.deepEqual(chosen([0, -1, 1]), [0, 0, 2, 2])
  assert.deepEqual(chosen([-1, -1]), [0, 0, 1, 1])
  assert.deepEqual(chosen([1, 1], { partition: 0, key: 'k' }), [0, 0, 0, 0])
})

test('the round-robin assigner respects each member’s subscription, and is advertised alongside the assignors of other clients', async () => {
  const cluster = { findTopicPartitionMetadata: () => [0, 1, 2].map(partitionId => ({ partitionId })) }
  const assigner = PartitionAssigners.roundRobin({ cluster } as never)
  const members = Object.entries({ y: ['a'], x: ['a', 'b'], z: ['a'] }).map(([memberId, topics]) => ({
    memberId,
    memberMetadata: assigner.protocol({ topics }).metadata,
  }))
  const { MemberAssignment, MemberMetadata } = AssignerProtocol
  const plan = await assigner.assign({ members, topics: ['a'] })
  assert.deepEqual(
    Object.fromEntries(
      plan.map(one => [one.memberId, MemberAssignment.decode(one.memberAssignment)!.assignment]),
    ),
    { x: { a: [0], b: [0, 1, 2] }, y: { a: [1] }, z: { a: [2] } },
  )
  assert.deepEqual(
    [MemberAssignment, MemberMetadata].map(one => one.decode(Buffer.of())),
    [null, null],
  )
  const namesOf = (...partitionAssigners: Untyped[]) =>
    assignorsOf({ groupId: 'g', partitionAssigners }, null as never, null as never).map(
      (one: Untyped) => one.name ?? one,
    )
  const ownRange = () => ({ name: 'range' })
  assert.deepEqual(namesOf(PartitionAssigners.roundRobin), ['RoundRobinAssigner', 'range', 'roundrobin'])
  assert.deepEqual(namesOf(PartitionAssigners.roundRobin, ownRange), [
    'RoundRobinAssigner',
    'range',
    'roundrobin',
  ])
  assert.deepEqual(namesOf(ownRange), ['range'])
})
