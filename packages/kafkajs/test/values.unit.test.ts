import assert from 'node:assert/strict'
import { test } from 'node:test'
import original from 'kafkajs'
import { saslOf } from '../src/client/sasl.ts'
import { RetryPolicy } from '../src/common/retry.ts'
import { messageOf } from '../src/consumer/messages.ts'
import { Pauses } from '../src/consumer/pauses.ts'
import * as adapter from '../src/index.ts'

test('the adapter exports the names and constants of kafkajs', () => {
  assert.deepEqual(Object.keys(adapter).sort(), Object.keys(original).sort())
  for (const [name, value] of Object.entries(original))
    if (/Types$|^logLevel$|^ConfigSource$/.test(name))
      assert.deepEqual(Reflect.get(adapter, name), value, name)
})

test('keys go to the same partitions as with kafkajs', () => {
  const partitionMetadata = Array.from({ length: 97 }, (_, partitionId) => ({
    partitionId,
    partitionErrorCode: 0,
    leader: 1,
    replicas: [1],
    isr: [1],
  }))
  for (const name of ['DefaultPartitioner', 'LegacyPartitioner'] as const) {
    const [ours, theirs] = [adapter.Partitioners[name](), original.Partitioners[name]()]
    for (let i = 0; i < 2_000; i++) {
      const bytes = Buffer.from(Array.from({ length: i % 41 }, (_, at) => (i * 31 + at * at * 17) % 256))
      const args = {
        topic: 't',
        partitionMetadata,
        message: { key: i % 2 === 0 ? bytes : `ü-${i}`, value: '' },
      }
      assert.equal(ours(args), theirs(args), `${name} with key ${i}`)
    }
  }
})

test('assigners encode the same bytes as with kafkajs', () => {
  const userData = Buffer.from('data')
  const metadata = { version: 1, topics: ['a', 'b'], userData }
  const assignment = { version: 7, assignment: { a: [2, 0], b: [1] }, userData }
  const { MemberMetadata, MemberAssignment } = adapter.AssignerProtocol
  assert.deepEqual(MemberMetadata.encode(metadata), original.AssignerProtocol.MemberMetadata.encode(metadata))
  assert.deepEqual(
    MemberAssignment.encode(assignment),
    original.AssignerProtocol.MemberAssignment.encode(assignment),
  )
  assert.deepEqual(MemberMetadata.decode(MemberMetadata.encode(metadata)), metadata)
  assert.deepEqual(MemberAssignment.decode(MemberAssignment.encode(assignment)), assignment)
})

test('an option without effect causes one warning', () => {
  const warnings: string[] = []
  const kafka = new adapter.Kafka({
    brokers: [],
    reauthenticationThreshold: 1,
    logCreator:
      () =>
      ({ log }) =>
        warnings.push(log.message),
  })
  kafka.producer({ maxInFlightRequests: 1, idempotent: true })
  kafka.producer({ maxInFlightRequests: 1 })
  kafka.consumer({ groupId: 'g', fromBeginning: true } as adapter.ConsumerConfig)
  assert.deepEqual(
    warnings.map(warning => warning.split(' has no effect')[0]),
    [
      'The option reauthenticationThreshold of Kafka',
      'The option maxInFlightRequests of producer',
      'The option fromBeginning of consumer',
    ],
  )
})

test('each client has a log level of its own', () => {
  const lines: string[] = []
  const kafka = new adapter.Kafka({
    brokers: [],
    logLevel: adapter.logLevel.ERROR,
    logCreator:
      () =>
      ({ namespace, label, log }) =>
        lines.push(`${label} ${namespace} ${log.message} ${log.n}`),
  })
  const [producer, admin] = [kafka.producer(), kafka.admin()]
  producer.logger().setLogLevel(adapter.logLevel.DEBUG)
  for (const client of [producer, admin]) client.logger().debug('hello', { n: 1 })
  assert.deepEqual(lines, ['DEBUG Producer hello 1'])
})

test('headers keep any name, and repeated ones become an array', () => {
  const [a, b] = [Buffer.from('a'), Buffer.from('b')]
  const headers = [
    ['__proto__', a],
    ['__proto__', b],
    ['toString', a],
    ['none', null],
  ] as const
  const message = messageOf({
    topic: 't',
    partition: 0,
    offset: 0,
    timestampMs: 0,
    timestampType: 'CreateTime',
    key: null,
    value: null,
    headers,
  })
  assert.deepEqual(Object.entries(message.headers!), [
    ['__proto__', [a, b]],
    ['toString', a],
    ['none', null],
  ])
})

test('a partition of a paused topic can be resumed alone', () => {
  const pauses = new Pauses()
  const paused = () => [0, 1].filter(partition => pauses.has({ topic: 't', partition }))
  pauses.set([{ topic: 't' }], true)
  pauses.set([{ topic: 't', partitions: [0] }], false)
  assert.deepEqual(paused(), [1])
  pauses.set([{ topic: 't' }], false)
  pauses.set([{ topic: 't', partitions: [0] }], true)
  assert.deepEqual(paused(), [0])
})

test('retries become the time of their backoffs, which a timer can hold', () => {
  assert.equal(new RetryPolicy().totalMs, 300 + 600 + 1_200 + 2_400 + 4_800)
  assert.equal(new RetryPolicy({ retries: 0 }).totalMs, 0)
  assert.equal(new RetryPolicy({ retries: Number.POSITIVE_INFINITY }).totalMs, 2 ** 30)
})

test('OAUTHBEARER sends the extensions of its provider, and AWS its keys', async () => {
  const logger = new adapter.Kafka({ brokers: [] }).logger()
  const messages: string[] = []
  const exchange = async (message: Buffer) => {
    messages.push(`${message}`)
    return Buffer.alloc(0)
  }
  const oauthBearerProvider = async () => ({ value: 'token', extensions: { pool: 'p1' } })
  const oauth = saslOf({ mechanism: 'oauthbearer', oauthBearerProvider }, logger)
  assert.ok('token' in oauth)
  assert.deepEqual([await oauth.token(), oauth.extensions], ['token', { pool: 'p1' }])
  const keys = { authorizationIdentity: 'id', accessKeyId: 'key', secretAccessKey: 'secret' }
  const aws = saslOf({ mechanism: 'aws', ...keys }, logger)
  assert.ok('authenticate' in aws)
  await aws.authenticate(exchange, { host: 'broker', port: 1 })
  assert.deepEqual([aws.mechanism, messages], ['AWS', ['id\0key\0secret\0']])
})
