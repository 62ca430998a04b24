// Installs the chart with its defaults on a real Kubernetes cluster, and operates the release. ROUNDS sets
// the number of rolling restarts.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'
import { quote } from '../../site/shell.ts'

const skip = await prepareEngines('kubernetes', 'helm')
const rounds = Number(process.env.ROUNDS ?? 5)
/** A test waits this long for further alerts, which is longer than the DNS cache and the rules' delays. */
const alertWindowMs = 45_000

describe('the chart on Kubernetes', { skip }, () => {
  let sandbox: Sandbox
  let release: Release

  before(async () => {
    sandbox = await startKubernetes()
    release = new Release(sandbox, 'streaming', 'kafka')
    await release.createNamespace()
    await release.helm('install')
  })
  after(() => sandbox?.[Symbol.asyncDispose]())

  /** Returns a text that changes when one of these pods is replaced or begins to terminate. */
  const identityOf = (pods: string) =>
    sandbox.run(
      `kubectl get pods ${pods} --output custom-columns=:.metadata.uid,:.metadata.deletionTimestamp`,
    )

  async function criticalAlertsSince(wallMs: number): Promise<string[]> {
    await delay(alertWindowMs)
    const critical = (await release.alertsSince(wallMs)).filter(({ severity }) => severity === 'critical')
    return critical.map(({ rule, annotations }) => `${rule}: ${annotations.summary}`)
  }

  test('a client in another namespace produces and consumes, and the logs of all ZooKeeper servers reach Kafka', async () => {
    await release.underLoad('first', async () => {
      await sandbox.until(`${release.consume('zookeeper-logs')} -f '%k\\n' | sort -u | wc -l | grep -x 3`)
    })
    assert.equal(
      await sandbox.run(`curl --silent --fail ${release.address('registry', 8081)}/subjects`),
      '[]',
    )
  })

  test('a killed ZooKeeper pod raises one alert notification', async t => {
    const printPosts = `require('http').createServer(async (request, response) => {
      console.log(String(Buffer.concat(await request.toArray())))
      response.end()
    }).listen(8000)`
    await sandbox.run(
      `kubectl --namespace default run pager --image vivarium --image-pull-policy Never --port 8000 --expose -- node --eval ${quote(printPosts)}`,
    )
    await sandbox.run('kubectl --namespace default wait --for condition=Ready pod/pager --timeout 5m')
    await release.helm('upgrade', {
      monitor: { alerts: { receivers: [{ url: 'http://pager.default:8000/' }] } },
    })
    for (const monitor of ['kafka-monitor-0', 'kafka-monitor-1'])
      await sandbox.until(`kubectl logs ${monitor} | grep 'alerts go to' | grep -v nobody`)
    const killedAt = new Date().toISOString()
    // On a fast machine, the container would be back before the alert fires. The pod is therefore deleted too,
    // and no node takes its replacement until the notification has arrived.
    await sandbox.run(`
      kubectl cordon sandbox
      container=$(kubectl get pod kafka-zookeeper-0 --output jsonpath='{.status.containerStatuses[0].containerID}')
      ctr --namespace k8s.io tasks kill --signal KILL $(basename $container)
      kubectl delete pod kafka-zookeeper-0 --grace-period 0 --force`)
    // A notification holds an alert together with its consequences, such as ServerDown with QuorumAtRisk.
    const filter = `[.alerts[] | select(.status == "firing" and .startsAt >= "${killedAt}") | .annotations.summary] | select(length > 0)`
    const printNotifications = `kubectl --namespace default logs pager | jq -c ${quote(filter)}`
    await sandbox
      .until(`${printNotifications} | grep zookeeper-0`)
      .finally(() => sandbox.run('kubectl uncordon sandbox'))
    await delay(alertWindowMs)
    const notifications = await sandbox.run(printNotifications)
    t.diagnostic(notifications)
    assert.equal(notifications.split('\n').length, 1)
    await release.untilRolledOut()
  })

  test('a fourth broker is monitored and gets replicas, and is drained before it is removed', async t => {
    const startMs = Date.now()
    const others = 'kafka-broker-{0,1,2} kafka-monitor-{0,1}'
    const before = await identityOf(others)
    const countReplicas = `kcat -m 60 -b ${release.address('bootstrap', 9092)} -L -J | jq '[.topics[].partitions[].replicas[] | select(.id == 3)] | length'`
    const report = await release.underLoad('scaling', async () => {
      // The second round shows that a drained id gets replicas again, and that a rollback drains too.
      for (const shrink of [
        () => release.helm('upgrade', { broker: { replicas: 3 } }),
        () => sandbox.run('helm rollback kafka --wait --timeout 15m'),
      ]) {
        await release.helm('upgrade', { broker: { replicas: 4 } })
        await sandbox.until(`${countReplicas} | grep -vx 0`)
        await sandbox.until(`${release.consume('kafka-logs')} -f '%k\\n' | grep -x broker-3`)
        await sandbox.until(
          `${release.consume('kafka-metrics')} | jq -c '.brokers[] | select(.id == 3) | .counters // empty' | grep :`,
        )
        await shrink()
        assert.equal(await sandbox.run(countReplicas), '0')
        await sandbox.run('kubectl wait --for delete pod/kafka-broker-3 --timeout 10m')
      }
    })
    t.diagnostic(report)
    assert.equal(await identityOf(others), before)
    assert.deepEqual(await criticalAlertsSince(startMs), [])
  })

  test('upgrades that would lose data are refused, and change no pod', async () => {
    const servers = 'kafka-{broker,zookeeper}-{0,1,2}'
    const before = await identityOf(servers)
    const refusals: [object, RegExp][] = [
      [{ fullnameOverride: 'other' }, /start servers on empty volumes/],
      [{ sasl: { enabled: true }, networkPolicy: { enabled: true } }, /cut them off from each other/],
      [{ broker: { storage: { size: '200Gi' } } }, /cannot change the volumes/],
      [{ broker: { replicas: 2, drainOnScaleDown: false } }, /without draining it/],
      [{ broker: { replicas: 2 } }, /pre-upgrade hooks failed/],
    ]
    for (const [values, message] of refusals) await assert.rejects(release.helm('upgrade', values), message)
    assert.match(await sandbox.run('kubectl logs job/kafka-resize'), /broker-2 could not be drained/)
    assert.equal(await identityOf(servers), before)
  })

  test('rolling restarts of each StatefulSet fail no write, and raise no critical alert', {
    timeout: rounds * 300_000,
  }, async t => {
    const startMs = Date.now()
    const report = await release.underLoad('restarts', async () => {
      for (let round = 0; round < rounds; round++) {
        // The StatefulSets roll at the same time, as they do for a new image.
        await sandbox.run('kubectl rollout restart statefulset/kafka-{zookeeper,broker,monitor}')
        await release.untilRolledOut()
      }
    })
    t.diagnostic(report)
    // The loss of the quorum is one of the critical alerts.
    assert.deepEqual(await criticalAlertsSince(startMs), [])
  })

  for (const name of ['kafka-broker', 'kafka-zookeeper'])
    test(`while ${name}-0 cannot start, an update stops no other pod`, async () => {
      await release.underLoad(`${name}-down`, async () => {
        const before = await identityOf(`${name}-{1,2}`)
        // No node takes the replacement of the pod.
        await sandbox.run(`kubectl cordon sandbox; kubectl delete pod ${name}-0`)
        try {
          await sandbox.run(`kubectl rollout restart statefulset/${name}`)
          await sandbox.until(
            `kubectl events --for statefulset/${name} | grep '${name}-2 keeps running until ${name}-0 is ready'`,
          )
          assert.equal(await identityOf(`${name}-{1,2}`), before)
        } finally {
          await sandbox.run('kubectl uncordon sandbox')
        }
        await release.untilRolledOut()
      })
    })

  test('the cluster starts with its records after all pods have died', async () => {
    await sandbox.run(`echo kept | kcat -m 60 -b ${release.address('bootstrap', 9092)} -P -t survivors`)
    await sandbox.run(`
      kubectl delete pods --all --grace-period 0 --force
      ctr --namespace k8s.io tasks list --quiet | xargs -n 1 ctr --namespace k8s.io tasks kill --signal KILL || true`)
    await sandbox.until('kubectl wait --for condition=Ready pod/kafka-{broker,zookeeper}-{0,1,2}')
    await release.untilRolledOut()
    assert.equal(await sandbox.run(release.consume('survivors')), 'kept')
  })

  test('a second release in the namespace runs only a monitor and a dashboard for an existing cluster', async () => {
    const existingCluster = { bootstrapServers: release.address('bootstrap', 9092) }
    await release.helm('upgrade', { monitor: { replicas: 1 }, dashboard: { enabled: false } })
    const watcher = new Release(sandbox, 'streaming', 'watcher')
    await watcher.helm('install', { existingCluster })
    const brokers = `${release.consume('kafka-metrics')} | jq 'select(.cluster == "watcher") | .brokers | length'`
    await sandbox.until(`${brokers} | grep -x 3`)
    assert.match(
      await sandbox.run('kubectl exec watcher-monitor-0 -- task run kafka-topics --list'),
      /zookeeper-logs/,
    )
  })
})
