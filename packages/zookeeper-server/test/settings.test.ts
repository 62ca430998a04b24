import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { ConfigError, readJvmFlags } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { startServer, temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { fc } from '../../test-support/src/fast-check.ts'
import { readSettings, type ServerSettings } from '../src/index.ts'
import { memberLines } from '../src/members/configuration.ts'
import { keys } from '../src/settings-keys.ts'

/** Reads a configuration whose data directory holds `myid`. */
async function read(lines: string[], myid: string | Buffer | null = null): Promise<ServerSettings> {
  await using folder = await temporaryFolder()
  const data = join(folder.path, 'data')
  await mkdir(data)
  if (myid !== null) await writeFile(join(data, 'myid'), myid)
  const file = join(folder.path, 'zoo.cfg')
  await writeFile(file, [`dataDir=${data}`, ...lines].join('\n'))
  return await readSettings(nodeDisk, file)
}

const ensemble = [
  'initLimit=10',
  'syncLimit=5',
  'clientPort=2181',
  'server.1=127.0.0.1:2888:3888',
  'server.2=127.0.0.1:2889:3889:participant',
  'server.3=127.0.0.1:2890:3890:observer',
  'server.4=[::1]:2891:3891;[::1]:2184',
]

test('defaults equal Apache’s', async () => {
  const settings = await read(['clientPort=2181'])
  const { values } = settings
  assert.deepEqual(
    [values.tickTime, settings.minSessionTimeoutMs, settings.maxSessionTimeoutMs],
    [3000, 6000, 60000],
  )
  assert.deepEqual([values.maxClientCnxns, values.snapCount, values.preAllocSize], [60, 100000, 65536])
  assert.equal(values['jute.maxbuffer'], 1048575)
  assert.deepEqual(settings.warnings, [])
})

test('server lines are read with roles, client addresses and IPv6', async () => {
  const { quorum } = await read(ensemble, '2')
  assert.equal(quorum!.sid, 2n)
  assert.deepEqual(
    quorum!.members.peers.map(({ sid, endpoints: [at], isObserver, client }) => [
      sid,
      at!.host,
      at!.quorumPort,
      at!.electionPort,
      isObserver,
      client,
    ]),
    [
      [1n, '127.0.0.1', 2888, 3888, false, null],
      [2n, '127.0.0.1', 2889, 3889, false, null],
      [3n, '127.0.0.1', 2890, 3890, true, null],
      [4n, '::1', 2891, 3891, false, { host: '::1', port: 2184 }],
    ],
  )
})

test('a server reads its myid in every encoding in which editors save it', async () => {
  for (const myid of ['2\n', ' 2\r\n', '\uFEFF2', Buffer.from('\uFEFF2\r\n', 'utf16le')])
    assert.equal((await read(ensemble, myid)).quorum!.sid, 2n)
})

test('a server may have several addresses if that is enabled', async () => {
  const lines = [
    'server.1=b:2888:3888|a:2889:3889:observer;2181',
    'server.2=a:2890:3890',
    'server.3=a:2891:3891',
    ...ensemble.filter(line => !line.startsWith('server.')),
  ]
  await assert.rejects(
    read(lines, '2'),
    /multiAddress\.enabled=false is set, but a server line has several addresses/,
  )
  const { quorum } = await read(['multiAddress.enabled=true', ...lines], '2')
  assert.equal(memberLines(quorum!.members)[0], 'server.1=a:2889:3889|b:2888:3888:observer;0.0.0.0:2181')
  const wrong = [
    [/gives different roles to its addresses/, 'server.1=a:1:2:observer|b:1:2:participant'],
    [/has the same port twice/, 'server.1=a:1:2|a:1:3'],
    [/is not a server address/, 'server.1=a:1:2|'],
  ] as const
  for (const [message, line] of wrong)
    await assert.rejects(read(['multiAddress.enabled=true', line, ...lines.slice(1)], '2'), message)
})

test('the error about a mistake is one sentence with file, line, problem and fix', async () => {
  const check = async (lines: string[], myid: string | null, message: RegExp) =>
    assert.rejects(read(lines, myid), (error: Error) => {
      assert.equal(error.name, 'ConfigError')
      assert.match(error.message, message)
      assert.match(error.message, /Fix: /)
      return true
    })
  await check(['tickTime=0'], null, /zoo\.cfg:2: tickTime=0 /)
  await check(['tickTime=soon'], null, /zoo\.cfg:2: tickTime=soon is not a whole number/)
  await check(
    ['standaloneEnabled=maybe'],
    null,
    /zoo\.cfg:2: standaloneEnabled=maybe is neither true nor false/,
  )
  await check(['electionAlg=1'], null, /electionAlg=1/)
  await check(
    ['minSessionTimeout=9', 'maxSessionTimeout=8'],
    null,
    /zoo\.cfg:2: minSessionTimeout=9 is larger/,
  )
  await check(['server.1=nonsense', 'server.2=b:1:2'], null, /zoo\.cfg:2: server\.1=nonsense /)
  await check(ensemble, null, /myid file is missing/)
  await check(ensemble, 'two', /myid=two is not a number/)
  await check(ensemble, '9', /myid=9 is a server that zoo\.cfg does not list/)
  await check(ensemble.slice(1), '1', /initLimit is missing/)
})

test('numbers and words that Apache’s servers accept have the same meaning', async () => {
  const { values, warnings } = await read([
    'autopurge.snapRetainCount=1',
    'autopurge.purgeInterval=-1',
    'maxClientCnxns=-1',
    'peerType=OBSERVER',
    'jute.maxbuffer=0xfffff',
    'snapCount=1',
  ])
  assert.deepEqual(
    [
      values['autopurge.snapRetainCount'],
      values['autopurge.purgeInterval'],
      values.maxClientCnxns,
      values.peerType,
      values['jute.maxbuffer'],
      values.snapCount,
    ],
    [3, 0, 0, 'observer', 0xfffff, 2],
  )
  assert.deepEqual(warnings, [
    'zoo.cfg:2: autopurge.snapRetainCount=1 is raised to the minimum, 3',
    'zoo.cfg:7: snapCount=1 is raised to the minimum, 2',
  ])
})

test('directories are found in every encoding of the file, and never confused with others', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'zoo.cfg')
  const start = async (encoding: BufferEncoding, name = 'käse') => {
    await writeFile(file, Buffer.from(`dataDir=${folder.path}/${name}\nclientPort=2181\n`, encoding))
    return await readSettings(nodeDisk, file)
  }
  assert.equal((await start('latin1')).dataDir, join(folder.path, 'käse'))
  // Apache's server created this one from the same file.
  await mkdir(join(folder.path, 'kÃ¤se', 'version-2'), { recursive: true })
  await assert.rejects(
    start('utf8'),
    /zoo\.cfg:1: dataDir=.*käse is empty, but .*kÃ¤se, the same name in a different encoding, has data.* Fix: /,
  )
  const { warnings } = await start('utf8', '{{ data }}')
  assert.match(warnings.join(), /zoo\.cfg:1: dataDir names .*, where \{\{ data \}\} is part of the name/)
})

