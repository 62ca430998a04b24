import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from 'node:tls'
import { describeConfigs, errorCode, incrementalAlterConfigs } from '@vivarium/kafka-protocol'
import type { TlsIdentity } from '@vivarium/platform'
import { type Certified, makeCertificate } from '@vivarium/platform/certificates'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { replacementProblem } from '../../src/security/replaced-identity.ts'

const timeoutMs = 15_000
const [brokerResource, loggerResource] = [4, 8]
const lifetime = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
const authority = makeCertificate({ name: 'authority', ...lifetime })

/** A broker with a listener `TLS`, whose certificate names `first`. */
async function startCluster(settings: readonly string[]): Promise<InspectableCluster> {
  const first = makeCertificate({ name: 'first', ...lifetime })
  const pem = (first.key + first.certificate).replaceAll('\n', '\\n')
  return await InspectableCluster.start(1, [
    'listeners=PLAINTEXT://127.0.0.1:0,TLS://127.0.0.1:0',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL',
    'ssl.keystore.type=PEM',
    `ssl.keystore.key=${pem}`,
    ...settings,
  ])
}

async function alter(
  cluster: InspectableCluster,
  changes: Record<string, string>,
  { type = brokerResource, name = '0' } = {},
) {
  const configs = Object.entries(changes).map(([key, value]) => ({ name: key, configOperation: 0, value }))
  const body = { resources: [{ resourceType: type, resourceName: name, configs }], validateOnly: false }
  const { responses } = await cluster.client.requestTo(cluster.address(0), incrementalAlterConfigs, 1, body, {
    timeoutMs,
  })
  return responses[0]!
}

/** The name in the certificate that the listener shows. */
async function certificateName(cluster: InspectableCluster): Promise<string> {
  const { host, port } = cluster.brokers.get(0)!.metadata.broker(0, 'TLS')!
  const socket = connect({ host, port, rejectUnauthorized: false })
  await new Promise((resolve, reject) => socket.once('secureConnect', resolve).once('error', reject))
  const { CN } = socket.getPeerCertificate().subject
  socket.destroy()
  return String(CN)
}

test('the key store of a listener is replaced while the broker runs, and its password stays secret', async () => {
  await using cluster = await startCluster(['password.encoder.secret=old', 'ssl.allow.dn.changes=true'])
  assert.equal(await certificateName(cluster), 'first')
  // Everything is logged. Brokers once wrote passwords of requests to their logs (CVE-2026-33558).
  await alter(cluster, { root: 'TRACE' }, { type: loggerResource })

  const second = makeCertificate({ name: 'second', ...lifetime })
  const key = 'listener.name.tls.ssl.keystore.key'
  const replaced = await alter(cluster, { [key]: second.key + second.certificate })
  assert.equal(replaced.errorCode, errorCode.NONE, replaced.errorMessage ?? '')
  await until(
    async () => (await certificateName(cluster)) === 'second',
    () => `the old certificate stays in use:\n${cluster.log()}`,
  )

  const secrets = [second.key.split('\n')[1]!, 'BEGIN PRIVATE KEY']
  const stored = (await cluster.brokers.get(0)!.zookeeper.read('/config/brokers/0'))!.data!.toString()
  const resources = [{ resourceType: brokerResource, resourceName: '0', configurationKeys: null }]
  const body = { resources, includeSynonyms: true }
  const described = await cluster.client.requestTo(cluster.address(0), describeConfigs, 4, body, {
    timeoutMs,
  })
  for (const text of [stored, JSON.stringify(described), cluster.log()])
    for (const secret of secrets) assert.ok(!text.includes(secret), 'a private key is readable')

  await cluster.stopBroker(0)
  await cluster.startBroker(0, ['password.encoder.secret=new', 'password.encoder.old.secret=old'])
  assert.equal(await certificateName(cluster), 'second')
  await cluster.stopBroker(0)
  await cluster.startBroker(0, ['password.encoder.secret=new'])
  assert.equal(await certificateName(cluster), 'second')
})

