import assert from 'node:assert/strict'
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { examineConfiguration } from '../../src/commands/doctor/configuration.ts'
import { clientSecurity } from '../../src/kafka-tools/client-security.ts'
import { partitionsIn } from '../../src/kafka-tools/json-file.ts'
import { readProfiles } from '../../src/tool/profiles.ts'
import { runCommand } from '../run-command.ts'

/** Sets an environment variable until the end of the test. */
function setVariable(name: string, value: string) {
  const before = process.env[name]
  process.env[name] = value
  return {
    [Symbol.dispose]: () => {
      if (before === undefined) delete process.env[name]
      else process.env[name] = before
    },
  }
}

test('JSON files are read in every encoding that editors save', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'a.json')
  using _ = setVariable('VIVARIUM_CLUSTERS', file)
  const partitions = [{ topic: 'orders', partition: 0 }]
  const shop = { bootstrapServers: 'a:9092', commandConfig: '/home/jörg/client.properties' }
  for (const encoding of ['utf8', 'utf16le'] as const) {
    await writeFile(file, `\uFEFF${JSON.stringify({ partitions })}\r\n`, encoding)
    assert.deepEqual(await partitionsIn(file, ''), partitions)
    await writeFile(file, `\uFEFF${JSON.stringify({ shop })}\r\n`, encoding)
    assert.deepEqual({ ...readProfiles() }, { shop })
  }
})

test('tools use the login in the section KafkaClient of the file that KAFKA_OPTS names', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'jaas.conf')
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule'
  const properties = new Map([
    ['security.protocol', 'SASL_PLAINTEXT'],
    ['sasl.mechanism', 'PLAIN'],
  ])
  using _ = setVariable('KAFKA_OPTS', `-Djava.security.auth.login.config="${file}"`)
  await writeFile(
    file,
    `// ours\nKafkaClient { ${module} required username="bob" /* b */ password="b=o;b"; };`,
  )
  const sasl = { mechanism: 'PLAIN', username: 'bob', password: 'b=o;b' }
  assert.deepEqual(await clientSecurity(properties), { sasl })
  // The properties of the command come first, with single quotes, too.
  const own = new Map([
    ...properties,
    ['sasl.jaas.config', `${module} required username='admin' password='secret';`],
  ])
  assert.deepEqual(await clientSecurity(own), { sasl: { ...sasl, username: 'admin', password: 'secret' } })
  await writeFile(file, `KafkaServer { ${module} required username="bob" password="b"; };`)
  await assert.rejects(clientSecurity(properties), /a KafkaClient section in KAFKA_OPTS/)
})

test('doctor finds the data of a server in every encoding of its configuration', async () => {
  await using folder = await temporaryFolder()
  const [file, data] = [join(folder.path, 'zoo.cfg'), join(folder.path, 'käse')]
  await mkdir(join(data, 'version-2'), { recursive: true })
  const examine = async (encoding: BufferEncoding) => {
    await writeFile(file, `dataDir=${data}\nclientPort=2181\n`, encoding)
    return await examineConfiguration(file, { isRunning: true })
  }
  for (const encoding of ['latin1', 'utf8'] as const)
    assert.ok((await examine(encoding)).some(({ subject }) => subject === data))
  // Apache's server reads every file as Latin-1.
  await rename(data, join(folder.path, 'kÃ¤se'))
  const [found] = await examine('utf8')
  assert.match(found!.text, /käse is empty, but .*kÃ¤se, the same name in a different encoding, has data/)
})

test('vivarium users and the role admin write the same file as their older names', async () => {
  await using folder = await temporaryFolder()
  const written = async (command: string, role: string) => {
    const file = join(folder.path, `${command}.json`)
    await runCommand(command, ['add', 'anna', '--role', role, '--no-password', '--file', file])
    return JSON.parse(await readFile(file, 'utf8'))
  }
  const expected = { people: { anna: { role: 'administer' } } }
  assert.deepEqual(await written('users', 'admin'), expected)
  assert.deepEqual(await written('people', 'administer'), expected)
})

test('adding a user again keeps the role and the limits that are not given', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'people.json')
  const add = async (...words: string[]) => {
    const { stdout } = await runCommand('users', ['add', 'vera', '--no-password', '--file', file, ...words])
    return { stdout, vera: JSON.parse(await readFile(file, 'utf8')).people.vera }
  }
  await add('--role', 'write', '--topics', 'orders', '--groups', 'billing')
  const { stdout, vera } = await add()
  assert.deepEqual(vera, { role: 'write', topics: ['orders'], groups: ['billing'] })
  assert.match(stdout, /the role write for the topics orders and the groups billing/)
  assert.deepEqual((await add('--role', 'read', '--topics', 'a,b')).vera, {
    ...vera,
    role: 'read',
    topics: ['a', 'b'],
  })
})

test('vivarium users reads its file as the dashboard does, and never garbles the name of a masked field', async () => {
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'people.json')
  const masks = [{ topics: ['customers'], fields: ['straße'] }]
  const text = JSON.stringify({ people: {}, masks })
  const add = () => runCommand('users', ['add', 'vera', '--no-password', '--file', file])
  await writeFile(file, text, 'latin1')
  assert.match((await add()).stderr, /people\.json cannot be read: it is not valid UTF-8/)
  assert.equal(await readFile(file, 'latin1'), text)
  for (const encoding of ['utf8', 'utf16le'] as const) {
    await writeFile(file, `\uFEFF${text}\r\n`, encoding)
    await add()
    assert.deepEqual(JSON.parse(await readFile(file, 'utf8')), { people: { vera: { role: 'read' } }, masks })
  }
})
