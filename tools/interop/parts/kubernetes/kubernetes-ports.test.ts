// Installs the chart with TLS, with SASL and with both on a real Kubernetes cluster, and tries every port of every pod.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { assertClosed, portsProgram } from '../../../../packages/test-support/src/open-ports.ts'
import { issueCertificate } from '../../engines/certificate.ts'
import { startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'

const skip = await prepareEngines('kubernetes', 'helm')

const one = { replicas: 1 }
const small = { zookeeper: one, broker: one, monitor: one, registry: one }
const tls = { existingSecret: 'vivarium-tls' }
const sasl = { enabled: true, authorization: true }
const releases = {
  tls: { tls, registry: { ...one, tls: true, config: { 'ssl.client.authentication': 'REQUIRED' } } },
  sasl: { sasl, networkPolicy: { enabled: true } },
  both: { tls, sasl },
}
const ports = {
  zookeeper: [2181, 8080, 9181],
  broker: [8080, 9092, 9181],
  registry: [8081],
  monitor: [9080],
  dashboard: [8080],
}

describe('the ports of a protected release', { skip }, () => {
  let sandbox: Sandbox

  before(async () => {
    sandbox = await startKubernetes()
  })
  after(() => sandbox?.[Symbol.asyncDispose]())

  for (const [namespace, values] of Object.entries(releases))
    test(`with ${namespace}, a client without credentials gets nothing but health and figures`, async () => {
      const release = new Release(sandbox, namespace, 'kafka')
      await release.createNamespace()
      const domain = `${namespace}.svc.cluster.local`
      const names = ['*.kafka-zookeeper', '*.kafka-broker', 'kafka-registry'].map(
        name => `DNS:${name}.${domain}`,
      )
      await issueCertificate(sandbox, names)
      await release.helm('install', { ...small, ...values })
      for (const [role, known] of Object.entries(ports)) {
        const { items } = JSON.parse(
          await sandbox.run(`kubectl get pods --selector app=kafka-${role} --output json`),
        )
        const program = portsProgram({ host: items[0].status.podIP })
        const output = await sandbox.run(`kubectl exec --stdin ${items[0].metadata.name} -- node`, program)
        const members = role === 'zookeeper' ? [2888, 3888].filter(port => output.includes(`"${port}"`)) : []
        // Without TLS, only the network policy closes ZooKeeper, and this cluster's network does not enforce policies.
        const behindPolicy = role === 'zookeeper' && !('tls' in values) ? [2181, 8080] : []
        assertClosed(
          output,
          [...known.filter(port => !behindPolicy.includes(port)), ...members],
          behindPolicy,
        )
        if (behindPolicy.length === 0) continue
        const { spec } = JSON.parse(
          await sandbox.run('kubectl get networkpolicy/kafka-zookeeper --output json'),
        )
        assert.equal(spec.ingress.length, 1, 'the policy admits only the pods of the release')
      }
      await sandbox.run('helm uninstall kafka --wait')
    })
})
