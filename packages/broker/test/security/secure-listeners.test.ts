import assert from 'node:assert/strict'
import { pbkdf2Sync } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import {
  alterUserScramCredentials,
  createTopics,
  errorCode,
  type ScramMechanism,
  scramHashes,
} from '@vivarium/kafka-protocol'
import { makeCertificate } from '@vivarium/platform/certificates'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { metricOf } from '../measured.ts'

const from = new Date(Date.now() - 86_400_000)
const end = new Date(Date.now() + 86_400_000)
const authority = makeCertificate({ name: 'authority', from, until: end })
const own = makeCertificate({
  name: 'broker',
  hosts: ['127.0.0.1', 'localhost'],
  authority,
  from,
  until: end,
})

const mechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']
const plainLogin = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
let cluster: InspectableCluster

/**
 * Brokers connect to each other with TLS and PLAIN. A listener without protection is for the helpers of these
 * tests.
 */
before(async () => {
  const store = join(process.env.TMPDIR ?? '/tmp', `secure-${process.pid}.pem`)
  await writeFile(store, own.key + own.certificate + authority.certificate)
  cluster = await InspectableCluster.start(2, [
    'listeners=PLAINTEXT://127.0.0.1:0,INTERNAL://127.0.0.1:0,LOGIN://127.0.0.1:0',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,LOGIN:SASL_PLAINTEXT',
    'inter.broker.listener.name=INTERNAL',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    `sasl.enabled.mechanisms=${mechanisms}`,
    `listener.name.internal.plain.sasl.jaas.config=${plainLogin} username="broker" password="b" user_broker="b" user_anna="a";`,
    `listener.name.login.plain.sasl.jaas.config=${plainLogin} user_anna="a";`,
    'listener.name.login.connections.max.reauth.ms=60000',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${store}`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${store}`,
  ])
  await cluster.createTopic('orders')
  for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)
    await setPassword('ben', 'secret', mechanism)
})

after(() => cluster[Symbol.asyncDispose]())

async function setPassword(name: string, password: string, mechanism: ScramMechanism): Promise<void> {
  const salt = Buffer.from('salt')
  const { name: hash, bytes } = scramHashes[mechanism]
  const saltedPassword = pbkdf2Sync(password, salt, 4096, bytes, hash)
  const upsertion = {
    name,
    mechanism: mechanism === 'SCRAM-SHA-256' ? 1 : 2,
    iterations: 4096,
    salt,
    saltedPassword,
  }
  const body = { deletions: [], upsertions: [upsertion] }
  const { results } = await cluster.client.requestTo(controller(), alterUserScramCredentials, 0, body, {
    timeoutMs: 10_000,
  })
  assert.deepEqual(results, [{ user: name, errorCode: errorCode.NONE, errorMessage: null }])
  await until(
    () => [...cluster.brokers.values()].every(({ configs }) => configs.userTexts(name).has(mechanism)),
    () => 'the brokers do not learn of the user',
  )
}

const anna: SASLOptions = { mechanism: 'plain', username: 'anna', password: 'a' }

function controller(): { host: string; port: number } {
  return cluster.address([...cluster.brokers.values()][0]!.metadata.controllerId!)
}

function address(listener: string): { host: string; port: number } {
  return cluster.brokers.get(0)!.metadata.broker(0, listener)!
}

/** Writes and reads a record with an independent client. */
async function exchange(
  listener: string,
  sasl: SASLOptions,
  ssl?: object,
  topic = 'orders',
): Promise<string> {
  const { host, port } = address(listener)
  const kafka = new Kafka({
    brokers: [`${host}:${port}`],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    connectionTimeout: 60_000,
    // As long as a session of the listener LOGIN, so that kafkajs re-authenticates whenever it can.
    reauthenticationThreshold: 60_000,
    sasl,
    ...(ssl && { ssl }),
  })
  const producer = kafka.producer()
  try {
    await producer.connect()
    const [result] = await producer.send({ topic, acks: -1, messages: [{ value: 'tea' }] })
    return `stored from offset ${typeof result!.baseOffset}`
  } finally {
    await producer.disconnect()
  }
}

for (const mechanism of mechanisms) {
  const isPlain = mechanism === 'PLAIN'
  const login = (password: string) =>
    ({ mechanism: mechanism.toLowerCase(), username: isPlain ? 'anna' : 'ben', password }) as SASLOptions
  test(`kafkajs authenticates with ${mechanism}, with and without TLS`, async () => {
    const password = isPlain ? 'a' : 'secret'
    assert.equal(await exchange('LOGIN', login(password)), 'stored from offset string')
    assert.equal(
      await exchange('INTERNAL', login(password), { ca: authority.certificate }),
      'stored from offset string',
    )
  })

  test(`a wrong password for ${mechanism} is refused with a reason, counted, and logged without the password`, async () => {
    const counted = (outcome: string) =>
      [...cluster.brokers.values()]
        .map(broker =>
          metricOf(
            broker,
            `kafka_server_socket_server_metrics_${outcome}_authentication_total{listener="LOGIN"}`,
          ),
        )
        .reduce((sum, count) => sum + count)
    const before = [counted('successful'), counted('failed')]
    await assert.rejects(exchange('LOGIN', login('guess123')), /Authentication failed/)
    assert.match(cluster.log(), /Failed authentication with \/127.0.0.1 \(Authentication failed/)
    assert.doesNotMatch(cluster.log(), /guess123/)
    assert.deepEqual([counted('successful'), counted('failed')], [before[0], before[1]! + 1])
  })
}

test('brokers replicate over TLS with SASL', async () => {
  const assignments = [{ partitionIndex: 0, brokerIds: [0, 1] }]
  const topic = { name: 'copied', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  const options = { timeoutMs: 15_000 }
  await cluster.client.requestTo(controller(), createTopics, 5, { topics: [topic], ...options }, options)
  assert.equal(
    await exchange('INTERNAL', anna, { ca: authority.certificate }, 'copied'),
    'stored from offset string',
  )
  assert.equal(cluster.brokers.get(1)!.replicas.partition('copied', 0)!.log.logEndOffset, 1)
})

/** Sends bytes, and returns what comes back until the broker closes the connection. */
async function send(listener: string, ...pieces: Buffer[]): Promise<Buffer> {
  const { host, port } = address(listener)
  const socket: Socket = connect(port, host)
  const received: Buffer[] = []
  socket.on('data', chunk => received.push(chunk as Buffer))
  socket.on('error', () => {})
  for (const piece of pieces) socket.write(piece)
  await new Promise(resolve => socket.on('close', resolve))
  return Buffer.concat(received)
}

const frame = (hex: string) => {
  const body = Buffer.from(hex, 'hex')
  const head = Buffer.alloc(4)
  head.writeInt32BE(body.length)
  return Buffer.concat([head, body])
}

test('no request is served before authentication', async () => {
  const metadata = frame('000300010000000100017800000000')
  assert.equal((await send('LOGIN', metadata)).length, 0)
  assert.match(cluster.log(), /it sent Metadata without authenticating/)
})

test('no memory is allocated for the length that an unauthenticated client announces', async () => {
  const huge = Buffer.from([0x7f, 0xff, 0xff, 0xff])
  assert.equal((await send('LOGIN', huge)).length, 0)
  assert.match(cluster.log(), /its message length 2147483647 is outside 0..524288/)
})
