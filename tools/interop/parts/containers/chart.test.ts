// Lints and renders the Helm chart without a cluster. With UPDATE=1, it rewrites the plain manifests.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { parseProperties } from '@vivarium/platform'
import { fetchPeer } from '../../peers.ts'
import { linesOf, pathOf } from '../../programs.ts'
import { helm, plainManifests, render } from './chart.ts'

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
  acls: [{ principal: 'User:billing', topic: 'orders', operations: ['Read'] }],
  quotas: [{ user: 'billing', limits: { producer_byte_rate: 1_048_576 } }],
  registry: { tls: true, authentication: true },
  dashboard: { users: { people: { anna: { role: 'read' } } } },
  mirror: { source: 'old:9092', sourceSecret: 'old-cluster', extraArgs: ['--acls'] },
  backup: { enabled: true, destination: 's3://backups/kafka', restore: { enabled: true } },
}

const nodePorts = { enabled: true, type: 'NodePort' }

/** Returns the variables of the container of a StatefulSet, a Deployment or a Job. */
function variablesOf(workload: {
  spec: { template: { spec: { containers: { env: { name: string; value?: string }[] }[] } } }
}) {
  return Object.fromEntries(
    workload.spec.template.spec.containers[0]!.env.map(({ name, value }) => [name, value]),
  )
}

/** Returns the resources of a release by `Kind/name`, without the hash that ends the name of a Job. */
async function resourcesOf(values: object, release?: string) {
  const resources = (await render(values, release)).map(document => document.toJS())
  return new Map(
    resources.map(resource => [
      `${resource.kind}/${resource.metadata.name.replace(/-[\da-f]{8}$/, '')}`,
      resource,
    ]),
  )
}