test('a server does not start without security that its settings require', async () => {
  await assert.rejects(
    read(['clientPort=2181', 'audit.impl.class=com.example.Audit']),
    /zoo.cfg:3: audit.impl.class=com.example.Audit is not one of/,
  )
  assert.deepEqual((await read(['clientPort=2181', 'quorum.auth.enableSasl=false'])).warnings, [])
})

test('fips-mode=true refuses DIGEST-MD5 for clients and between members', async () => {
  await using folder = await temporaryFolder()
  const jaas = join(folder.path, 'jaas.conf')
  const digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  const start = (...lines: string[]) =>
    read([...ensemble, `java.security.auth.login.config=${jaas}`, ...lines], '1')
  await writeFile(jaas, `Server { ${digest} user_a="b"; };`)
  await assert.rejects(start('fips-mode=true'), /zoo\.cfg:10: fips-mode=true forbids MD5.* of clients/)
  await writeFile(jaas, `QuorumServer { ${digest} user_a="b"; };`)
  const sasl = 'quorum.auth.enableSasl=true'
  await assert.rejects(start('fips-mode=true', sasl), /fips-mode=true forbids MD5.* of members/)
  for (const lines of [[sasl], ['fips-mode=false', sasl], ['fips-mode=true']])
    assert.doesNotMatch((await start(...lines)).warnings.join(), /MD5/)
})

