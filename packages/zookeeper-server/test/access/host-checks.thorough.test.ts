import assert from 'node:assert/strict'
import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { withTls } from '@vivarium/platform'
import { makeCertificate } from '@vivarium/platform/certificates'
import { nodeNetwork } from '@vivarium/platform/node'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { Processes } from '../../../test-support/src/quorum-processes.ts'
import { until } from '../../../test-support/src/until.ts'
import { missingChecks } from '../../src/tls-settings.ts'

const times = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
const authority = makeCertificate({ name: 'authority', ...times })
const member = makeCertificate({ name: 'member', hosts: ['127.0.0.1'], authority, ...times })
/** Its name does not match the server lines, but resolves to the address from which it connects. */
const named = makeCertificate({ name: 'named', hosts: ['localhost'], authority, ...times })
const application = makeCertificate({ name: 'app', hosts: ['127.0.0.9'], authority, ...times })
type Issued = typeof member

const tlsOf = ({ key, certificate }: Issued) => ({
  key,
  certificates: [certificate],
  trusted: [authority.certificate],
  versions: [],
  ciphers: [],
  checksHost: true,
})

/** Configures server 1 as the only voter, and the others as observers that server 1 does not list. */
async function ensembleOf(certificates: readonly Issued[], settings: Record<string, string>) {
  const config = { sslQuorum: 'true', standaloneEnabled: 'false', ...settings }
  const { length } = certificates
  const ensemble = await Processes.configure(length, { observers: length - 1, config })
  const trusted = join(ensemble.folder, 'trusted.pem')
  await writeFile(trusted, authority.certificate)
  for (const [index, { key, certificate }] of certificates.entries()) {
    const store = join(ensemble.folder, `${index + 1}.pem`)
    const file = join(ensemble.folder, `zoo${index + 1}.cfg`)
    await writeFile(store, key + certificate)
    if (index === 0) await writeFile(file, (await readFile(file, 'utf8')).replace(/^.*:observer$/gm, ''))
    for (const prefix of ['ssl.', 'ssl.quorum.'])
      await appendFile(file, `\n${prefix}keyStore.location=${store}\n${prefix}trustStore.location=${trusted}`)
  }
  return ensemble
}

const logged = (ensemble: Processes, id: number, pattern: RegExp) =>
  until(
    () => pattern.test(ensemble.output(id)),
    () => ensemble.output(id),
  )

/** Resolves when the server has closed a connection on which the client says nothing. */
async function closedFor(certificate: Issued, port: number): Promise<void> {
  const options = { timeoutMs: 30_000, tls: tlsOf(certificate) }
  const connection = await nodeNetwork.connect({ host: '127.0.0.1', port }, options)
  await new Promise(resolve => {
    connection.onClose = resolve
  })
}

test('by default, an observer needs a certificate for its own host', async () => {
  await using ensemble = await ensembleOf([member, named, application], {
    portUnification: 'true',
  })
  for (const id of [1, 2]) ensemble.start(id)
  await ensemble.serving([1, 2])
  const refusal = /Refused .*\(CN=app\) is not valid for the address 127.0.0.1.*Verification=false/g
  const refusals = () => ensemble.output(1).match(refusal)?.length ?? 0
  for (const [index, port] of ensemble.peerPorts(1).entries()) {
    await closedFor(application, port)
    await until(() => refusals() === index + 1, 'a refusal on each port')
  }
  ensemble.start(3)
  await until(() => refusals() > 2, 'the refusal of the observer')
  assert.equal(await ensemble.mode(3), null)
  assert.match(ensemble.output(1), /Using TLS encrypted quorum communication/)
})

test('without clientHostnameVerification, such an observer is admitted, and clients can be checked too', async () => {
  await using ensemble = await ensembleOf([member, application], {
    'client.portUnification': 'true',
    'ssl.clientHostnameVerification': 'true',
    'ssl.quorum.clientHostnameVerification': 'false',
  })
  for (const id of [1, 2]) ensemble.start(id)
  await ensemble.serving([1, 2])
  await closedFor(application, ensemble.port(1))
  await logged(ensemble, 1, /Refused .*CN=app.* set ssl.clientHostnameVerification=false/)
  const network = withTls(nodeNetwork, { client: () => tlsOf(named) })
  await using client = await ZooKeeper.connect(`127.0.0.1:${ensemble.port(1)}`, { network })
  await client.create('/admitted')
})

test('the log names the fix if a server line has a host that the certificate lacks', async () => {
  await using ensemble = await ensembleOf([named, member], {})
  for (const id of [1, 2]) ensemble.start(id)
  await logged(ensemble, 2, /does not match the host name. Fix: .*ssl.quorum.hostnameVerification=false/)
})

test('a host check that is asked for in vain stops the start', () => {
  const key = 'ssl.quorum.clientHostnameVerification'
  const problemsOf = (settings: Record<string, string>) =>
    missingChecks(
      new Map(Object.entries(settings).map(([key, value]) => [key, { value, where: 'f' }])),
      'ssl.quorum.',
    ).join()
  assert.equal(problemsOf({ [key]: 'TRUE', 'ssl.hostnameVerification': 'false' }), '')
  assert.equal(problemsOf({ 'ssl.quorum.hostnameVerification': 'false' }), '')
  assert.match(problemsOf({ [key]: 'yes' }), /=yes is not a boolean/)
  assert.match(
    problemsOf({ [key]: 'true', 'ssl.quorum.hostnameVerification': 'false' }),
    /asks for a check that ssl.quorum.hostnameVerification=false turns off/,
  )
})
