// Lints and renders the Helm chart without a cluster. With UPDATE=1, it rewrites the plain manifests.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { helm, plainManifests, render } from './chart.ts'
import { fetchPeer } from './peers.ts'
import { linesOf, pathOf } from './programs.ts'

const downloadProblem = await fetchPeer('helm')
const skip = (await helm(['version'])).exitCode !== 0 && `Helm is not installed: ${downloadProblem}`

const everything = {
  tls: { certManager: { issuerRef: { name: 'authority', kind: 'ClusterIssuer' } } },
  sasl: { enabled: true, authorization: true, users: [{ name: 'billing', secretName: 'billing' }] },
  broker: { rack: { nodeLabel: 'rack' }, antiAffinity: 'required' },
  external: { enabled: true, domain: 'kafka.example.com' },
  networkPolicy: { enabled: true, metricsClients: [{ podSelector: { matchLabels: { app: 'prometheus' } } }] },
  metrics: { annotations: true, podMonitor: { enabled: true, labels: { release: 'prometheus' } } },
  topics: [{ name: 'orders' }],
  backup: { enabled: true, destination: 's3://backups/kafka' },
}

/** Returns the resources of a release by `Kind/name`. */
async function resourcesOf(values: object, release?: string) {
  const resources = (await render(values, release)).map(document => document.toJS())
  return new Map(resources.map(resource => [`${resource.kind}/${resource.metadata.name}`, resource]))
}

describe('the Helm chart', { skip }, () => {
  test('helm lint finds no problem with the defaults or with all features', async () => {
    for (const values of [{}, everything])
      linesOf(
        await helm(
          ['lint', '--strict', '--kube-version=1.34.0', '--values=-', 'deploy/helm'],
          JSON.stringify(values),
        ),
      )
  })

  test('the plain manifests are generated from the chart', async () => {
    for (const [name, text] of Object.entries(await plainManifests())) {
      const path = pathOf(`../../deploy/kubernetes/${name}`)
      if (process.env.UPDATE) writeFileSync(path, text)
      assert.equal(
        readFileSync(path, 'utf8'),
        text,
        `${name} is out of date. Fix: run this test with UPDATE=1`,
      )
    }
  })

  test('two releases in a namespace share no resource', async () => {
    const [first, second] = await Promise.all([
      resourcesOf(everything, 'first'),
      resourcesOf(everything, 'second'),
    ])
    assert.deepEqual(
      [...first.keys()].filter(name => second.has(name)),
      [],
    )
  })

  test('adding a broker changes neither a running pod nor the certificate', async () => {
    const three = await resourcesOf(everything)
    const four = await resourcesOf({ ...everything, broker: { ...everything.broker, replicas: 4 } })
    for (const [name, { kind, spec }] of three) {
      if (kind === 'StatefulSet' || kind === 'Deployment')
        assert.deepEqual(four.get(name).spec.template, spec.template)
      if (kind === 'Certificate') assert.deepEqual(four.get(name).spec, spec)
    }
    assert.ok(four.has('Service/kafka-broker-3-external'))
  })

  test('one value installs only the monitor and the dashboard', async () => {
    const resources = await resourcesOf({ existingCluster: { bootstrapServers: 'kafka.example.com:9092' } })
    const workloads = [...resources].filter(([, { spec }]) => spec?.template).map(([name]) => name)
    assert.deepEqual(workloads.sort(), ['Deployment/kafka-dashboard', 'StatefulSet/kafka-monitor'])
  })

  test('large numbers, false and special characters in settings reach the broker unchanged', async () => {
    const config = { 'log.retention.bytes': 1e12, 'delete.topic.enable': false, 'a_b-c': '$(POD): "x" #' }
    const { spec } = (await resourcesOf({ broker: { config } })).get('StatefulSet/kafka-broker')
    const variables: { name: string; value: string }[] = spec.template.spec.containers[0].env
    assert.partialDeepStrictEqual(Object.fromEntries(variables.map(({ name, value }) => [name, value])), {
      KAFKA_LOG_RETENTION_BYTES: '1000000000000',
      KAFKA_DELETE_TOPIC_ENABLE: 'false',
      KAFKA_A__B___C: '$$(POD): "x" #',
    })
  })

  test('the network policy admits only the release to ZooKeeper by default', async () => {
    const { spec } = (await resourcesOf({ networkPolicy: { enabled: true } })).get(
      'NetworkPolicy/kafka-zookeeper',
    )
    assert.equal(spec.ingress.length, 1)
    assert.ok(spec.ingress[0].from[0].podSelector.matchExpressions[0].values.includes('kafka-broker'))
  })

  test('the certificate covers the servers, and the PodMonitor names a port of the servers', async () => {
    const resources = await resourcesOf(everything)
    const { dnsNames } = resources.get('Certificate/kafka-tls').spec
    const [{ port }] = resources.get('PodMonitor/kafka-metrics').spec.podMetricsEndpoints
    for (const name of ['kafka-zookeeper', 'kafka-broker']) {
      assert.ok(dnsNames.includes(`*.${name}.streaming.svc.cluster.local`))
      const { ports } = resources.get(`StatefulSet/${name}`).spec.template.spec.containers[0]
      assert.partialDeepStrictEqual(ports, [{ name: port, containerPort: 8080 }])
    }
  })

  test('invalid values are refused with the name of the value', async () => {
    const refusals: [object, RegExp][] = [
      [{ brokers: { replicas: 4 } }, /brokers/],
      [{ broker: { replicas: 0 } }, /broker.replicas/],
      [{ zookeeper: { replicas: 2 } }, /zookeeper.replicas/],
      [{ broker: { config: { 'log.dirs': '/tmp' } } }, /broker.config has log.dirs/],
      [{ sasl: { users: everything.sasl.users } }, /sasl.enabled=true/],
      [{ external: { enabled: true } }, /external.domain/],
      [{ backup: { enabled: true } }, /backup.destination/],
      [{ topics: [{ name: 'orders', replicationFactor: 4 }] }, /orders has replicationFactor 4/],
      [{ commonLabels: { app: 'mine' } }, /sets the label app/],
      [{ fullnameOverride: 'x'.repeat(41) }, /at most 40/],
    ]
    for (const [values, message] of refusals) await assert.rejects(render(values), message)
  })
})
