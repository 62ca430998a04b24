import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ConfigError, config, missingKey, parseProperties, readConfig, readJvmFlags } from '../src/index.ts'

const keys = {
  'log.segment.bytes': config.int({
    default: 1073741824,
    min: 14,
    about: 'Size at which a new segment file is started.',
  }),
  'auto.create.topics.enable': config.boolean({
    default: true,
    about: 'Whether a topic is created when a client first asks for it.',
  }),
  'log.dirs': config.list({ default: [], about: 'Folders for records.' }),
  'log.flush.interval.ms': config.long({
    default: null,
    about: 'Time after which records are synced to disk.',
  }),
  'remote.log.storage': config.boolean({
    default: false,
    about: 'Tiered storage.',
    unsupported: 'tiered storage is not supported',
  }),
}
const read = (text: string) => readConfig(keys, parseProperties(text, 'server.properties'))

test('missing keys get their defaults, others the values of the file', () => {
  const { values, warnings } = read(
    'log.segment.bytes=1024\nlog.dirs = /a, /b,\nlog.flush.interval.ms=9223372036854775807',
  )
  assert.equal(values['log.segment.bytes'], 1024)
  assert.equal(values['auto.create.topics.enable'], true)
  assert.deepEqual(values['log.dirs'], ['/a', '/b'])
  assert.equal(values['log.flush.interval.ms'], Number.MAX_SAFE_INTEGER)
  assert.deepEqual(warnings, [])
})

test('the error about an invalid value names file, line, key, value, problem and fix', () => {
  const cases: [string, RegExp][] = [
    [
      '\n\nlog.segment.bytes=ten',
      /^server\.properties:3: log\.segment\.bytes=ten is not a whole number\. Fix: give a whole number/,
    ],
    ['log.segment.bytes=3', /^server\.properties:1: log\.segment\.bytes=3 is outside 14\.\.2147483647/],
    ['auto.create.topics.enable=yes', /is neither true nor false/],
    // A space that somebody copied from a web page.
    ['log.segment.bytes=1\u00A0000', /bytes=1\\u00A0000 is not a whole number/],
  ]
  for (const [text, message] of cases) {
    assert.throws(
      () => read(text),
      (error: Error) => error instanceof ConfigError && message.test(error.message),
    )
  }
})

test('the error about a missing key names a line that has it in different case', () => {
  const missing = (text: string) =>
    missingKey('dataDir', '/some/folder', 'zoo.cfg', parseProperties(text, 'zoo.cfg')).message
  assert.equal(missing('tickTime=2000'), 'zoo.cfg: dataDir is missing. Fix: add dataDir=/some/folder')
  assert.equal(
    missing('tickTime=2000\nDATADIR=/a'),
    'zoo.cfg:2: dataDir is missing, because DATADIR is a different key. Fix: write dataDir',
  )
})

test('unknown and unsupported keys cause warnings, with the nearest known name or the reason', () => {
  assert.deepEqual(read('log.segmnt.bytes=100\nfoo=1\nremote.log.storage=true').warnings, [
    'server.properties:3: remote.log.storage has no effect: tiered storage is not supported',
    'server.properties:1: log.segmnt.bytes is unknown and has no effect; did you mean log.segment.bytes?',
    'server.properties:2: foo is unknown and has no effect',
  ])
})

test('properties files are parsed as by Java', () => {
  const text =
    '# comment\n! too\n  a = 1  \nb:2\nc 3\nd\\ e=4\npath=C\\:\\\\x\nlong=one,\\\n   two\nu=\\u00e9\nempty=\na=5\n'
  const entries = [...parseProperties(text, 'f')].map(([key, { value }]) => [key, value])
  assert.deepEqual(Object.fromEntries(entries), {
    a: '5',
    b: '2',
    c: '3',
    'd e': '4',
    path: 'C:\\x',
    long: 'one,two',
    u: 'é',
    empty: '',
  })
})

test('system properties among JVM flags are used; other flags cause warnings', () => {
  const environment = {
    KAFKA_OPTS: '-Dzookeeper.skipACL=no -Dreadonlymode.enabled=true',
    JVMFLAGS: `-Xmx1G -XX:+UseG1GC "-Dzookeeper.superDigest=super:a b" -Dzookeeper.skipACL=yes -Djava.awt.headless=true -zap --add-opens a=b`,
  }
  const { properties, notes } = readJvmFlags(environment, ['KAFKA_OPTS', 'JVMFLAGS'])
  assert.deepEqual(
    [...properties].map(([key, { value, where }]) => `${where} ${key} ${value}`),
    [
      'JVMFLAGS zookeeper.skipACL yes',
      'KAFKA_OPTS readonlymode.enabled true',
      'JVMFLAGS zookeeper.superDigest super:a b',
    ],
  )
  assert.deepEqual(notes, [
    'JVMFLAGS: -Xmx1G has no effect: it is for the JVM, which this server does not use',
    'JVMFLAGS: -XX:+UseG1GC has no effect: it is for the JVM, which this server does not use',
    'JVMFLAGS: -Djava.awt.headless has no effect: it is for the JVM, which this server does not use',
    'JVMFLAGS: -zap is unknown and has no effect',
    'JVMFLAGS: --add-opens has no effect: it is for the JVM, which this server does not use',
  ])
})

test('a block of zeros in a file is shown as such, and only its start', () => {
  assert.deepEqual(read(`log.seg${'\0'.repeat(10_000_000)}`).warnings, [
    `server.properties:1: log.seg${'\\u0000'.repeat(18)}\\u000… (10000007 characters) is unknown and has no effect`,
  ])
})

test('every unknown key is named, the first hundred with a suggestion', () => {
  const { warnings } = read(Array.from({ length: 101 }, (_, i) => `log.segment.bytes${i}=1`).join('\n'))
  assert.deepEqual(warnings.slice(99), [
    'server.properties:100: log.segment.bytes99 is unknown and has no effect; did you mean log.segment.bytes?',
    'server.properties:101: log.segment.bytes100 is unknown and has no effect',
  ])
  assert.deepEqual(read('constructor=1').warnings, [
    'server.properties:1: constructor is unknown and has no effect',
  ])
})

test('a value can continue over half a million lines', () => {
  const properties = parseProperties(`a=${'User:one;\\\n  '.repeat(500_000)}end\nb=last\\`, 'f')
  assert.ok(properties.get('a')!.value === `${'User:one;'.repeat(500_000)}end`)
  assert.deepEqual(properties.get('b'), { value: 'last', where: 'f:500002' })
})
