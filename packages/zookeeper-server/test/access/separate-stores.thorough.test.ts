// The TLS settings that Apache ZooKeeper 3.10 has added.
import assert from 'node:assert/strict'
import { appendFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { parseProperties } from '@vivarium/platform'
import { makeCertificate } from '@vivarium/platform/certificates'
import { askHttp } from '@vivarium/platform/internal'
import { nodeDisk, nodeNetwork } from '@vivarium/platform/node'
import { readAccess } from '@vivarium/zookeeper-client'
import { startServer, temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { freePorts } from '../../../test-support/src/free-ports.ts'
import { Processes } from '../../../test-support/src/quorum-processes.ts'
import { until } from '../../../test-support/src/until.ts'
import { configurationText, parseConfiguration } from '../../src/members/configuration.ts'
import { prometheusProvider } from '../../src/settings-keys.ts'

const folder = await temporaryFolder()
after(() => folder[Symbol.asyncDispose]())
const times = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }

/** A CA and a certificate that it has signed, with the paths of their stores. */
async function signed(name: string) {
  const authority = makeCertificate({ name: `authority of ${name}`, ...times })
  const { key, certificate } = makeCertificate({ name, hosts: ['127.0.0.1'], authority, ...times })
  const [keyStore, trustStore] = [join(folder.path, `${name}.pem`), join(folder.path, `${name}-ca.pem`)]
  await writeFile(keyStore, key + certificate)
  await writeFile(trustStore, authority.certificate)
  return { key, cert: certificate, ca: authority.certificate, keyStore, trustStore }
}
const [servers, clients] = [await signed('server'), await signed('client')]

/** Whether a client with these settings of Apache's client gets an answer. */
async function isAdmitted(port: number, settings: Record<string, string>): Promise<boolean> {
  const all = Object.entries({ 'trustStore.location': servers.trustStore, ...settings })
  const properties = parseProperties('zookeeper.client.secure=true', 'client')
  const given = all.map(([key, value]) => [`zookeeper.ssl.${key}`, { value, where: 'client' }] as const)
  const { tls } = await readAccess(new Map([...properties, ...given]), path => nodeDisk.readFile(path))
  const connection = await nodeNetwork.connect(
    { host: '127.0.0.1', port },
    { timeoutMs: 30_000, tls: await tls!() },
  )
  return new Promise(resolve => {
    connection.onData = () => resolve(true)
    connection.onClose = () => resolve(false)
    connection.write(Buffer.from('ruok'))
  })
}

const secure = {
  secureClientPort: 0,
  secureClientPortAddress: '127.0.0.1',
  'ssl.keyStore.location': servers.keyStore,
  'ssl.trustStore.location': servers.trustStore,
}

test('the server’s own trust store decides who gets in, and a client shows its own key store', async () => {
  await using zookeeper = await startServer({
    config: { ...secure, 'ssl.server.trustStore.location': clients.trustStore },
  })
  const { port } = zookeeper.server.clients.secureAddress!
  const common = { 'keyStore.location': servers.keyStore }
  assert.equal(await isAdmitted(port, common), false)
  assert.equal(await isAdmitted(port, { ...common, 'client.keyStore.location': clients.keyStore }), true)
  assert.doesNotMatch(zookeeper.lines.join(''), /no effect/)
})

test('an empty location leaves the decision to the common store, and a missing file stops the start', async () => {
  const both = join(folder.path, 'both.pem')
  await writeFile(both, servers.ca + clients.ca)
  const config = { ...secure, 'ssl.trustStore.location': both, 'ssl.server.trustStore.location': '' }
  await using zookeeper = await startServer({ config })
  for (const { keyStore } of [servers, clients])
    assert.ok(
      await isAdmitted(zookeeper.server.clients.secureAddress!.port, { 'keyStore.location': keyStore }),
    )
  await assert.rejects(
    startServer({
      folder: folder.path,
      config: { ...secure, 'ssl.server.trustStore.location': 'missing.pem' },
    }),
    /ssl\.server\.trustStore\.location.*does not exist/,
  )
})

test('members connect with their client key store, and a member without it stays outside', async () => {
  const config = {
    sslQuorum: 'true',
    'ssl.quorum.keyStore.location': servers.keyStore,
    'ssl.quorum.trustStore.location': servers.trustStore,
    'ssl.quorum.server.trustStore.location': clients.trustStore,
  }
  await using ensemble = await Processes.configure(3, { config })
  for (const id of [1, 2])
    await appendFile(
      join(ensemble.folder, `zoo${id}.cfg`),
      `\nssl.quorum.client.keyStore.location=${clients.keyStore}`,
    )
  for (const id of ensemble.ids) ensemble.start(id)
  await ensemble.serving([1, 2])
  await until(() => ensemble.output(1).includes('Refused the connection'))
  assert.equal(await ensemble.mode(3), null)
})

test('a server line may have the port for TLS, with or without a plaintext port', async () => {
  const text = 'server.1=a:1:2:participant;0.0.0.0:3;b:4\nserver.2=c:1:2:participant;;0.0.0.0:4\nversion=1'
  assert.equal(configurationText(parseConfiguration(text)), text)
  const [port] = await freePorts(1)
  await using data = await temporaryFolder()
  await writeFile(join(data.path, 'myid'), '1')
  const { secureClientPort: _, ...stores } = secure
  const config = { ...stores, dataDir: data.path, 'server.1': `127.0.0.1:1:2;;127.0.0.1:${port}` }
  await using _zookeeper = await startServer({ config })
  assert.ok(await isAdmitted(port!, { 'keyStore.location': servers.keyStore }))
})

test('with metricsProvider.httpsPort, only clients with a trusted certificate get the metrics', async () => {
  const [port] = await freePorts(1)
  const config = {
    'metricsProvider.className': prometheusProvider,
    'metricsProvider.httpHost': '127.0.0.1',
    'metricsProvider.httpsPort': port!,
    'metricsProvider.ssl.keyStore.location': servers.keyStore,
    'metricsProvider.ssl.trustStore.location': clients.trustStore,
  }
  await using ensemble = await Processes.configure(1, { config })
  ensemble.start(1)
  await until(async () => (await ensemble.mode(1)) !== null)
  const ask = (scheme: string, own = {}) =>
    askHttp(`${scheme}://127.0.0.1:${port}/metrics`, {
      timeoutMs: 30_000,
      agent: false,
      ...own,
      ca: servers.ca,
    })
  assert.match((await ask('https', clients)).body, /znode_count/)
  await assert.rejects(ask('https', servers))
  await assert.rejects(ask('https'))
  await assert.rejects(ask('http'))
  assert.equal(ensemble.output(1).match(/Started the Prometheus endpoint/g)?.length, 1)
})

test('the JVM’s flag for revocation checks, which 3.10 obeys, stops the start unless ssl.crl overrules it', async () => {
  const flagged = { ...secure, 'com.sun.net.ssl.checkRevocation': 'true' }
  await assert.rejects(startServer({ config: flagged }), /revoked certificates would be trusted/)
  await using quiet = await startServer({ config: { ...flagged, 'ssl.crl': 'false' } })
  assert.doesNotMatch(quiet.lines.join(''), /revoked/)
})
