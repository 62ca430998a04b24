import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeCertificate } from '@vivarium/platform/certificates'
import { contextOptions, nodeDisk } from '@vivarium/platform/node'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { addressOf, readSettings, settingsFor } from '../src/settings.ts'

const { key, certificate } = makeCertificate({ name: 'registry', from: new Date(0), until: new Date(4e12) })

async function read(...lines: string[]) {
  await using folder = await temporaryFolder()
  const [path, store] = [join(folder.path, 'registry.properties'), join(folder.path, 'store.pem')]
  await writeFile(store, key + certificate)
  const stores = ['', 'kafkastore.'].flatMap(prefix => [
    `${prefix}ssl.keystore.type=PEM`,
    `${prefix}ssl.keystore.location=${store.replaceAll('\\', '/')}`,
  ])
  await writeFile(path, ['kafkastore.bootstrap.servers=k1:9092', ...stores, ...lines].join('\n'))
  return (await readSettings(nodeDisk, path, contextOptions)).settings
}

const withPassword = [
  'kafkastore.security.protocol=SASL_PLAINTEXT',
  'kafkastore.sasl.mechanism=PLAIN',
  'kafkastore.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";',
]
const onLoopback = 'listeners=http://127.0.0.1:8081'
const admitsAll = 'authentication.method=NONE'

test('a registry with a password demands a login as soon as it listens beyond loopback', async () => {
  assert.equal((await read(...withPassword)).asksForLogin, true)
  for (const lines of [[], [...withPassword, onLoopback], [...withPassword, admitsAll]])
    assert.equal((await read(...lines)).asksForLogin, false)
  const brokers = {
    bootstrapServers: [],
    sasl: { mechanism: 'PLAIN', username: 'a', password: 'b' },
  } as const
  assert.equal(settingsFor(brokers, [{ host: '0.0.0.0', port: 8081, tls: null }]).asksForLogin, true)
})

test('a registry does not take passwords without TLS that the brokers take only with it', async () => {
  const overTls = [...withPassword, 'kafkastore.security.protocol=SASL_SSL']
  for (const listeners of ['http://0.0.0.0:8081', 'https://0.0.0.0:8443,http://0.0.0.0:8081'])
    await assert.rejects(read(...overTls, `listeners=${listeners}`), /to 0\.0\.0\.0:8081 unencrypted/)
  for (const line of ['listeners=https://0.0.0.0:8443,http://127.0.0.1:8081', 'authentication.method=BASIC'])
    assert.equal((await read(...overTls, line)).asksForLogin, true)
  for (const line of [onLoopback, admitsAll]) assert.equal((await read(...overTls, line)).asksForLogin, false)
})

test('a registry that listens on all addresses says so', () => {
  assert.equal(addressOf({ host: '0.0.0.0', port: 8081, tls: null }), 'http://0.0.0.0:8081')
})

test('a registry with only a certificate must demand certificates, or be opened explicitly', async () => {
  const withCertificate = 'kafkastore.security.protocol=SSL'
  const https = 'listeners=https://0.0.0.0:8081'
  await assert.rejects(read(withCertificate, https), /everybody who reaches 0\.0\.0\.0:8081/)
  for (const line of [onLoopback, admitsAll])
    assert.equal((await read(withCertificate, line)).asksForLogin, false)
  for (const line of ['ssl.client.authentication=REQUIRED', 'ssl.client.auth=true'])
    assert.equal((await read(withCertificate, https, line)).listeners[0]!.tls!.clientAuth, 'required')
})

test('a check of clients that the registry cannot make stops the start', async () => {
  for (const line of [
    'ssl.client.authentication=need',
    'authentication.roles=admin',
    'resource.extension.class=io.confluent.kafka.schemaregistry.security.SchemaRegistrySecurityResourceExtension',
  ])
    await assert.rejects(read(line), ({ message }: Error) => message.includes(line))
  assert.equal((await read('authentication.roles=**', 'authentication.method=BASIC')).asksForLogin, true)
})
