// Replaces the CA and all certificates of a running cluster.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { makeCertificate } from '@vivarium/platform/certificates'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  type ClusterProtection,
  certify,
} from '../../../../packages/broker/src/security/protected-cluster.ts'
import { ownCertificates } from '../../../../packages/cli/src/commands/up/protection.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { get } from '../../site/definitions.ts'
import { type Deployment, deploy } from '../../site/deploy.ts'
import { files } from '../../site/protection.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'
import { kubernetesWorkloads } from '../../site/workloads.ts'

const skip = becomeOperator()
const timeoutMs = 120_000
const ports = { zookeeper: 8080, broker: 8080, registry: 8081, monitor: 9080, dashboard: 8080 }
type Role = keyof typeof ports
const roles = Object.keys(ports) as Role[]

/** Each CA has its own name, by which TLS finds the issuer of a certificate. */
function newAuthority(name: string): Promise<ClusterProtection> {
  const names = new Set(kubernetesWorkloads(3, {}).flatMap(one => one.names))
  // Brokers refuse a certificate that lacks a name of the previous one.
  for (const more of ['host1', 'host2', 'host3', 'localhost', '127.0.0.1']) names.add(more)
  const { certificate, key } = makeCertificate({
    name,
    from: new Date(0),
    until: new Date(Date.now() + 86_400_000),
  })
  const passwords = { adminPassword: '', brokerPassword: '' }
  return certify({ authority: certificate, authorityKey: key, ...passwords }, [...names], Date.now())
}

interface Rotation {
  site: NamespaceSite
  deployment: Deployment
  old: ClusterProtection
}

/**
 * Trusts both CAs, replaces the certificates, and drops the old CA, while requests on new connections go to
 * every process.
 */
async function rotate({ site, deployment, old }: Rotation): Promise<number> {
  const next = await newAuthority('next')
  const both = old.authority + next.authority
  let tls = { ...ownCertificates(old), ca: both }
  const page = (role: Role, host: string, path: string) =>
    get(host, ports[role], path, { ...tls, auth: `admin:${old.adminPassword}` })
  let rounds = 0
  const useAll = async () => {
    await using cluster = new Cluster({ ...deployment.client, tls })
    if (rounds++ === 0)
      await new Admin(cluster).createTopics([{ name: 'orders', partitions: 3, replicationFactor: 3 }])
    await using producer = new Producer(cluster)
    await producer.send([0, 1, 2].map(partition => ({ topic: 'orders', partition, value: 'x' })))
    for (const connect of deployment.zookeeperConnect.split(',')) {
      await using zookeeper = new ZooKeeper({ connect, tls })
      await zookeeper.sync('/')
    }
    for (const role of roles)
      for (const { hostname } of deployment.all(role)) {
        const { status, body } = await page(role, hostname, role === 'registry' ? '/subjects' : '/health')
        assert.ok(status === 200 || (role === 'dashboard' && status !== 0), `${hostname}: ${status} ${body}`)
      }
  }
  const replace = async (path: string, text: string) => {
    for (const host of site.hosts) host.write(path, text)
    // Every process reloads its files within ten seconds.
    for (const endMs = performance.now() + 20_000; performance.now() < endMs; ) await useAll()
  }
  await replace(files.authority, both)
  await replace(files.server, next.server.key + next.server.certificate)
  tls = ownCertificates(next)
  await replace(files.authority, next.authority)

  // Only new connections show that the processes also use the new certificates as clients.
  for (const server of [...deployment.all('zookeeper'), ...deployment.all('broker')]) {
    await server.stop()
    server.start()
    await until(
      async () => (await page('broker', server.hostname, '/ready')).status === 200,
      () => server.log,
      timeoutMs,
    )
  }
  await useAll()
  for (const { name, log } of roles.flatMap(deployment.all)) {
    assert.match(log, /new certificate/, name)
    assert.deepEqual(
      log.match(/^.*(certificate.* (rejected|refused)|rejected .*certificate|stays? in use).*$/gm),
      null,
      name,
    )
  }
  return rounds
}

test('the CA and all certificates are replaced without a restart or a failed request', { skip }, async t => {
  await using site = await NamespaceSite.start()
  const deployment = await deploy(site, 'kubernetes', { secure: true })
  const rounds = await rotate({ site, deployment, old: deployment.protection! })
  t.diagnostic(`${rounds} rounds of requests`)
})
