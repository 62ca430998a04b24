import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ConfigError, type ConfigKey, type Disk } from '@vivarium/platform'
import { fc } from '../../../test-support/src/fast-check.ts'
import { topicConfigProblem, topicKeys } from '../../src/metadata/topic-configs.ts'
import { brokerKeys } from '../../src/settings/keys.ts'
import { checkSettings, readSettings } from '../../src/settings.ts'

interface Fact {
  type: string
  default: string | null
  /** Kafka's notation for valid values: `[1,...]`, `[0,...,1]`, `[a, b]`, or words. */
  valid: string | null
}

// Printed by Kafka 3.9.1 itself, from KafkaConfig and LogConfig.
const facts = JSON.parse(
  readFileSync(new URL('../fixtures/apache-3.9-config.json', import.meta.url), 'utf8'),
) as Record<'broker' | 'topic', Record<string, Fact>>

const keys: [string, ConfigKey<unknown> | undefined, Fact][] = [
  ...Object.entries(facts.broker).map(
    ([name, fact]) =>
      [name, (brokerKeys as Record<string, ConfigKey<unknown>>)[name], fact] as [
        string,
        ConfigKey<unknown>,
        Fact,
      ],
  ),
  ...Object.entries(facts.topic).map(
    ([name, fact]) => [name, topicKeys[name]?.key, fact] as [string, ConfigKey<unknown> | undefined, Fact],
  ),
]

test('every key of Kafka 3.9 exists, with the same type', () => {
  const types: Record<string, string> = { class: 'string', short: 'int' }
  for (const [name, key, fact] of keys) {
    assert.ok(key !== undefined, `${name} is missing`)
    const type = fact.type.toLowerCase()
    assert.equal(key.type, types[type] ?? type, name)
  }
})

test('the same numbers are valid as in Kafka', () => {
  let ranges = 0
  for (const [name, key, { valid }] of keys) {
    const [, min, max] = /^\[(-?[\d.]+),\.\.\.(?:,(-?[\d.]+))?\]$/.exec(valid ?? '') ?? []
    if (min === undefined) continue
    ranges++
    key!.parse(min)
    assert.throws(() => key!.parse(String(Number(min) - 1)), /is outside/, `${name} takes less than ${min}`)
    if (max === undefined) continue
    key!.parse(max)
    assert.throws(() => key!.parse(String(Number(max) + 1)), /is outside/, `${name} takes more than ${max}`)
  }
  assert.ok(ranges > 140, `${ranges} ranges`)
})

test('the same words are valid as in Kafka', () => {
  for (const [name, key, { valid, type }] of keys) {
    const [, words] = /^\[([A-Za-z_]+(?:, [A-Za-z_]+)*)\]$/.exec(valid ?? '') ?? []
    if (words === undefined || !['STRING', 'LIST'].includes(type)) continue
    for (const word of words.split(', ')) key!.parse(word)
    assert.throws(() => key!.parse('nonsense'), /one of/, name)
  }
})

test('any file is either accepted or refused with an error that names key, problem and fix', async () => {
  const names = fc.constantFrom(...Object.keys(brokerKeys))
  const text = fc.oneof(
    fc.string({ maxLength: 12 }),
    fc.integer().map(String),
    fc.constantFrom(
      'PLAINTEXT://:9092',
      'SSL://a:1,PLAINTEXT://b:2',
      'true',
      '-1',
      'a:1,b',
      '[::1]:9',
      ',,',
      ':',
    ),
  )
  const lines = fc.dictionary(names, text, { maxKeys: 6 })
  await fc.assert(
    fc.property(lines, given => {
      const entries = Object.entries({ 'zookeeper.connect': 'localhost:2181', ...given })
      const properties = new Map(
        entries.map(([key, value]) => [key, { value, where: 'server.properties:1' }]),
      )
      try {
        checkSettings('server.properties', properties)
      } catch (error) {
        assert.ok(error instanceof ConfigError, String((error as Error).stack))
        assert.match(error.message, / Fix: ./)
      }
    }),
    { numRuns: 3000 },
  )
})

/** Reads a server.properties with this line. */
function read(key: string, value: string) {
  return checkSettings(
    'server.properties',
    new Map([
      ['zookeeper.connect', { value: 'localhost:2181', where: 'server.properties:1' }],
      [key, { value, where: 'server.properties:2' }],
    ]),
  )
}

