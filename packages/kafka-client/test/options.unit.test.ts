import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pino } from 'pino'
import { Cluster, type ClusterOptions, GroupConsumer, JobQueue, Producer } from '../src/index.ts'
import { simulated } from './simulated.ts'

const clusterWith = (options: object) =>
  new Cluster({ bootstrapServers: 'localhost:1', logger: false, ...options } as ClusterOptions)
const sasl = { mechanism: 'PLAIN', username: 'anna', password: 'secret' }

test(
  'unknown options cause a warning with the right name',
  simulated(async scene => {
    await scene.topicWith('a', 0)
    const cluster = scene.connect({ requestTimeout: 5, clientID: 'x' } as object)
    new Producer(cluster, { 'linger.ms': 5, idempotent: true } as object).stop()
    const group = { groupId: 'g', topics: ['a'], fromBeginning: true }
    const consumer = new GroupConsumer(cluster, group)
    void consumer.eachRecord(() => {}, { tries: 3, atOnce: 2 } as object)
    await new JobQueue(cluster, group).close()
    await scene.admin.createTopics([{ name: 'b', partitions: 1, ...{ settings: {} } }])
    assert.deepEqual(
      scene.warnings.map(warning =>
        /option (\S+) and ignores it; did you mean (\w+)/.exec(warning)?.slice(1).join(' → '),
      ),
      [
        ...[
          'requestTimeout → requestTimeoutMs',
          'clientID → clientId',
          'linger.ms → lingerMs',
          'idempotent → isIdempotent',
        ],
        ...[
          'fromBeginning → startAt',
          'tries → retries',
          'atOnce → concurrency',
          'fromBeginning → startAt',
          'settings → configs',
        ],
      ],
    )
  }),
)

test('options that ask for more protection than the connections have are refused', () => {
  for (const options of [
    { ssl: true, sasl },
    { TLS: {} },
    { 'security.protocol': 'SASL_SSL', sasl },
    { 'ssl.ca.location': 'ca.pem' },
    { ssl: {}, tls: false },
    { bootstrapServers: 'SSL://localhost:1' },
  ])
    assert.throws(() => clusterWith(options), /asks for TLS.*option tls/, JSON.stringify(options))
  for (const options of [
    { username: 'anna' },
    { 'sasl.password': 'x' },
    { securityProtocol: 'sasl_plaintext' },
  ])
    assert.throws(() => clusterWith(options), /asks for authentication.*option sasl/)
  assert.throws(() => new Producer(clusterWith({}), { tls: true } as object), /give Cluster the option tls/)
  assert.throws(() => clusterWith({ tls: 'false' }), /option tls is the string false/)
  assert.throws(() => clusterWith({ sasl: { ...sasl, mechanism: 'plain' } }), /it takes PLAIN or/)
  assert.throws(() => clusterWith({ sasl: { ...sasl, password: undefined } }), /needs the strings/)
  for (const options of [{ ssl: false }, { ssl: true, tls: true }, { 'security.protocol': 'PLAINTEXT' }])
    clusterWith(options)
})

test(
  'tls: false leaves TLS off',
  simulated(async scene => {
    assert.deepEqual(await scene.connect({ tls: false }).refresh([]), [])
  }),
)

test('pino gets the error as a field', () => {
  const lines: string[] = []
  clusterWith({
    logger: pino({}, { write: (line: string) => void lines.push(line) }),
    clientId: 'shop',
    colour: 'red',
  })
  const { level, clientId, err, msg } = JSON.parse(lines[0]!)
  assert.deepEqual(
    [level, clientId, err.type, msg],
    [40, 'shop', 'KafkaError', 'Cluster has no option colour and ignores it'],
  )
})

test(
  'a wrong advertised address is explained at once',
  simulated(async scene => {
    await scene.topicWith('a', 0)
    const { network } = scene.world.machine('10.0.8.1').start()
    // Like a published port of a container: only this name leads to the broker.
    const connect: typeof network.connect = ({ host, port }, options) =>
      host === 'outside'
        ? network.connect({ host: scene.brokers[0]!.host, port }, options)
        : Promise.reject(new Error('getaddrinfo ENOTFOUND'))
    const cluster = scene.connect({ bootstrapServers: 'outside:9092', network: { ...network, connect } })
    const sent = new Producer(cluster, { deliveryTimeoutMs: 3_000 }).send([{ topic: 'a', value: 'x' }])
    const explanation = new RegExp(
      `broker 1 advertises the address ${scene.brokers[0]!.host}:9092.*ENOTFOUND.*advertised.listeners`,
    )
    await scene.waitFor(() => scene.hasWarned(explanation), 500)
    await assert.rejects(sent, explanation)
    assert.equal(scene.warnings.length, 1)
  }),
)

test(
  'routine retries are silent, and a lasting problem is logged',
  simulated(async scene => {
    await scene.topicWith('a', 1)
    const consumer = new GroupConsumer(scene.cluster, { groupId: 'g', topics: ['a'], startAt: 'earliest' })
    await consumer.poll(10_000)
    assert.equal(scene.warnings.length, 0)
    scene.brokers[0]!.kill()
    await scene.waitFor(() => scene.hasWarned(/No broker is reachable/), 6_000)
  }),
)