test('the warning about a key without effect suggests a similar one', async () => {
  const { warnings } = await read(['tikTime=2000', 'syncEnabled=false', 'nio.numWorkerThreads=4'])
  assert.equal(warnings.length, 3)
  assert.ok(warnings.some(w => /zoo\.cfg:2: tikTime is unknown .* did you mean tickTime\?/.test(w)))
  assert.ok(
    warnings.some(w => /zoo\.cfg:3: syncEnabled has no effect: observers always write their log/.test(w)),
  )
})

test('keys are also accepted as system properties', async () => {
  const { values, warnings } = await read(['zookeeper.snapCount=50', 'zookeeper.extendedTypesEnabled=true'])
  assert.deepEqual([values.snapCount, values.extendedTypesEnabled, warnings], [50, true, []])
})

test('the server lines may be in a separate file', async () => {
  await using folder = await temporaryFolder()
  await writeFile(join(folder.path, 'myid'), '1')
  await writeFile(join(folder.path, 'zoo.cfg.dynamic'), 'server.1=a:1:2;2181\nserver.2=b:1:2;2181\n')
  const file = join(folder.path, 'zoo.cfg')
  const lines = [`dataDir=${folder.path}`, 'initLimit=5', 'syncLimit=2', 'dynamicConfigFile=zoo.cfg.dynamic']
  await writeFile(file, lines.join('\n'))
  const settings = await readSettings(nodeDisk, file)
  assert.equal(settings.quorum?.members.peers.length, 2)
  assert.equal(settings.client?.port, 2181)
})

test('the error about a taken port names it, its key and the file', async () => {
  const other = createServer()
  await new Promise<void>(resolve => other.listen(0, '127.0.0.1', resolve))
  const { port } = other.address() as { port: number }
  await assert.rejects(startServer({ config: { clientPort: port } }), (error: Error) => {
    assert.equal(error.name, 'ConfigError')
    assert.match(
      error.message,
      new RegExp(`zoo\\.cfg: clientPort=127\\.0\\.0\\.1:${port} is in use by another program`),
    )
    return true
  })
  other.close()
})

test('a property of the JVM’s flags is used if the file lacks the key', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'zoo.cfg')
  await writeFile(file, [`dataDir=${folder.path}`, 'clientPort=2181', 'snapCount=500'].join('\n'))
  const flags =
    '-Dzookeeper.snapCount=700 -Dzookeeper.extendedTypesEnabled=true -Djute.maxbuffer=4096 -Xmx1g -Dzookeeper.x=1'
  const jvm = readJvmFlags({ SERVER_JVMFLAGS: flags }, ['SERVER_JVMFLAGS'])
  const { values, warnings } = await readSettings(nodeDisk, file, jvm)
  assert.deepEqual(
    [values.snapCount, values.extendedTypesEnabled, values['jute.maxbuffer']],
    [500, true, 4096],
  )
  assert.equal(warnings.length, 2)
  assert.match(warnings[0]!, /^SERVER_JVMFLAGS: -Xmx1g has no effect/)
  assert.match(warnings[1]!, /^SERVER_JVMFLAGS: x is unknown/)
})