test('a broker refuses to start with weaker security than its settings require', () => {
  assert.throws(() => read('authorizer.class.name', 'com.example.OwnAuthorizer'), {
    name: 'ConfigError',
    message:
      /^server\.properties:2: authorizer\.class\.name=\S+ names a Java authorizer class.*\. Fix: use \S+\.AclAuthorizer, remove the line if/,
  })
  assert.throws(() => read('zookeeper.ssl.crl.enable', 'true'), /revocation lists/)
  assert.throws(
    () => read('listener.name.x.ssl.engine.factory.class', 'com.example.Own'),
    /cannot load Java classes/,
  )
  read('authorizer.class.name', '')
  read('authorizer.class.name', 'kafka.security.authorizer.AclAuthorizer')
  read('zookeeper.ssl.crl.enable', 'false')
})

test('a broker refuses timeouts of the consumer protocol outside its own bounds, in Apache’s words', () => {
  const minKey = 'must be greater than or equals to'
  for (const [key, value, problem] of [
    ['session.timeout.ms', 44_999, `${minKey} group.consumer.min.session.timeout.ms`],
    ['session.timeout.ms', 60_001, 'must be less than or equals to group.consumer.max.session.timeout.ms'],
    ['max.session.timeout.ms', 44_999, `${minKey} group.consumer.min.session.timeout.ms`],
    ['heartbeat.interval.ms', 4_999, `${minKey} group.consumer.min.heartbeat.interval.ms`],
    [
      'heartbeat.interval.ms',
      15_001,
      'must be less than or equals to group.consumer.max.heartbeat.interval.ms',
    ],
    ['max.heartbeat.interval.ms', 4_999, `${minKey} group.consumer.min.heartbeat.interval.ms`],
  ] as const) {
    const message = `server.properties:2: group.consumer.${key}=${value} ${problem}. Fix: change one of the two settings`
    assert.throws(() => read(`group.consumer.${key}`, `${value}`), { name: 'ConfigError', message })
  }
  read('group.consumer.session.timeout.ms', '60000')
})

test('a broker refuses settings that contradict each other, and names a line that the operator wrote', () => {
  for (const [key, value, problem] of [
    ['log.retention.ms', '0', 'would delete all records of all topics'],
    ['log.retention.minutes', '0', 'would delete all records of all topics'],
    ['log.retention.hours', '0', 'would delete all records of all topics'],
    [
      'log.cleaner.dedupe.buffer.size',
      '1048576',
      'leaves log.cleaner.dedupe.buffer.size with 1048576 bytes or less',
    ],
    ['log.cleaner.threads', '0', 'leaves no cleaner thread to compact logs'],
    [
      'replica.fetch.wait.max.ms',
      '30001',
      'makes replica.fetch.wait.max.ms longer than replica.socket.timeout',
    ],
    ['replica.lag.time.max.ms', '499', 'makes replica.fetch.wait.max.ms longer than replica.lag.time.max.ms'],
    [
      'queued.max.request.bytes',
      '1000',
      'makes queued.max.request.bytes smaller than socket.request.max.bytes',
    ],
    ['max.connections.per.ip', '0', 'allows no connections'],
    ['connections.max.idle.ms', '100', 'closes idle connections before'],
    ['group.coordinator.rebalance.protocols', 'consumer', 'must include classic'],
    ['broker.id', '-3', 'is outside 0..1000'],
    ['log.dirs', ' , ', 'names no log directory'],
  ] as const) {
    assert.throws(() => read(key, value), {
      name: 'ConfigError',
      message: new RegExp(`^server\\.properties:2: ${key.replaceAll('.', '\\.')}=.*${problem}.*\\. Fix: `),
    })
  }
  read('log.retention.hours', '-1')
  read('connections.max.idle.ms', '-1')
})

test('special values are checked as in Kafka', () => {
  for (const [key, bad, good] of [
    ['compression.gzip.level', '0', '9'],
    ['compression.type', 'foo', 'zstd'],
    ['listener.security.protocol.map', 'foo', 'PLAINTEXT:plaintext, X:SSL,'],
    ['inter.broker.protocol.version', '3.10', '3.9.1'],
    ['inter.broker.protocol.version', '2.0-IV2', '2.0-IV1'],
    ['log.roll.ms', '0', '9223372036854775806'],
    ['log.cleaner.io.buffer.load.factor', '0x1', '.9'],
    ['group.consumer.migration.policy', 'up', 'UPGRADE'],
    ['listeners', 'PLAINTEXT://:x', 'PLAINTEXT://:9092,'],
  ] as const) {
    assert.throws(() => read(key, bad), { name: 'ConfigError', message: / Fix: / }, `${key}=${bad}`)
    read(key, good)
  }
  assert.equal(topicConfigProblem({ 'leader.replication.throttled.replicas': '0:1, 1:2' }), null)
  assert.equal(topicConfigProblem({ 'leader.replication.throttled.replicas': '*' }), null)
  assert.match(topicConfigProblem({ 'follower.replication.throttled.replicas': 'foo' })!, /contains "foo"/)
  // A topic that keeps everything, and one that is being emptied.
  assert.equal(topicConfigProblem({ 'cleanup.policy': '' }), null)
  assert.equal(topicConfigProblem({ 'retention.ms': '0' }), null)
})

