// `vivarium doctor` names in one run everything in a file that would stop a server's start.
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeCertificate } from '@vivarium/platform/certificates'
import { formatProperties } from '@vivarium/platform/internal'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { examineConfiguration } from '../src/commands/doctor/configuration.ts'

/** Examines a file. `settingsFor` gets its folder, and a key store for `host`. */
async function findingsOf(
  host: string,
  settingsFor: (folder: string, store: string) => Record<string, string>,
) {
  await using folder = await temporaryFolder()
  const [path, store] = [join(folder.path, 'settings'), join(folder.path, 'store.pem')]
  const times = { from: new Date(0), until: new Date(4e12) }
  const authority = makeCertificate({ name: 'authority', ...times })
  const { key, certificate } = makeCertificate({ name: 'server', hosts: [host], authority, ...times })
  await writeFile(store, key + certificate)
  await writeFile(join(folder.path, 'myid'), '1')
  await writeFile(path, formatProperties(settingsFor(folder.path, store)))
  const findings = await examineConfiguration(path, { isRunning: true })
  return findings
    .flatMap(({ severity, subject, text }) => (subject === path ? `${severity} ${text}` : []))
    .join('\n')
}

const member = (more: Record<string, string>) => (dataDir: string, store: string) => ({
  dataDir,
  initLimit: '10',
  syncLimit: '5',
  clientPort: '2181',
  'server.1': '127.0.0.1:2888:3888',
  'server.2': '127.0.0.1:2889:3889',
  sslQuorum: 'true',
  quorumListenOnAllIPs: 'true',
  'ssl.quorum.keyStore.location': store,
  'ssl.quorum.trustStore.location': store,
  ...more,
})

test('doctor names all checks of a zoo.cfg that cannot be made', async () => {
  const more = { 'com.sun.net.ssl.checkRevocation': 'true', 'ssl.quorum.clientHostnameVerification': 'yes' }
  assert.match(
    await findingsOf('127.0.0.1', member(more)),
    /^problem .*checkRevocation.*\nproblem .*Verification=yes/,
  )
})

test('doctor warns of a member’s certificate that the other members would refuse', async () => {
  assert.match(
    await findingsOf('app.example', member({})),
    /^warning .*valid for no host in the server lines/m,
  )
  assert.doesNotMatch(await findingsOf('127.0.0.1', member({})), /^problem|no host/m)
})

test('doctor names a registry that would lend out its certificate', async () => {
  const registry = (more: Record<string, string>) => (_folder: string, store: string) => ({
    listeners: 'http://0.0.0.0:8081',
    'kafkastore.bootstrap.servers': '127.0.0.1:9092',
    'kafkastore.security.protocol': 'SSL',
    'kafkastore.ssl.keystore.type': 'PEM',
    'kafkastore.ssl.keystore.location': store,
    ...more,
  })
  assert.match(await findingsOf('registry', registry({})), /^problem authentication\.method is missing/)
  assert.equal(
    await findingsOf('registry', registry({ 'authentication.method': 'NONE' })),
    'ok all settings are valid',
  )
})
