// The variables of other images, judged by the settings that our servers read from the generated files.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import * as broker from '@vivarium/broker'
import { parseProperties, readJvmFlags } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import * as zookeeper from '@vivarium/zookeeper-server'
import { planBroker } from '../src/broker.ts'
import type { Container, Plan } from '../src/environment.ts'
import { roleOf } from '../src/roles.ts'
import { clientPropertiesOf } from '../src/watchers.ts'
import { planZooKeeper } from '../src/zookeeper.ts'

type Env = Record<string, string>

function containerWith(
  env: Env,
  { volumes = [] as string[], files = {} as Env, hostname = 'f00d' } = {},
): Container {
  return {
    env,
    hostname,
    isOnVolume: path => volumes.some(volume => path.startsWith(volume)),
    exists: path => path in files,
    read: path => files[path] ?? null,
  }
}

function written(
  t: TestContext,
  plan: (container: Container) => Plan,
  env: Env,
  more?: Parameters<typeof containerWith>[1],
): string {
  const folder = mkdtempSync(join(tmpdir(), 'container-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const { files, configFile } = plan(containerWith({ VIVARIUM_DATA: folder, ...env }, more))
  for (const [path, text] of files) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  return configFile
}

const serverWith = (t: TestContext, env: Env) =>
  zookeeper.readSettings(nodeDisk, written(t, planZooKeeper, env))
const brokerWith = (t: TestContext, env: Env, more?: Parameters<typeof containerWith>[1]) =>
  broker.readSettings(nodeDisk, written(t, planBroker, env, more))

const ensembles: Record<string, Env> = {
  Confluent: {
    ZOOKEEPER_CLIENT_PORT: '2181',
    ZOOKEEPER_SERVER_ID: '2',
    ZOOKEEPER_SERVERS: 'zoo1:2888:3888;zoo2:2888:3888;zoo3:2888:3888',
  },
  Bitnami: {
    ALLOW_ANONYMOUS_LOGIN: 'yes',
    ZOO_SERVER_ID: '2',
    ZOO_SERVERS: 'zoo1:2888:3888,0.0.0.0:2888:3888,zoo3:2888:3888',
  },
  'Bitnami with ids': {
    ZOO_SERVER_ID: '2',
    ZOO_SERVERS: 'zoo7:2888:3888::7 zoo9:2888:3888::9 zoo2:2888:3888::2',
  },
  Docker: {
    ZOO_MY_ID: '2',
    ZOO_SERVERS: 'server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181',
  },
}
for (const [image, env] of Object.entries(ensembles))
  test(`the variables of ${image} give a member of an ensemble`, async t => {
    const { quorum, client, warnings } = await serverWith(t, env)
    assert.deepEqual([quorum?.sid, quorum?.members.peers.length, client?.port, warnings], [2n, 3, 2181, []])
    assert.equal(roleOf(undefined, containerWith(env)), 'zookeeper')
  })

test('variables set the settings whose names they spell', async t => {
  const { values, fourLetterWords } = await serverWith(t, {
    ZOO_TICK_TIME: '3000',
    ZOO_MAX_CLIENT_CNXNS: '500',
    ZOO_4LW_COMMANDS_WHITELIST: '*',
    ZOO_ENABLE_ADMIN_SERVER: 'no',
    ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT: '7',
    ZOO_CFG_EXTRA: 'snapCount=50',
  })
  assert.deepEqual(
    [
      values.tickTime,
      values.maxClientCnxns,
      fourLetterWords,
      values['admin.enableServer'],
      values['autopurge.snapRetainCount'],
      values.snapCount,
    ],
    [3000, 500, null, false, 7, 50],
  )
})

test('a variable without effect is named, but not the links that Kubernetes sets for services', () => {
  const env = {
    ZOO_LOG_LEVEL: 'WARN',
    ZOO_HEAP_SIZE: '512',
    ZOO_ENABLE_AUTH: 'no',
    ZOOKEEPER_PORT: 'tcp://127.0.0.1:2181',
    ZOOKEEPER_SERVICE_HOST: '127.0.0.1',
  }
  assert.deepEqual(planZooKeeper(containerWith(env)).notes, [
    'ZOO_ENABLE_AUTH has no effect in this image',
    'ZOO_HEAP_SIZE has no effect in this image',
  ])
  const forBroker = {
    KAFKA_ZOOKEEPER_CONNECT: 'zk',
    KAFKA_JMX_PORT: '9101',
    KAFKA_PORT: 'tcp://127.0.0.1:9092',
  }
  assert.deepEqual(planBroker(containerWith(forBroker)).notes, ['KAFKA_JMX_PORT has no effect in this image'])
})

test('a variable for membership or security that cannot be honoured stops the start', () => {
  for (const name of [
    'ZOO_ENABLE_AUTH',
    'ZOO_TLS_CLIENT_ENABLE',
    'ZOO_SERVER_USERS',
    'ZOO_ID',
    'ZOOKEEPER_NODE_ID',
  ])
    assert.throws(() => planZooKeeper(containerWith({ [name]: 'yes' })), new RegExp(`${name} defines`))
  assert.throws(
    () => planZooKeeper(containerWith({ ...ensembles.Bitnami, ZOO_SERVER_ID: '4' })),
    /ZOO_SERVER_ID=4 is not among the 3/,
  )
  assert.throws(
    () => planBroker(containerWith({ KAFKA_CLIENT_USERS: 'anna' })),
    /KAFKA_CLIENT_USERS defines security/,
  )
})

test('errors and warnings about a value name its variable', async t => {
  await assert.rejects(serverWith(t, { ZOO_TICK_TIME: 'soon' }), /ZOO_TICK_TIME: tickTime=soon/)
  await assert.rejects(
    brokerWith(t, { KAFKA_ZOOKEEPER_CONNECT: 'zk', KAFKA_NUM_PARTITIONS: 'many' }),
    /KAFKA_NUM_PARTITIONS: num.partitions=many/,
  )
  const { warnings } = await brokerWith(t, {
    KAFKA_ZOOKEEPER_CONNECT: 'zk',
    KAFKA_CONFLUENT_METRICS_ENABLE: 'false',
  })
  assert.match(warnings.join('\n'), /KAFKA_CONFLUENT_METRICS_ENABLE/)
  assert.throws(
    () => planBroker(containerWith({ KAFKA_CFG_NODE_ID: '1', KAFKA_NODE_ID: '2' })),
    /KAFKA_NODE_ID contradicts KAFKA_CFG_NODE_ID/,
  )
})

test('without KAFKA_LISTENERS, a broker listens on its advertised ports', async t => {
  const env = {
    KAFKA_NODE_ID: '1',
    KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181',
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
  }
  const { values, listeners } = await brokerWith(t, env)
  assert.equal(values['broker.id'], 1)
  assert.deepEqual(
    listeners.map(one => `${one.host}:${one.port} ${one.advertisedHost}`),
    ['0.0.0.0:29092 kafka', '0.0.0.0:9092 localhost'],
  )
  assert.equal(roleOf(undefined, containerWith(env)), 'broker')
})

test('KAFKA_CFG_X means KAFKA_X, and a value with line breaks stays one value', async t => {
  const { values } = await brokerWith(t, {
    KAFKA_CFG_ZOOKEEPER_CONNECT: 'zookeeper:2181',
    KAFKA_CFG_BROKER_RACK: 'a\nnum.partitions=9\n',
  })
  assert.deepEqual(
    [values['zookeeper.connect'], values['broker.rack'], values['num.partitions']],
    ['zookeeper:2181', 'a\nnum.partitions=9', 1],
  )
})

test('key stores and their passwords come from /etc/kafka/secrets', async t => {
  const files = { '/etc/kafka/secrets/kafka.jks': '', '/etc/kafka/secrets/password': 'back\\slash\n' }
  const env = {
    KAFKA_ZOOKEEPER_CONNECT: 'zk',
    KAFKA_SSL_KEYSTORE_FILENAME: 'kafka.jks',
    KAFKA_SSL_KEYSTORE_CREDENTIALS: 'password',
  }
  const { given } = await brokerWith(t, env, { files })
  assert.deepEqual(
    [given.get('ssl.keystore.location')?.value, given.get('ssl.keystore.password')?.value],
    ['/etc/kafka/secrets/kafka.jks', 'back\\slash'],
  )
  assert.throws(
    () => planBroker(containerWith(env)),
    /KAFKA_SSL_KEYSTORE_CREDENTIALS names \/etc\/kafka\/secrets\/password, which does not exist/,
  )
})

test('a broker without variables is a single node', async t => {
  const { embeddedZooKeeper, listeners } = await brokerWith(t, {})
  assert.match(embeddedZooKeeper!, /embedded-zookeeper$/)
  assert.deepEqual(
    listeners.map(one => `${one.host}:${one.port} ${one.advertisedHost}`),
    ['0.0.0.0:9092 localhost'],
  )
})

const inKubernetes = { KUBERNETES_SERVICE_HOST: 'kubernetes.invalid' }

/** Returns the ids that a ZooKeeper server and a broker choose in a container. */
function idsIn(env: Env, more: Parameters<typeof containerWith>[1]) {
  const container = containerWith({ ...env, KAFKA_ZOOKEEPER_CONNECT: 'zk' }, more)
  const { files, configFile } = planBroker(container)
  return {
    zookeeper: Number(planZooKeeper(container).files.get('/var/lib/vivarium/myid')),
    broker: Number(/^broker\.id=(.*)$/m.exec(files.get(configFile)!)![1]),
  }
}

test('the number at the end of a host name determines the server id only in the pod of a StatefulSet', () => {
  for (const hostname of ['kafka-1', 'ip-10-0-3-17'])
    assert.deepEqual(idsIn({}, { hostname }), { zookeeper: 1, broker: 0 }, hostname)
  for (const hostname of ['ip-10-0-3-17', 'ip-10-0-3-17.internal', 'kafka-7d9f8b6c5-24567'])
    assert.deepEqual(idsIn(inKubernetes, { hostname }), { zookeeper: 1, broker: 0 }, hostname)
})

test('a server id stored in the data directory has priority over the ordinal in the pod’s name', () => {
  const files = { '/var/lib/vivarium/myid': '7\n', '/second/meta.properties': 'version=0\nbroker.id=8\n' }
  const env = { ...inKubernetes, KAFKA_LOG_DIRS: '/first, /second' }
  assert.deepEqual(idsIn(env, { hostname: 'kafka-1', files }), { zookeeper: 7, broker: 8 })
})

test('a ZooKeeper server without an id takes the id of the ensemble member with the same host name', () => {
  const env = { ZOO_SERVERS: 'zoo-1.example:2888:3888,zoo-2.example:2888:3888,zoo-3.example:2888:3888' }
  assert.equal(idsIn(env, { hostname: 'zoo-2' }).zookeeper, 2)
})

test('an advertised port can depend on the id of the broker', async t => {
  const env = {
    KAFKA_ZOOKEEPER_CONNECT: 'zk',
    KAFKA_LISTENERS: 'PLAINTEXT://:9094',
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://node:{30094+id}',
  }
  const { listeners } = await brokerWith(t, { ...env, KAFKA_BROKER_ID: '7' })
  assert.equal(listeners[0]!.advertisedPort, 30101)
  assert.throws(() => brokerWith(t, { ...env, KAFKA_BROKER_ID: '-1' }), /the broker has no id yet/)
})

test('quotes and backslashes in a SASL password stay part of the password', () => {
  const { files, configFile } = planBroker(
    containerWith({
      KAFKA_ZOOKEEPER_CONNECT: 'zk',
      KAFKA_SASL_JAAS_CONFIG: 'Module required password={password};',
      VIVARIUM_SASL_PASSWORD: 'a" b\\$&\n',
    }),
  )
  const { value } = parseProperties(files.get(configFile)!, configFile).get('sasl.jaas.config')!
  assert.equal(value, String.raw`Module required password="a\" b\\$&";`)
})

test('the name of a pod gives the ids', async t => {
  assert.equal(
    planZooKeeper(containerWith(inKubernetes, { hostname: 'zookeeper-2' })).files.get(
      '/var/lib/vivarium/myid',
    ),
    '3\n',
  )
  assert.equal(
    (await brokerWith(t, { ...inKubernetes, KAFKA_ZOOKEEPER_CONNECT: 'zk' }, { hostname: 'broker-2' }))
      .values['broker.id'],
    2,
  )
})

test('a volume at another image’s path gets the data, unless the image’s own volume has some', () => {
  const volumes = ['/data', '/datalog', '/bitnami/kafka']
  const textOf = ({ files, configFile }: Plan) => files.get(configFile)!
  const env = { KAFKA_ZOOKEEPER_CONNECT: 'zk' }
  assert.match(
    textOf(planZooKeeper(containerWith({}, { volumes }))),
    /^dataDir=\/data\ndataLogDir=\/datalog$/m,
  )
  assert.match(textOf(planBroker(containerWith(env, { volumes }))), /^log.dirs=\/bitnami\/kafka\/data$/m)
  const files = { '/var/lib/vivarium/version-2': '', '/var/lib/vivarium/kafka-logs': '' }
  assert.match(
    textOf(planZooKeeper(containerWith({}, { volumes, files }))),
    /^dataDir=\/var\/lib\/vivarium$/m,
  )
  assert.match(
    textOf(planBroker(containerWith(env, { volumes, files }))),
    /^log.dirs=\/var\/lib\/vivarium\/kafka-logs$/m,
  )
})

test('a mounted server.properties is read, and variables override it', async t => {
  const files = {
    '/mnt/shared/config/server.properties':
      '\uFEFFzookeeper.connect=zk\r\nnum.partitions=4\r\nbroker.rack=a\\\\b\r\n',
  }
  const { values } = await brokerWith(t, { KAFKA_NUM_PARTITIONS: '5' }, { files })
  assert.deepEqual(
    [values['zookeeper.connect'], values['num.partitions'], values['broker.rack']],
    ['zk', 5, 'a\\b'],
  )
  await assert.rejects(
    brokerWith(
      t,
      {},
      { files: { '/bitnami/kafka/config/server.properties': 'zookeeper.connect=zk\nnum.partitions=x' } },
    ),
    /\/bitnami\/kafka\/config\/server.properties:2: num.partitions=x/,
  )
})

test('a mounted zoo.cfg gives a member of its ensemble', async t => {
  const files = { '/conf/zoo.cfg': [1, 2, 3].map(id => `server.${id}=zoo${id}:2888:3888;2182\n`).join('') }
  const file = written(t, planZooKeeper, { ZOO_MY_ID: '2' }, { files })
  const { quorum, client } = await zookeeper.readSettings(nodeDisk, file)
  assert.deepEqual([quorum?.sid, quorum?.members.peers.length, client?.port], [2n, 3, 2182])
})

test('the defaults of the image yield to the flags of the JVM', async t => {
  const env = { KAFKA_OPTS: '-Dzookeeper.4lw.commands.whitelist=stat' }
  const flags = readJvmFlags(env, ['KAFKA_OPTS'])
  const { fourLetterWords } = await zookeeper.readSettings(nodeDisk, written(t, planZooKeeper, env), flags)
  assert.ok(fourLetterWords?.has('stat'))
})

test('a broker of Bitnami’s needs no others for its internal topics, and generates its id', async t => {
  const { values, given } = await brokerWith(t, { KAFKA_CFG_ZOOKEEPER_CONNECT: 'zk' })
  assert.deepEqual([given.has('offsets.topic.replication.factor'), values['broker.id']], [false, -1])
})

test('the variables of another role are named', () => {
  assert.deepEqual(planZooKeeper(containerWith({ KAFKA_JMX_PORT: '9101', KAFKA_OPTS: '' })).notes, [
    'KAFKA_JMX_PORT has no effect on this server',
  ])
})

test('the Helm chart’s variables for one server without TLS give it a client port', async t => {
  const { client } = await serverWith(t, {
    ZOO_SERVERS: 'server.1=zookeeper-0.zookeeper.default.svc.cluster.local:2888:3888;2181',
    ZOO_CFG_EXTRA: 'quorumListenOnAllIPs=true',
  })
  assert.equal(client?.port, 2181)
})

test('references reach the broker intact, and the secrets behind them stay out of its file', () => {
  const { files, configFile } = planBroker(
    containerWith({
      KAFKA_ZOOKEEPER_CONNECT: 'zoo:2181',
      KAFKA_CONFIG_PROVIDERS: 'env',
      KAFKA_NODE_ID: '2',
      KAFKA_ADVERTISED_LISTENERS: `A://kafka-\${env:KAFKA_NODE_ID}:9092,B://[::1]:\${env:PORT}`,
      KAFKA_SSL_KEY_PASSWORD: `\${env:KAFKA_KEY_SECRET}`,
      KAFKA_SSL_KEYSTORE_PASSWORD: `\${env:KAFKA_CERTIFICATE_PASSWORD}`,
      KAFKA_KEY_SECRET: 'example-password',
      KAFKA_CERTIFICATE_PASSWORD: 'example-password',
    }),
  )
  const text = files.get(configFile)!
  assert.doesNotMatch(text, /example-password/)
  const settings = parseProperties(text, configFile)
  assert.equal(settings.get('listeners')?.value, `A://0.0.0.0:9092,B://0.0.0.0:\${env:PORT}`)
  assert.equal(settings.get('node.id')?.value, '2')
})

test('the client variables of the monitor and the dashboard may refer to secrets', async () => {
  const properties = await clientPropertiesOf(
    containerWith({
      KAFKA_CLIENT_CONFIG_PROVIDERS: 'env',
      KAFKA_CLIENT_CONFIG_PROVIDERS_ENV_CLASS: 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
      KAFKA_CLIENT_SSL_KEY_PASSWORD: `\${env:SECRET}`,
      SECRET: 'example-password',
    }),
  )
  assert.equal(properties.get('ssl.key.password'), 'example-password')
})

const members = [1, 2, 3].map(id => `server.${id}=zk-${id - 1}.zk:2888:3888:participant;2181`)

/** Plans the pod zk-1 of an ensemble that has one member so far. */
function planJoiner(attempt: string | null, files: Env = {}): Plan {
  const record = { password: 'secret', members: members.slice(0, 1), joiner: { line: members[1], attempt } }
  const env = {
    KUBERNETES_SERVICE_HOST: 'api',
    VIVARIUM_DATA: '/data',
    ZOO_SERVERS: members.join(' '),
    VIVARIUM_ENSEMBLE: JSON.stringify(record),
  }
  return planZooKeeper(containerWith(env, { hostname: 'zk-1', files }))
}

test('a server that is joining a resized ensemble is an observer, so that empty servers form no quorum', () => {
  const { files, configFile } = planJoiner('first')
  assert.deepEqual(files.get(configFile)!.match(/^server\..*/gm), [
    members[0],
    members[1]!.replace('participant', 'observer'),
  ])
})

test('a removed server that returns sets its old data and members aside, but only once', () => {
  const volume = {
    '/data/version-2': '',
    '/data/zookeeper.conf': 'dynamicConfigFile=/data/agreed',
    '/data/agreed': members.join('\n'),
    '/data/join-attempt': 'first',
  }
  const returning = planJoiner('second', volume)
  assert.deepEqual([...returning.moves!], [['/data/version-2', '/data/before-second/version-2']])
  assert.doesNotMatch(returning.files.get(returning.configFile)!, /dynamicConfigFile/)

  const restarted = planJoiner('second', {
    ...volume,
    '/data/join-attempt': returning.files.get('/data/join-attempt')!,
  })
  assert.equal(restarted.moves!.size, 0)
  assert.match(restarted.files.get(restarted.configFile)!, /^dynamicConfigFile=\/data\/agreed$/m)
})

test('a Helm release keeps a former minimum of 2, and otherwise leaves the minimum to the brokers', async t => {
  const minimumWith = async (env: Env) =>
    (await brokerWith(t, { KAFKA_ZOOKEEPER_CONNECT: 'zk', ...env })).given.get('min.insync.replicas')?.value
  assert.equal(await minimumWith({ VIVARIUM_FORMER_MIN_ISR: '2' }), '2')
  assert.equal(await minimumWith({ VIVARIUM_FORMER_MIN_ISR: '1' }), undefined)
  assert.equal(await minimumWith({ VIVARIUM_FORMER_MIN_ISR: '2', KAFKA_MIN_INSYNC_REPLICAS: '1' }), '1')
})