test('node.id is another name for broker.id', () => {
  const settings = read('node.id', '7')
  assert.equal(settings.values['broker.id'], 7)
  assert.deepEqual(settings.warnings, [])
  const both = { 'zookeeper.connect': 'localhost:2181', 'broker.id': '6', 'node.id': '7' }
  const properties = new Map(Object.entries(both).map(([key, value]) => [key, { value, where: 'f:1' }]))
  assert.throws(
    () => checkSettings('f', properties),
    /^ConfigError: f:1: node\.id=7 contradicts broker\.id=6/,
  )
})

/** The addresses that clients get from a broker on a machine with this name. */
async function advertised(lines: string, ownName = async () => 'kafka1.example.com') {
  const text = Buffer.from(`zookeeper.connect=localhost:2181\n${lines}\nlog.dirs=/kafka`)
  const disk = { readFile: async () => text } as unknown as Disk
  const { listeners, warnings } = await readSettings(disk, 'server.properties', [], new Map(), ownName)
  return { hosts: listeners.map(one => `${one.name} ${one.advertisedHost}:${one.advertisedPort}`), warnings }
}

test('without an advertised address, a broker advertises its host name', async () => {
  const name = 'PLAINTEXT kafka1.example.com:9092'
  assert.deepEqual(await advertised(''), { hosts: [name], warnings: [] })
  assert.deepEqual(await advertised('listeners=PLAINTEXT://:9092'), { hosts: [name], warnings: [] })
  const everywhere = await advertised('listeners=PLAINTEXT://0.0.0.0:9092')
  assert.deepEqual(everywhere.hosts, [name])
  assert.match(
    everywhere.warnings.join(),
    /^server\.properties:2: clients .* told to connect to kafka1\.example\.com/,
  )
  const given = await advertised(
    'listeners=PLAINTEXT://0.0.0.0:9092\nadvertised.listeners=PLAINTEXT://a.example:19092',
  )
  assert.deepEqual(given, { hosts: ['PLAINTEXT a.example:19092'], warnings: [] })
  const nameless = await advertised('', () => Promise.reject(new Error('getaddrinfo ENOTFOUND kafka1')))
  assert.deepEqual(nameless.hosts, ['PLAINTEXT localhost:9092'])
  assert.match(
    nameless.warnings.join(),
    /Only clients on this machine can connect.*kafka1\. Fix: set advertised/,
  )
})

test('advertised.listeners names only listeners of the broker, at addresses that exist', () => {
  assert.throws(
    () => read('advertised.listeners', 'PLAINTEXT://0.0.0.0:9092'),
    /advertises 0\.0\.0\.0, which clients cannot connect to/,
  )
  assert.throws(() => read('advertised.listeners', 'SSL://a:9092'), /names SSL, which is not among listeners/)
})

test('log directories are found in every encoding of the file, and never confused with others', async () => {
  const folders = new Map([['/data/brÃ¶ker', ['orders-0']]])
  const start = (encoding: BufferEncoding, names = '/data/a, /data/bröker') => {
    const text = Buffer.from(
      `zookeeper.connect=localhost:2181\nlog.dirs=${names}\nbroker.rack=Zürich`,
      encoding,
    )
    const disk = {
      readFile: async () => text,
      stat: async (path: string) => (folders.has(path) ? { isDirectory: true } : null),
      list: async (path: string) => folders.get(path) ?? null,
    }
    return readSettings(disk as unknown as Disk, 'server.properties')
  }
  const { logDirs, values } = await start('latin1')
  assert.deepEqual([...logDirs, values['broker.rack']], ['/data/a', '/data/bröker', 'Zürich'])
  await assert.rejects(
    start('utf8'),
    /server\.properties:2: log\.dirs=\/data\/bröker is empty, but \/data\/brÃ¶ker, the same name in a different encoding, has data.* Fix: /,
  )
  folders.set('/data/bröker', ['meta.properties'])
  assert.deepEqual((await start('utf8')).logDirs, logDirs)
  const { warnings } = await start('utf8', `/data/\${HOST}`)
  assert.match(warnings.join(), /log\.dirs names \/data\/\$\{HOST\}, where \$\{HOST\} is part of the name/)
})
