// Wrong calls, errors and logs, compared with those of kafkajs itself. No broker is named, so nothing
// connects.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { errorCodes, ServerError } from '@vivarium/kafka-client'
import original from 'kafkajs'
import { protocolErrorOf } from '../src/common/protocol-errors.ts'
import * as adapter from '../src/index.ts'
import type { Untyped } from '../src/types/helpers.ts'

const [topic, groupId] = ['t', 'g']
const acl = {
  principal: 'User:a',
  host: '*',
  resourceName: topic,
  resourceType: 2,
  resourcePatternType: 3,
  operation: 3,
  permissionType: 3,
}
const wrongAcls = Object.keys(acl).map(field => ({ ...acl, [field]: 99 }))
const wrongLists = [null, [{ topic }, { topic: 1 }], [{ topic }, { topic }]]
const resource = { type: 2, name: topic }
const wrongResources = [null, [], [{ ...resource, type: 99 }], [{ ...resource, name: 1 }]]
const entry = { name: 'a', value: 'b' }
const position = { topic, partition: 0, offset: '1' }
const wrongPositions = [
  { topic: '' },
  { partition: 'x1' },
  { partition: '1x' },
  { offset: '' },
  { offset: '-3' },
  {},
].map(change => ({ ...position, ...change }))

/** For each client and method, arguments that it refuses. */
// biome-ignore format: a table
const wrongCalls: Record<string, Record<string, unknown[]>> = {
  admin: {
    createTopics: [...wrongLists, ...[1, [1], [null], [{ name: 'a' }], [{ value: 'b' }]].map(configEntries => [{ topic, configEntries }])].map(topics => ({ topics })),
    deleteTopics: [{}, { topics: [topic, 1] }],
    createPartitions: [...wrongLists, []].map(topicPartitions => ({ topicPartitions })),
    fetchTopicMetadata: [{ topics: [''] }],
    fetchTopicOffsets: ['', 1],
    fetchTopicOffsetsByTimestamp: [''],
    deleteTopicRecords: [{}, { topic: 1 }, { topic }, { topic, partitions: [] }],
    deleteGroups: [null],
    fetchOffsets: [{}, { groupId, topics: topic }],
    setOffsets: [{}, { groupId }, { groupId, topic }],
    resetOffsets: [{}, { groupId }],
    describeConfigs: [...wrongResources, [{ ...resource, configNames: 'a' }]].map(resources => ({ resources })),
    alterConfigs: [...wrongResources, ...[1, [entry, { name: 'a' }], [{ value: 'b' }]].map(configEntries => [{ ...resource, configEntries }])].map(resources => ({ resources })),
    createAcls: [null, [], [{ ...acl, host: undefined }], ...wrongAcls.map(one => [one])].map(list => ({ acl: list })),
    deleteAcls: [null, [], ...wrongAcls.map(one => [one])].map(filters => ({ filters })),
    describeAcls: wrongAcls,
    alterPartitionReassignments: [...wrongLists, ...[1, [{ partition: -1 }], [{ partition: 0 }], [{ partition: 0, replicas: [0, -1] }]].map(partitionAssignment => [{ topic, partitionAssignment }])].map(topics => ({ topics })),
    listPartitionReassignments: [1, [{ topic }], [{ topic, partitions: [0, -1] }]].map(topics => ({ topics })),
    on: ['nothing'],
  },
  producer: {
    send: [{}, { topic }, { topic, messages: [{}] }, { topic, messages: [], acks: 1 }, { topic, messages: [] }],
    transaction: [undefined],
    on: ['nothing'],
  },
  consumer: {
    subscribe: [{}, { topics: topic }, { topics: [1] }],
    seek: wrongPositions,
    commitOffsets: [...wrongPositions, { ...position, metadata: 1 }].map(one => [one]),
    pause: [[undefined], [{ topic }]],
    resume: [[undefined], [{ topic, partitions: [10] }]],
  },
  kafka: {
    consumer: [{}, { groupId, sessionTimeout: 3_000 }, { groupId, heartbeatInterval: 30_000 }],
    producer: [{ idempotent: true, retry: { retries: 0 } }],
  },
}

async function refusalOf(
  library: Untyped,
  client: string,
  method: string,
  argument: unknown,
): Promise<string> {
  const kafka = new library.Kafka({ brokers: [], logLevel: 0 })
  try {
    await (client === 'kafka' ? kafka : kafka[client]({ groupId, idempotent: true }))[method](argument)
    return assert.fail('the call has succeeded')
  } catch (error) {
    if (error instanceof assert.AssertionError) throw error
    return `${method}(${JSON.stringify(argument)}): ${error}`
  }
}