test('any file is either accepted or refused with key, problem and fix', async () => {
  await using folder = await temporaryFolder()
  const data = join(folder.path, 'data')
  await mkdir(data)
  const file = join(folder.path, 'zoo.cfg')
  const names = fc.constantFrom(
    ...Object.keys(keys).filter(name => !/^data/.test(name)),
    ...[
      'server.1',
      'server.2',
      'server.3',
      'server.x',
      'group.1',
      'group.x',
      'weight.1',
      'weight.x',
      'group.',
      'version',
    ],
  )
  const value = fc.oneof(
    fc.string({ maxLength: 12 }).filter(text => !/[\r\n]/.test(text)),
    fc.integer().map(String),
    fc.constantFrom(
      '127.0.0.1:2888:3888',
      '[::1]:1:2:observer',
      'a:1:2;3',
      ':::',
      '1:2',
      '1:2:3',
      'a:b',
      '',
      'yes',
      '*',
    ),
  )
  const lines = fc.array(fc.tuple(names, value), { maxLength: 8 })
  await fc.assert(
    fc.property(lines, fc.constantFrom('1', '2', 'x', ''), async (given, myid) => {
      await writeFile(join(data, 'myid'), myid)
      const base = [`dataDir=${data}`, 'initLimit=5', 'syncLimit=2']
      await writeFile(file, [...base, ...given.map(([key, text]) => `${key}=${text}`)].join('\n'))
      try {
        await readSettings(nodeDisk, file)
      } catch (error) {
        assert.ok(error instanceof ConfigError, String((error as Error).stack))
        assert.match(error.message, / Fix: ./)
      }
    }),
    { numRuns: 600 },
  )
})

test('client properties in a server’s flags cause a warning, and are not mistaken for ensemble members', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'zoo.cfg')
  const lines = [`dataDir=${folder.path}`, 'clientPort=2181', 'zookeeper.server.realm=EXAMPLE.ORG']
  await writeFile(file, lines.join('\n'))
  const shared = [
    ...['server.principal', 'sasl.client', 'sasl.client.username', 'sasl.clientconfig', 'clientCnxnSocket'],
    ...['sasl.client.canonicalize.hostname', 'client.secure', 'request.timeout', 'disableAutoWatchReset'],
  ].map(name => `zookeeper.${name}`)
  const flags = [...shared, 'server.port', 'group.id', 'weight'].map(key => `-D${key}=true`)
  const jvm = readJvmFlags({ SERVER_JVMFLAGS: flags.join(' ') }, ['SERVER_JVMFLAGS'])
  const { quorum, warnings } = await readSettings(nodeDisk, file, jvm)
  assert.equal(quorum, null)
  assert.equal(warnings.length, flags.length + 1)
  for (const key of [...shared, 'zookeeper.server.realm'])
    assert.ok(
      warnings.some(line => line.endsWith(`: ${key} has no effect: it is for clients`)),
      key,
    )
  await assert.rejects(read(['clientPort=2181', 'server.one=127.0.0.1:2888:3888']), ConfigError)
})

test('a standalone server takes its client port from its server line', async () => {
  const line = 'server.1=localhost:2888:3888;2181'
  for (const myid of ['1', null]) assert.equal((await read([line], myid)).client?.port, 2181)
  assert.equal((await read([line, 'clientPortAddress=127.0.0.1'], '1')).client?.host, '127.0.0.1')
  const { client, warnings } = await read([line, 'clientPort=2182'], '1')
  assert.equal(client?.port, 2182)
  assert.match(warnings.join(), /client port in server\.1 has no effect/)
})

test('superPassword replaces the password of the user super in the JAAS file', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'jaas.conf')
  await writeFile(
    file,
    'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_super="old"; };',
  )
  const { logins } = await read([
    `java.security.auth.login.config=${file}`,
    'SASLAuthenticationProvider.superPassword=new',
  ])
  assert.equal(logins.users?.get('super'), 'new')
})