describe('the Helm chart', { skip }, () => {
  test('a source starts a mirror and its standby, which may reach the brokers', async () => {
    const resources = [...(await resourcesOf(everything)).values()]
    const { metadata, spec } = resources.find(resource => resource.metadata.name.endsWith('mirror'))
    assert.equal(spec.replicas, 2)
    assert.equal(
      spec.template.spec.containers[0].args.join(' '),
      'task run mirror --source=old:9092 --stay-alive --source-config=/etc/vivarium-source/client.properties --acls',
    )
    const policy = resources.find(({ kind }) => kind === 'NetworkPolicy')
    assert.ok(policy.spec.ingress[0].from[0].podSelector.matchExpressions[0].values.includes(metadata.name))
    assert.doesNotMatch([...(await resourcesOf({ mirror: null })).keys()].join(), /mirror/)
  })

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

  test('two Helm releases in one namespace share no resource', async () => {
    const [first, second] = await Promise.all([
      resourcesOf(everything, 'first'),
      resourcesOf(everything, 'second'),
    ])
    assert.deepEqual(
      [...first.keys()].filter(name => second.has(name)),
      [],
    )
  })

  test('rendering twice gives the same manifests', async () => {
    assert.deepEqual(await resourcesOf(everything), await resourcesOf(everything))
  })

  test('the change guard covers every workload, and the first Job may approve a new Secret for each', async () => {
    const resources = await resourcesOf(everything)
    const { resourceNames } = resources
      .get('Role/kafka-jobs')
      .rules.find((rule: { resources: string[] }) => rule.resources.includes('deployments'))
    for (const { kind, metadata } of resources.values()) {
      if (kind !== 'StatefulSet' && kind !== 'Deployment') continue
      assert.equal(metadata.annotations?.['vivarium/release'], 'kafka/vivarium', metadata.name)
      assert.ok([...resourceNames, 'kafka-zookeeper'].includes(metadata.name), metadata.name)
    }
  })

  test('every Job gets a new name when the image or a declaration changes, so that kubectl apply runs it', async () => {
    const names: string[] = []
    for (const values of [{}, { image: { tag: 'next' } }, { topics: everything.topics }])
      for (const { kind, metadata } of (await resourcesOf(values)).values())
        if (kind === 'Job') names.push(metadata.name)
    assert.equal(new Set(names).size, 9)
  })

  test('without brokers, the chart installs ZooKeeper, and a store for the monitor and the dashboard', async () => {
    const resources = await resourcesOf({ broker: { replicas: 0 } })
    assert.deepEqual([...resources.keys()].filter(name => /^(StatefulSet|Deployment)/.test(name)).sort(), [
      'Deployment/kafka-dashboard',
      'StatefulSet/kafka-monitor',
      'StatefulSet/kafka-store',
      'StatefulSet/kafka-zookeeper',
    ])
  })

  test('global.imageRegistry and global.imagePullSecrets apply to every pod', async () => {
    const global = {
      imageRegistry: 'mirror.example.com/hub',
      imagePullSecrets: ['first', { name: 'second' }],
    }
    for (const repository of [
      'team/vivarium',
      'example.com:5000/team/vivarium',
      'mirror.example.com/hub/team/vivarium',
    ])
      for (const { spec } of (await resourcesOf({ ...everything, global, image: { repository } })).values()) {
        const pod = (spec?.jobTemplate?.spec ?? spec)?.template?.spec ?? spec
        if (!pod?.containers) continue
        assert.equal(pod.containers[0].image, 'mirror.example.com/hub/team/vivarium:latest')
        assert.deepEqual(pod.imagePullSecrets, [{ name: 'first' }, { name: 'second' }])
      }
  })

  test('values that YAML reads as floats, booleans or lists reach the servers as they were written', async () => {
    const resources = await resourcesOf({
      zookeeper: {
        config: { forceSync: false, quorumListenOnAllIPs: false, '4lw.commands.whitelist': 'srvr, mntr' },
      },
      broker: {
        config: { 'log.flush.interval.messages': 2 ** 63, 'inter.broker.protocol.version': 3 },
        extraEnv: [{ name: 'LIMIT', value: 10_000_000 }],
      },
      topics: [
        { name: 'orders', config: { 'retention.ms': 2 ** 63, 'cleanup.policy': ['compact', 'delete'] } },
      ],
    })
    assert.equal(
      variablesOf(resources.get('StatefulSet/kafka-zookeeper')).ZOO_CFG_EXTRA,
      '4lw.commands.whitelist=srvr,mntr forceSync=no quorumListenOnAllIPs=false',
    )
    assert.partialDeepStrictEqual(variablesOf(resources.get('StatefulSet/kafka-broker')), {
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
      KAFKA_INTER_BROKER_PROTOCOL_VERSION: '3.0',
      LIMIT: '10000000',
    })
    const { topics } = JSON.parse(resources.get('ConfigMap/kafka-provision').data['provision.json'])
    assert.deepEqual(topics[0].config, {
      'retention.ms': '9223372036854775807',
      'cleanup.policy': 'compact,delete',
    })
  })

  test('the schema registry of a cluster with passwords demands a login, over TLS if there is a certificate', async () => {
    for (const [tls, listeners] of [
      [everything.tls, 'https://0.0.0.0:8081'],
      [{}, undefined],
    ] as const) {
      const closed = await resourcesOf({ ...everything, tls, registry: {} })
      const variables = variablesOf(closed.get('Deployment/kafka-registry'))
      assert.equal(variables.SCHEMA_REGISTRY_AUTHENTICATION_METHOD, 'BASIC')
      assert.equal(variables.SCHEMA_REGISTRY_LISTENERS, listeners)
      assert.match(variablesOf(closed.get('Job/kafka-resize')).VIVARIUM_RELEASE!, /"warnings":\[\]/)
    }
  })

  test('a registry that is opened explicitly stays as it was, and the first Job warns of that', async () => {
    for (const values of [everything, { tls: everything.tls }]) {
      const open = await resourcesOf({ ...values, registry: { authentication: false } })
      const variables = variablesOf(open.get('Deployment/kafka-registry'))
      assert.equal(variables.SCHEMA_REGISTRY_AUTHENTICATION_METHOD, 'NONE')
      assert.equal(variables.SCHEMA_REGISTRY_LISTENERS, undefined)
      assert.match(variablesOf(open.get('Job/kafka-resize')).VIVARIUM_RELEASE!, /schema registry is open/)
    }
  })

  test('values that would leave ZooKeeper or the registry open beside protected brokers are refused', async () => {
    const { tls, sasl } = everything
    const broker = { config: { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' } }
    const withoutRegistry = { tls, registry: { enabled: false } }
    for (const values of [
      { sasl },
      { broker },
      { sasl, tls, zookeeper: { config: { 'ssl.clientAuth': 'none' } } },
      { ...withoutRegistry, broker },
    ]) {
      await assert.rejects(render(values), /ZooKeeper .* Fix: set networkPolicy.enabled=true/)
      const closed = await resourcesOf({ ...values, networkPolicy: { enabled: true } })
      assert.equal(closed.get('NetworkPolicy/kafka-zookeeper').spec.ingress.length, 1, 'only its own pods')
    }
    await assert.rejects(render({ tls }), /schema registry has no logins/)
    const registry = { tls: true, config: { 'ssl.client.authentication': 'REQUIRED' } }
    for (const values of [
      { tls, sasl },
      { tls, registry },
      withoutRegistry,
      { tls: { ...tls, clientAuth: 'none' } },
    ])
      assert.ok((await resourcesOf(values)).has('StatefulSet/kafka-broker'))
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

  test('a single Helm value makes the chart install only the monitor and the dashboard', async () => {
    const resources = await resourcesOf({ existingCluster: { bootstrapServers: 'kafka.example.com:9092' } })
    const workloads = [...resources].filter(([, { spec }]) => spec?.template).map(([name]) => name)
    assert.deepEqual(workloads.sort(), [
      'Deployment/kafka-dashboard',
      'Job/kafka-resize',
      'StatefulSet/kafka-monitor',
    ])
  })

  test('large numbers, false and special characters in settings reach the broker unchanged', async () => {
    const config = { 'log.retention.bytes': 1e12, 'delete.topic.enable': false, 'a_b-c': '$(POD): "x" #' }
    const resources = await resourcesOf({ broker: { config } })
    assert.partialDeepStrictEqual(variablesOf(resources.get('StatefulSet/kafka-broker')), {
      KAFKA_LOG_RETENTION_BYTES: '1000000000000',
      KAFKA_DELETE_TOPIC_ENABLE: 'false',
      KAFKA_A__B___C: '$$(POD): "x" #',
    })
  })

  test('backslashes in a setting survive the properties file that the image writes', async () => {
    const rule = String.raw`RULE:^CN=(\w+)\.example$/x/`
    const resources = await resourcesOf({ broker: { config: { rule } } })
    const expanded = variablesOf(resources.get('StatefulSet/kafka-broker')).KAFKA_RULE!.replaceAll('$$', '$')
    assert.equal(parseProperties(`rule=${expanded}`, 'broker.conf').get('rule')?.value, rule)
  })

  test('thirty brokers, 2,000 topics and the longest name stay within the limits of Kubernetes and Linux', async () => {
    const topics = Array.from({ length: 2_000 }, (_, index) => ({
      name: `orders-${index}`,
      partitions: 12,
      config: { 'cleanup.policy': 'compact' },
    }))
    const resources = await resourcesOf({ ...everything, broker: { replicas: 30 }, topics }, 'x'.repeat(40))
    const maxNameLengths: Record<string, number> = { StatefulSet: 52, CronJob: 52, Job: 63, Service: 63 }
    for (const [name, resource] of resources) {
      assert.ok(resource.metadata.name.length <= (maxNameLengths[resource.kind] ?? 253), name)
      if (resource.spec?.template) assert.ok(JSON.stringify(variablesOf(resource)).length < 128 * 1024, name)
    }
  })

  test('the monitor’s grace period for restarts is longer than the DNS cache time, even if other monitor settings are given', async () => {
    const resources = await resourcesOf({ monitor: { config: { canary: true } } })
    const { CONFIG_EXTRA } = variablesOf(resources.get('StatefulSet/kafka-monitor'))
    assert.deepEqual(JSON.parse(CONFIG_EXTRA!), { canary: true, restartSeconds: 120 })
  })

  test('a Helm rollback drains brokers even if draining is disabled for upgrades', async () => {
    const resources = await resourcesOf({ broker: { drainOnScaleDown: false, rebalanceOnScaleUp: false } })
    const jobs = [...resources.values()].filter(({ kind }) => kind === 'Job')
    const hooks = jobs.map(({ metadata }) => metadata.annotations['helm.sh/hook'])
    assert.deepEqual(hooks, ['pre-install,pre-upgrade,pre-rollback', 'post-install,post-upgrade'])
  })

  test('all brokers can advertise one host, which the certificate then covers', async () => {
    for (const [host, field] of Object.entries({ localhost: 'dnsNames', '192.0.2.7': 'ipAddresses' })) {
      const resources = await resourcesOf({
        registry: { enabled: false },
        tls: everything.tls,
        external: { ...nodePorts, host },
      })
      const { KAFKA_ADVERTISED_LISTENERS } = variablesOf(resources.get('StatefulSet/kafka-broker'))
      assert.equal(KAFKA_ADVERTISED_LISTENERS!.split(',')[1], `EXTERNAL://${host}:{30094+id}`)
      assert.ok(resources.get('Certificate/kafka-tls').spec[field].includes(host))
    }
  })

  test('the options for load balancers, sidecars, super users and backups reach their resources', async () => {
    const service = { loadBalancerClass: 'example.com/internal', externalTrafficPolicy: 'Local' }
    const initContainers = [{ name: 'proxy', image: 'proxy', restartPolicy: 'Always' }]
    const resources = await resourcesOf({
      ...everything,
      external: { ...everything.external, ...service },
      broker: { initContainers, config: { 'super.users': 'User:admin;User:ops' } },
      backup: { ...everything.backup, timeZone: 'Europe/Berlin' },
    })
    assert.partialDeepStrictEqual(resources.get('Service/kafka-broker-0-external').spec, service)
    assert.deepEqual(
      resources.get('StatefulSet/kafka-broker').spec.template.spec.initContainers,
      initContainers,
    )
    assert.match(variablesOf(resources.get('Deployment/kafka-dashboard')).CONFIG_EXTRA!, /"User:ops"/)
    assert.partialDeepStrictEqual(resources.get('CronJob/kafka-backup').spec, {
      timeZone: 'Europe/Berlin',
      jobTemplate: { spec: { activeDeadlineSeconds: 82_800 } },
    })
  })

  test('the network policy admits every pod of the release', async () => {
    const resources = await resourcesOf(everything)
    const [ownPods] = resources.get('NetworkPolicy/kafka-broker').spec.ingress[0].from
    for (const [name, { spec }] of resources) {
      const pod = spec?.template ?? spec?.jobTemplate?.spec.template
      if (pod)
        assert.ok(ownPods.podSelector.matchExpressions[0].values.includes(pod.metadata.labels.app), name)
    }
  })

  test('by default, the network policy lets only pods of the same Helm release connect to ZooKeeper', async () => {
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
      [{ broker: { replicas: -1 } }, /broker.replicas/],
      [{ broker: { replicas: 0 }, topics: everything.topics }, /topics needs brokers/],
      [{ acls: everything.acls }, /sasl.authorization=true/],
      [{ registry: { tls: true } }, /registry.tls needs a certificate/],
      [{ registry: { authentication: true } }, /sasl.enabled=true/],
      [
        { broker: { config: { 'log.retention.bytes': 2 ** 60 } } },
        /would round the value of log.retention.bytes/,
      ],
      [{ zookeeper: { replicas: 2 } }, /zookeeper.replicas/],
      [{ broker: { config: { 'log.dirs': '/tmp' } } }, /broker.config has log.dirs/],
      [{ sasl: { users: everything.sasl.users } }, /sasl.enabled=true/],
      [{ external: { enabled: true } }, /external.domain/],
      [{ backup: { enabled: true } }, /backup.destination/],
      [{ topics: [{ name: 'orders', replicationFactor: 4 }] }, /orders has replicationFactor 4/],
      [{ commonLabels: { app: 'mine' } }, /sets the label app/],
      [{ fullnameOverride: 'x'.repeat(41) }, /at most 40/],
      [{ broker: { config: null } }, /broker.*missing property 'config'/],
      [{ tls: null }, /missing property 'tls'/],
      [{ image: { tag: null } }, /missing property 'tag'/],
      [{ broker: { config: { 'transaction.state.log.min.isr': 4 } } }, /min.isr=4, but broker.replicas is 3/],
      [
        { external: { ...nodePorts, loadBalancerSourceRanges: ['10.0.0.0/8'] } },
        /does not apply to node ports/,
      ],
      [{ external: { ...everything.external, host: 'localhost' } }, /exclude each other/],
      [{ external: nodePorts, tls: everything.tls }, /which the certificate lacks/],
      [
        { monitor: { alertsSecret: 'alerts', alerts: { receivers: [{}] } } },
        /replaces all of monitor.alerts/,
      ],
      [{ backup: { restore: { enabled: true } } }, /backup.destination/],
    ]
    for (const [values, message] of refusals) await assert.rejects(render(values), message)
  })
})