test('a key store that would not work is refused, and the old one stays in use', async () => {
  await using cluster = await startCluster(['password.encoder.secret=x', 'ssl.allow.dn.changes=true'])
  const broken = join(cluster.folder, 'broken.pem')
  await writeFile(broken, 'nothing')
  const refused = async (changes: Record<string, string>, resource?: { name: string }) => {
    const { errorCode: code, errorMessage } = await alter(cluster, changes, resource)
    assert.equal(code, errorCode.INVALID_REQUEST)
    return errorMessage!
  }
  const key = 'listener.name.tls.ssl.keystore.location'
  assert.match(await refused({ [key]: broken }), /listener\.name\.tls\.ssl\.keystore\.location/)
  assert.match(await refused({ [key]: broken }, { name: '' }), /only be updated per broker/)
  assert.match(await refused({ 'ssl.keystore.location': broken }), /only be updated per listener/)
  assert.match(await refused({ 'listener.name.other.ssl.keystore.location': broken }), /does not have/)
  assert.match(
    await refused({ 'listener.name.tls.ssl.client.auth': 'none' }),
    /cannot be updated dynamically/,
  )
  assert.equal(await certificateName(cluster), 'first')

  // A file that is damaged later does not prevent changes of other settings.
  const { key: privateKey, certificate } = makeCertificate({ name: 'second', ...lifetime })
  await writeFile(broken, privateKey + certificate)
  assert.equal((await alter(cluster, { [key]: broken })).errorCode, errorCode.NONE)
  await writeFile(broken, 'nothing')
  for (const name of ['0', ''])
    assert.equal((await alter(cluster, { 'log.retention.ms': '5000' }, { name })).errorCode, errorCode.NONE)
})

test('a certificate keeps its names unless the settings allow others, however it is replaced', async () => {
  await using cluster = await startCluster([])
  const key = 'listener.name.tls.ssl.keystore.location'
  const file = join(cluster.folder, 'broker.pem')
  const replaceBy = async (name: string, hosts: readonly string[]) => {
    const { key: privateKey, certificate } = makeCertificate({ name, hosts, authority, ...lifetime })
    await writeFile(file, privateKey + certificate)
  }
  const problem = async () => (await alter(cluster, { [key]: file })).errorMessage
  await replaceBy('other', [])
  assert.match((await problem())!, /has a certificate for CN=other instead of CN=first/)
  await replaceBy('FIRST', ['a.example', '127.0.0.1'])
  assert.equal(await problem(), null)
  await until(
    async () => (await certificateName(cluster)) === 'FIRST',
    () => `the old certificate stays in use:\n${cluster.log()}`,
  )

  // The setting is the same, but not the file. The broker reads it again whenever any setting changes.
  const lookAgain = (retentionMs: number) => alter(cluster, { 'log.retention.ms': `${retentionMs}` })
  await replaceBy('first', ['a.example'])
  await lookAgain(5000)
  await until(
    () => cluster.log().includes('lacks the subject alternative name IP Address:127.0.0.1'),
    () => `nothing is said about the new file:\n${cluster.log()}`,
  )
  assert.equal(await certificateName(cluster), 'FIRST')
  await cluster.stopBroker(0)
  await cluster.startBroker(0, ['listener.name.tls.ssl.allow.san.changes=true'])
  await replaceBy('First', [])
  await lookAgain(6000)
  await until(
    async () => (await certificateName(cluster)) === 'First',
    () => `the old certificate stays in use:\n${cluster.log()}`,
  )
})

test('without a secret for their encryption, brokers refuse passwords', async () => {
  await using cluster = await startCluster([])
  const { errorMessage } = await alter(cluster, { 'listener.name.tls.ssl.keystore.password': 'tea' })
  assert.match(errorMessage!, /set password\.encoder\.secret/)
})

test('brokers change to another CA only by trusting both for a while', () => {
  const other = makeCertificate({ name: 'other authority', ...lifetime })
  const store = (signer: Certified, ...trusted: Certified[]): TlsIdentity => ({
    key: null,
    certificates: [makeCertificate({ name: 'broker', authority: signer, ...lifetime }).certificate],
    trusted: trusted.map(({ certificate }) => certificate),
    versions: [],
    ciphers: [],
  })
  const steps = [
    store(authority, authority),
    store(authority, authority, other),
    store(other, authority, other),
    store(other, other),
  ] as const
  const isPossible = (now: TlsIdentity, next: TlsIdentity) =>
    replacementProblem(now, next, { distinguishedName: false, alternativeNames: false, authority: false }) ===
    null
  for (const [index, step] of steps.slice(1).entries()) assert.ok(isPossible(steps[index]!, step))
  assert.ok(!isPossible(steps[0], steps[2]))
  assert.ok(!isPossible(steps[1], steps[3]))
})

test('brokers whose CA has expired change to another one at once, if they trust it', () => {
  const past = { from: new Date(Date.now() - 2 * 86_400_000), until: lifetime.from }
  const expired = makeCertificate({ name: 'expired authority', ...past })
  const store = (signer: Certified, trusted: Certified): TlsIdentity => ({
    key: null,
    certificates: [makeCertificate({ name: 'broker', authority: signer, ...lifetime }).certificate],
    trusted: [trusted.certificate],
    versions: [],
    ciphers: [],
  })
  const allowed = { distinguishedName: false, alternativeNames: false, authority: false }
  const other = makeCertificate({ name: 'other authority', ...lifetime })
  assert.equal(replacementProblem(store(expired, expired), store(authority, authority), allowed), null)
  assert.notEqual(replacementProblem(store(expired, expired), store(other, authority), allowed), null)
})