for (const [client, methods] of Object.entries(wrongCalls))
  test(`invalid calls of ${client} fail with the same errors as in kafkajs`, async () => {
    const refusalsOf = (library: unknown) =>
      Promise.all(
        Object.entries(methods).flatMap(([method, list]) =>
          list.map(one => refusalOf(library, client, method, one)),
        ),
      )
    assert.deepEqual(await refusalsOf(adapter), await refusalsOf(original))
  })

test('invalid arguments that kafkajs would send to the brokers are rejected by the adapter itself', async () => {
  const gap = [0, 2].map(partition => ({ partition, replicas: [1] }))
  for (const [client, method, argument, message] of [
    [
      'admin',
      'createTopics',
      { topics: [{ topic, replicaAssignment: gap }] },
      /numbered from 0 without gaps/,
    ],
    ['admin', 'deleteGroups', [1], /Invalid groupId name: 1/],
    ['producer', 'send', { topic, messages: [], acks: 2 }, /Invalid acks 2/],
    ['producer', 'send', { topic, messages: [], compression: 9 }, /Invalid compression 9/],
    ['consumer', 'seek', { ...position, offset: '1e3' }, /Invalid offset/],
    ['consumer', 'pause', [{ topic, partitions: [0, '1x1'] }], /Array of valid partitions/],
    ['admin', 'connect', undefined, /NonRetriableError: Failed to connect: brokers array is empty/],
  ] as const)
    assert.match(await refusalOf(adapter, client, method, argument), message)
})

test('error classes have the same names, base classes and fields as in kafkajs', () => {
  const partitions = [true, false].map(retriable => ({ error: { retriable } }))
  const problem = Object.assign(new Error('problem'), { type: 'TYPE', code: 7, retriable: false, partitions })
  const fields = 'topic partition broker host port memberId retryCount retryTime apiKey correlationId'.split(
    ' ',
  )
  const details = Object.fromEntries(fields.map(field => [field, `the ${field}`]))
  for (const name of Object.keys(original).filter(one => one.startsWith('KafkaJS'))) {
    const [ours, theirs] = [adapter, original].map(
      library => new (Reflect.get(library, name))(problem, details, 3),
    )
    assert.equal(ours.name, name)
    assert.equal(
      ours instanceof adapter.KafkaJSNonRetriableError,
      theirs instanceof original.KafkaJSNonRetriableError,
      name,
    )
    for (const field of [...fields, 'retriable', 'type', 'code', 'groups', 'errors', 'partitions'])
      if (theirs[field] !== undefined) assert.deepEqual(ours[field], theirs[field], `${name}.${field}`)
  }
})

test('broker errors have the same types as in kafkajs, and common errors also have the same messages', () => {
  const { errorCodes: known } = createRequire(import.meta.url)('kafkajs/src/protocol/error')
  let withMessage = 0
  for (const { code, type, message } of known) {
    const cause = new ServerError(code, 'a request')
    const error = protocolErrorOf(cause)
    assert.deepEqual(
      [error.code, error.type, error.retriable, error.cause],
      [code, type, cause.isRetriable, cause],
    )
    if (error.message === cause.message) continue
    assert.equal(error.message, message)
    withMessage++
  }
  assert.equal(withMessage, 40)
  assert.equal(
    protocolErrorOf(new ServerError(errorCodes.PRODUCER_FENCED, '')).type,
    'INVALID_PRODUCER_EPOCH',
  )
})

test('events and log lines have the same format as in kafkajs', t => {
  const lines: string[] = []
  for (const method of ['log', 'info', 'warn', 'error'] as const)
    t.mock.method(console, method, (line: string) => lines.push(`${method} ${line.replace(/\d/g, '0')}`))
  t.after(() => delete process.env.KAFKAJS_LOG_LEVEL)
  const [ours, theirs] = [adapter, original].map((library: Untyped) => {
    const kafka = new library.Kafka({ brokers: [], logLevel: 0 })
    const events = ['admin', 'producer', 'consumer'].map(client => kafka[client]({ groupId }).events)
    for (const level of ['debug', 'WARN', '']) {
      process.env.KAFKAJS_LOG_LEVEL = level
      const root = new library.Kafka({ brokers: [] }).logger()
      for (const logger of [root, root.namespace('Quiet', library.logLevel.ERROR)])
        for (const method of ['debug', 'info', 'warn', 'error']) logger[method]('text', { topic })
    }
    return [events, lines.splice(0)]
  })
  assert.deepEqual(ours, theirs)
})
