// An OAuth provider whose certificate comes from a company's own CA, as brokers, tools and the monitor see it.
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { Cluster } from '@vivarium/kafka-client'
import { makeCertificate } from '@vivarium/platform/certificates'
import { askHttp, askProvider, readProviderTls } from '@vivarium/platform/internal'
import { nodeDisk } from '@vivarium/platform/node'
import { kafkaClient, clientSecurity as monitorSecurity } from '../../monitor/src/client-settings.ts'
import { startServer, temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { OAuthProvider } from '../../test-support/src/oauth-provider.ts'
import { examineConfiguration } from '../src/commands/doctor/configuration.ts'
import { clientSecurity } from '../src/kafka-tools/client-security.ts'
import { kafkaSettings } from '../src/watched-access.ts'

const parts = new AsyncDisposableStack()
after(() => parts.disposeAsync())
const folder = parts.use(await temporaryFolder())
const times = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
const [company, other] = [
  makeCertificate({ name: 'company', ...times }),
  makeCertificate({ name: 'other', ...times }),
]
const { key, certificate: cert } = makeCertificate({
  name: 'login',
  hosts: ['127.0.0.1'],
  authority: company,
  ...times,
})
const provider = parts.use(await OAuthProvider.start({ app: 'a', broker: 'b' }, { key, cert }))

async function file(name: string, text: string): Promise<string> {
  await writeFile(join(folder.path, name), text)
  return join(folder.path, name)
}
const [companyStore, otherStore] = [
  await file('company.pem', company.certificate),
  await file('other.pem', other.certificate),
]
const module = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required'
const trusting = (store: string) => `ssl.truststore.location="${store}" ssl.truststore.type="PEM"`
const toolProperties = (options: string) =>
  new Map([
    ['security.protocol', 'SASL_PLAINTEXT'],
    ['sasl.mechanism', 'OAUTHBEARER'],
    ['sasl.oauthbearer.token.endpoint.url', `${provider.url}/tokens`],
    ['sasl.jaas.config', `${module} clientId="app" clientSecret="a" ${options};`],
  ])

test('brokers, tools and the monitor trust the store in their JAAS options, and the log names an unknown CA', async () => {
  await using cluster = await InspectableCluster.start(1, [
    'listeners=PLAINTEXT://127.0.0.1:0,TRUSTING://127.0.0.1:0,BARE://127.0.0.1:0',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TRUSTING:SASL_PLAINTEXT,BARE:SASL_PLAINTEXT',
    'inter.broker.listener.name=TRUSTING',
    'sasl.enabled.mechanisms=OAUTHBEARER',
    'sasl.mechanism.inter.broker.protocol=OAUTHBEARER',
    `sasl.oauthbearer.token.endpoint.url=${provider.url}/tokens`,
    `listener.name.trusting.oauthbearer.sasl.jaas.config=${module} clientId="broker" clientSecret="b" ${trusting(companyStore)};`,
    ...provider.brokerSettings,
    'listener.name.bare.sasl.oauthbearer.expected.audience=',
    'listener.name.bare.sasl.oauthbearer.allow.unverified.audience=true',
  ])
  const logIn = async (listener: string, security: object) => {
    const { host, port } = cluster.brokers.get(0)!.metadata.broker(0, listener)!
    await using client = new Cluster({ bootstrapServers: `${host}:${port}`, ...security })
    await client.topic('orders')
  }
  await cluster.createTopic('orders')
  const properties = toolProperties(trusting(companyStore))
  await logIn('TRUSTING', await clientSecurity(properties))
  const written = JSON.stringify(await kafkaSettings(properties))
  await logIn('TRUSTING', monitorSecurity(kafkaClient.parse(JSON.parse(written))))
  // A refusal would end Java's clients. They retry if the connection just closes.
  await assert.rejects(logIn('BARE', { ...(await clientSecurity(properties)), retryForMs: 0 }), {
    isRetriable: true,
  })
  assert.match(
    cluster.log(),
    /WARN Cannot fetch .* not trusted \(unable to verify.*ssl\.truststore\.location/,
  )
  await assert.rejects(askHttp(`${provider.url}/keys`, { timeoutMs: 30_000 }), /unable to verify/)
})

/** Resolves to the status of a request for the keys. */
async function ask(url: string, options: Record<string, string>, jvmStore?: string): Promise<number> {
  const flags = jvmStore === undefined ? {} : { trustStore: jvmStore, trustStoreType: 'PEM' }
  const { tls } = await readProviderTls(
    url,
    {
      options: new Map(Object.entries(options).map(([name, value]) => [`ssl.${name}`, value])),
      where: 'test',
    },
    new Map(
      Object.entries(flags).map(([name, value]) => [`javax.net.ssl.${name}`, { value, where: 'test' }]),
    ),
    path => nodeDisk.readFile(path),
  )
  return (
    await askProvider(`${url}/keys`, { method: 'GET', headers: {}, timeoutMs: 30_000, maxBytes: 10_000 }, tls)
  ).status
}
const storeOf = (path: string) => ({ 'truststore.location': path, 'truststore.type': 'PEM' })

test('the JVM’s trust store adds to the default CAs, and only a JAAS option replaces them', async t => {
  assert.equal(await ask(provider.url, {}, companyStore), 200)
  await assert.rejects(ask(provider.url, {}, otherStore), /not trusted/)
  await assert.rejects(ask(provider.url, storeOf(otherStore), companyStore), /not trusted/)
  const defaults = getCACertificates()
  t.after(() => setDefaultCACertificates(defaults))
  setDefaultCACertificates([company.certificate])
  for (const jvmStore of [undefined, otherStore, await file('damaged.pem', 'nothing')])
    assert.equal(await ask(provider.url, {}, jvmStore), 200)
  await assert.rejects(ask(provider.url, storeOf(otherStore)), /not trusted/)
})

test('the JVM’s flag for revocation checks is refused for an https provider', async () => {
  const read = (value: string) => {
    const flags = new Map([['com.sun.net.ssl.checkRevocation', { value, where: 'KAFKA_OPTS' }]])
    return readProviderTls(provider.url, { options: undefined, where: 'test' }, flags, nodeDisk.readFile)
  }
  await assert.rejects(read('true'), /KAFKA_OPTS.*revoked certificates would be trusted/)
  assert.deepEqual(await read('false'), { tls: {}, warnings: [] })
})

test('a provider that demands a certificate gets that of the key store in the JAAS options', async () => {
  using strict = await OAuthProvider.start({}, { key, cert, ca: company.certificate, requestCert: true })
  const own = { 'keystore.location': await file('own.pem', key + cert), 'keystore.type': 'PEM' }
  assert.equal(await ask(strict.url, { ...storeOf(companyStore), ...own }), 200)
  await assert.rejects(ask(strict.url, storeOf(companyStore)))
})

test('doctor names a missing audience or issuer, and a store that cannot be read', async () => {
  await using zookeeper = await startServer()
  const findings = async (...lines: string[]) => {
    const base = [
      'broker.id=1',
      `log.dirs=${join(folder.path, 'logs')}`,
      `zookeeper.connect=127.0.0.1:${zookeeper.port}`,
      'listeners=PLAINTEXT://127.0.0.1:0,LOGIN://127.0.0.1:0',
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms=OAUTHBEARER',
      `sasl.oauthbearer.jwks.endpoint.url=${provider.url}/keys`,
    ]
    const all = await examineConfiguration(await file('server.properties', [...base, ...lines].join('\n')), {
      isRunning: true,
    })
    return all.map(({ severity, text }) => `${severity} ${text}`).join('\n')
  }
  for (const claim of ['audience', 'issuer']) {
    const [expected, allow] = [
      `sasl.oauthbearer.expected.${claim}`,
      `sasl.oauthbearer.allow.unverified.${claim}`,
    ]
    assert.match(await findings(), new RegExp(`^problem ${expected} is missing, so the listener LOGIN`, 'm'))
    for (const line of [`${expected}=kafka`, `listener.name.login.${expected}=kafka`, `${allow}=true`])
      assert.doesNotMatch(await findings(line), new RegExp(claim))
  }
  const missing = `listener.name.login.oauthbearer.sasl.jaas.config=${module} ${trusting('missing.pem')};`
  assert.match(await findings(missing), /^problem .*JAAS option ssl\.truststore\.location.*does not exist/m)
  const validator = 'listener.name.login.oauthbearer.sasl.oauthbearer.jwt.validator.class'
  const all = await findings(`${validator}=com.example.Scopes`)
  assert.match(all, /^problem .*validator\.class=com.*\nproblem .*audience.*\nproblem .*issuer/)
  const apaches = 'org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator'
  assert.doesNotMatch(await findings(`${validator}=${apaches}`), /^problem .*validator/m)
})
