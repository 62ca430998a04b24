import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from 'node:tls'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { type Clock, createLog } from '@vivarium/platform'
import { makeCertificate } from '@vivarium/platform/certificates'
import { formatProperties } from '@vivarium/platform/internal'
import { contextOptions, nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { until } from '../../test-support/src/until.ts'
import { readSettings, SchemaRegistryServer } from '../src/index.ts'

const validity = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
const authority = makeCertificate({ name: 'authority', ...validity })

function keyStore(name: string): string {
  const { key, certificate } = makeCertificate({ name, hosts: ['127.0.0.1'], authority, ...validity })
  return key + certificate
}

test('the registry uses renewed certificates for client and broker connections, and ignores invalid certificate files', async () => {
  await using cluster = await startCluster({ secure: true })
  await using folder = await temporaryFolder()
  const { username, password, ca } = cluster.access!
  const file = async (name: string, text: string) => {
    await nodeDisk.replaceFile(join(folder.path, name), text)
    return join(folder.path, name)
  }
  const path = join(folder.path, 'schema-registry.properties')
  const properties = formatProperties({
    listeners: 'https://127.0.0.1:0',
    'authentication.method': 'BASIC',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': await file('own.pem', keyStore('first')),
    'kafkastore.bootstrap.servers': cluster.bootstrapServers.join(','),
    'kafkastore.security.protocol': 'SASL_SSL',
    'kafkastore.sasl.mechanism': 'PLAIN',
    'kafkastore.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="${username}" password="${password}";`,
    'kafkastore.ssl.truststore.type': 'PEM',
    'kafkastore.ssl.truststore.location': await file('ca.pem', ca),
  })
  await writeFile(path, properties)
  const { settings } = await readSettings(nodeDisk, path, contextOptions)
  const lines: string[] = []
  const log = createLog({
    layout: ({ message }) => message,
    sink: line => lines.push(line),
    wallMs: nodeClock.wallMs,
  })
  const clock: Clock = { ...nodeClock, every: (ms, task) => nodeClock.every(Math.min(ms, 100), task) }
  await using registry = new SchemaRegistryServer(settings, {
    clock,
    log,
    network: nodeNetwork,
    random: nodeRandom,
  })
  const url = new URL((await registry.start())[0]!)
  const replace = async (name: string, text: string, message: string) => {
    lines.length = 0
    await file(name, text)
    await until(() => lines.some(line => line.includes(message)))
  }
  const presented = async () => {
    const socket = connect({ host: url.hostname, port: Number(url.port), ca: authority.certificate })
    await once(socket, 'secureConnect')
    const { CN } = socket.getPeerCertificate().subject
    socket.destroy()
    return CN
  }
  // The registry checks a login over a new connection to the brokers.
  const logIn = async () => {
    const client = new RegistryClient(`https://${username}:${password}@${url.host}`, {
      ca: authority.certificate,
    })
    return client.subjects()
  }

  await replace('own.pem', 'half a file', 'The old certificates stay in use')
  assert.equal(await presented(), 'first')
  await replace('own.pem', keyStore('second'), 'The key stores have changed')
  assert.equal(await presented(), 'second')
  await replace('ca.pem', authority.certificate, 'The key stores have changed')
  await assert.rejects(logIn(), /certificate/)
  await replace('ca.pem', ca, 'The key stores have changed')
  assert.deepEqual(await logIn(), [])
})
