import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse, parseAllDocuments } from 'yaml'
import { planMonitor } from '../packages/container/src/services.ts'
import { parseAlertSettings } from '../packages/monitor/src/alerts/alert-settings.ts'

const read = (path: string) => readFileSync(`deploy/${path}`, 'utf8')
const resources = parseAllDocuments(read('kubernetes/vivarium.yaml')).map(document => document.toJS())

test('a broker gets half an hour to close its logs in every deployment', () => {
  for (const unit of ['vivarium-broker', 'vivarium-broker@'])
    assert.match(read(`systemd/${unit}.service`), /^TimeoutStopSec=30min$/m)
  const [, compose] = /^ {2}broker:\n((?: {4}.*\n)+)/m.exec(read('docker/compose.yaml'))!
  assert.match(compose!, /stop_grace_period: 30m$/m)
  assert.equal(resource('StatefulSet', 'broker').spec.template.spec.terminationGracePeriodSeconds, 1800)
})

test('containers restart after a reboot', () => {
  assert.match(read('docker/compose.yaml'), /^ {2}restart: unless-stopped$/m)
  assert.doesNotMatch(read('docker/compose.yaml'), /restart: on-failure/)
})

test('under systemd, each broker of a machine has its own settings, and runs as a single one does', () => {
  const [single, instance] = ['vivarium-broker', 'vivarium-broker@'].map(unit =>
    read(`systemd/${unit}.service`).replace(/^#.*\n/gm, ''),
  )
  const expected = single!
    .replace('Vivarium broker', 'Vivarium broker %i')
    .replace('server.properties', 'server-%i.properties')
    // Two brokers can share neither a port nor a spool.
    .replace(
      /^Environment=VIVARIUM_LOG_LISTEN=.*$/m,
      'Environment=VIVARIUM_LOG_SPOOL=log-spool-%i\nEnvironmentFile=-/etc/vivarium/server-%i.env',
    )
  assert.equal(instance, expected)
})

test('under systemd, a ZooKeeper server can write its dynamic configuration beside its zoo.cfg', () => {
  const unit = read('systemd/vivarium-zookeeper-server.service')
  const [, config] = /^ExecStart=.* (\S+)\/zoo\.cfg$/m.exec(unit)!
  assert.match(unit, new RegExp(`^ReadWritePaths=-?${config}$`, 'm'))
})

test('the monitor of a pod takes receivers from the manifest, and its queued alerts survive it', () => {
  parseAlertSettings(resource('ConfigMap', 'alerts').data['alerts.json'], 'alerts.json')
  const { template, volumeClaimTemplates } = resource('StatefulSet', 'monitor').spec
  assert.partialDeepStrictEqual(template.spec.containers[0].volumeMounts, [
    { name: 'data', mountPath: '/var/lib/vivarium' },
    { name: 'alerts', mountPath: '/etc/vivarium' },
  ])
  assert.equal(volumeClaimTemplates[0].metadata.name, 'data')
  assert.partialDeepStrictEqual(template.spec.volumes, [{ name: 'alerts', configMap: { name: 'alerts' } }])
})

test('the monitor of the compose file takes receivers from config/alerts.json, and keeps its queued alerts', () => {
  const [, monitor] = /^ {2}monitor:\n((?: {4}.*\n)+)/m.exec(read('docker/compose.yaml'))!
  assert.match(monitor!, /volumes: \[monitor:\/var\/lib\/vivarium, \.\.\/\.\.\/config:\/etc\/vivarium:ro\]/)
  parseAlertSettings(readFileSync('config/alerts.json', 'utf8'), 'config/alerts.json')
  assert.equal(monitorConfig().alertsFile, '/etc/vivarium/alerts.json')
})

test('the monitor of a container reads the metrics of every broker', () => {
  const { services } = parse(read('docker/compose.yaml'), { merge: true })
  assert.deepEqual(monitorConfig({ BROKER_METRICS: services.monitor.environment.BROKER_METRICS }).brokers, [
    { name: 'broker-0', metrics: 'http://broker:8080/metrics' },
  ])
  assert.deepEqual(monitorConfig({ BROKER_METRICS: variableOf('monitor', 'BROKER_METRICS') }).otherBrokers, {
    metrics: 'http://{host}:8080/metrics',
  })
})

test('a registry that demands a login passes the health check of Compose', () => {
  const { services } = parse(read('docker/compose.yaml'), { merge: true })
  assert.ok(!services.registry.healthcheck.test.includes('--fail'))
})

test('brokers advertise names that resolve in every namespace', () => {
  assert.equal(
    variableOf('broker', 'KAFKA_ADVERTISED_LISTENERS'),
    'PLAINTEXT://$(POD).broker.$(NAMESPACE).svc:9092',
  )
})

test('every workload uses a loaded image, requests resources, has a probe, and keeps a replica during evictions', () => {
  for (const { metadata, spec } of resources.filter(one => one.spec?.template)) {
    const [
      {
        imagePullPolicy,
        resources: { requests },
        readinessProbe,
      },
    ] = spec.template.spec.containers
    assert.equal(imagePullPolicy, 'IfNotPresent')
    assert.ok(requests.cpu && requests.memory && readinessProbe, metadata.name)
    if (spec.replicas > 1) assert.equal(resource('PodDisruptionBudget', metadata.name).spec.maxUnavailable, 1)
  }
})

test('the Helm chart has the same version as the project', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  assert.partialDeepStrictEqual(parse(read('helm/Chart.yaml')), { version, appVersion: version })
})

function resource(kind: string, name: string) {
  return resources.find(one => one.kind === kind && one.metadata.name === name)
}

function variableOf(statefulSet: string, name: string): string {
  const [{ env }] = resource('StatefulSet', statefulSet).spec.template.spec.containers
  return env.find((variable: { name: string }) => variable.name === name).value
}

function monitorConfig(more: Record<string, string> = {}) {
  const env = { ZOOKEEPER_SERVERS: 'zookeeper:2181', BOOTSTRAP_SERVERS: 'broker:9092', ...more }
  const { configFile, files } = planMonitor({
    env,
    hostname: 'monitor',
    isOnVolume: () => false,
    exists: () => false,
    read: () => null,
  })
  return JSON.parse(files.get(configFile)!)
}
