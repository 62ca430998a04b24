// Runs the smallest releases: one ZooKeeper server with one broker by `kubectl apply`, and ZooKeeper alone.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { issueCertificate, kcatWithCertificate } from '../../engines/certificate.ts'
import { GitOps } from '../../engines/gitops.ts'
import { startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'
import { unsafeChangesTo } from '../../engines/unsafe-changes.ts'

const skip = await prepareEngines('kubernetes', 'helm')

describe('small releases', { skip }, () => {
  let sandbox: Sandbox
  before(async () => {
    sandbox = await startKubernetes()
  })
  after(() => sandbox?.[Symbol.asyncDispose]())

  describe('one ZooKeeper server and one broker, by helm template and a plain kubectl apply', () => {
    const one = {
      image: { tag: 'next' },
      zookeeper: { replicas: 1 },
      broker: { replicas: 1 },
      sasl: { enabled: true },
      networkPolicy: { enabled: true },
      registry: { enabled: false },
      monitor: { enabled: false },
      topics: [{ name: 'orders', partitions: 6 }],
    }
    const three = { ...one, broker: { replicas: 3 } }
    let release: Release
    let gitOps: GitOps
    let password: string
    const kcat = () =>
      `kcat -m 60 -b ${release.address('bootstrap', 9092)} -t orders -X security.protocol=SASL_PLAINTEXT \
        -X sasl.mechanism=PLAIN -X sasl.username=admin -X sasl.password=${password}`

    before(async () => {
      release = new Release(sandbox, 'small', 'kafka')
      gitOps = new GitOps(sandbox, release)
      await release.createNamespace()
      await sandbox.run('kubectl create secret generic login --from-literal password=secret')
      await gitOps.apply({ ...one, image: { tag: 'latest' } })
      password = await release.adminPassword()
    })
    after(() => sandbox.run('kubectl delete namespace small --wait=false'))

    test('the cluster grows with a new image, and keeps its records and its password, and sets no minimum', async () => {
      await sandbox.run(`echo kept | ${kcat()} -P`)
      await sandbox.run('ctr --namespace k8s.io images tag docker.io/library/vivarium:{latest,next}')
      await gitOps.apply(three)
      await sandbox.until(`${kcat()} -L | grep 'replicas: 2, isrs'`)
      assert.equal(await sandbox.run(`${kcat()} -C -e`), 'kept')
      assert.equal(await release.adminPassword(), password)
      await sandbox.run(
        `kubectl exec kafka-broker-2 -- sh -c '! grep ^min.insync.replicas /var/lib/vivarium/broker.conf'`,
      )
    })

    test('unsafe changes are refused, and change no workload', async () => {
      const before = await release.workloads()
      for (const [next, reason] of unsafeChangesTo(three))
        await assert.rejects(gitOps.apply({ ...next, monitor: one.monitor }), reason)
      assert.equal(await release.workloads(), before)
    })

    test('brokers are removed only after the Job has drained them', async () => {
      await assert.rejects(gitOps.apply(one), /apply again once the Job has drained it/)
      await sandbox.until("kubectl get statefulset kafka-broker --output yaml | grep 'drained: 3 to 1'")
      await gitOps.apply(one)
      assert.equal(await sandbox.run(`${kcat()} -C -e`), 'kept')
    })

    test('without a ZooKeeper quorum, new clients connect, and a rolling update stops no broker', async () => {
      await sandbox.run('kubectl cordon sandbox; kubectl delete pod kafka-zookeeper-0')
      try {
        await sandbox.run(`
          kubectl wait --for condition=Ready=false pod/kafka-broker-0 --timeout 5m
          kubectl rollout restart statefulset/kafka-broker`)
        await sandbox.until(
          "kubectl events --for statefulset/kafka-broker | grep 'kafka-broker-0 keeps running until kafka-zookeeper-0'",
        )
        await sandbox.run(`echo served | ${kcat()} -P`)
        assert.equal(await sandbox.run(`${kcat()} -C -e | sort`), 'kept\nserved')
      } finally {
        await sandbox.run('kubectl uncordon sandbox')
      }
      await release.untilRolledOut()
    })

    test('a pod that is deleted while it starts does not wait for its grace period of 30 minutes', async () => {
      for (const seconds of [0, 0, 0, 0.2, 0.5, 1, 2])
        await sandbox.run(`
          kubectl wait --for create pod/kafka-broker-0 --timeout 5m
          uid=$(kubectl get pod kafka-broker-0 --output jsonpath='{.metadata.uid}')
          timeout 300 sh -c "until [ -e /var/log/pods/small_kafka-broker-0_$uid/broker/0.log ]; do sleep 0.05; done"
          sleep ${seconds}
          kubectl delete pod kafka-broker-0 --timeout 5m`)
    })
  })

  test('ZooKeeper alone serves clients with TLS and is monitored, and helm test fails while it is down', async () => {
    const release = new Release(sandbox, 'alone', 'solr')
    await release.createNamespace()
    await issueCertificate(
      sandbox,
      ['zookeeper', 'store'].map(service => `DNS:*.solr-${service}.alone.svc.cluster.local`),
    )
    await release.helm('install', {
      broker: { replicas: 0 },
      monitor: { replicas: 1 },
      tls: { existingSecret: 'vivarium-tls' },
    })
    assert.match(await sandbox.run('helm test solr --logs'), /ok: solr-zookeeper-2.* opens a session/)
    await sandbox.until(
      `kcat -q -b solr-store-0.solr-store.alone.svc.cluster.local ${kcatWithCertificate} -C -e -t zookeeper-logs -f '%k\\n' | sort -u | wc -l | grep -x 3`,
    )
    await sandbox.run('kubectl delete statefulset solr-zookeeper --cascade=foreground')
    await assert.rejects(sandbox.run('helm test solr --logs'), /FAILED: solr-zookeeper-0/)
  })
})
