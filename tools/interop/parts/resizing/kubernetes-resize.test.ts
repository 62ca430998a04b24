// Changes the number of ZooKeeper servers of a release that the last released chart has installed, while clients of
// ZooKeeper and Kafka write.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { issueCertificate } from '../../engines/certificate.ts'
import { lastRelease as commit, hasRelease, loadRelease } from '../../engines/earlier-release.ts'
import { GitOps } from '../../engines/gitops.ts'
import { startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'

const skip = (await hasRelease(commit))
  ? await prepareEngines('kubernetes', 'helm')
  : `this clone lacks the commit ${commit}`

describe('resizing the ensemble', { skip }, () => {
  let sandbox: Sandbox
  before(async () => {
    sandbox = await startKubernetes()
  })
  after(() => sandbox?.[Symbol.asyncDispose]())

  const inServer = (ordinal: number, command: string) =>
    sandbox.run(`kubectl exec kafka-zookeeper-${ordinal} -- sh -c '${command}'`)
  /** Asserts that exactly `size` pods run, and that the last of them knows as many voters. */
  const assertSize = async (size: number) => {
    await sandbox.until(
      `kubectl get pods --selector app=kafka-zookeeper --output name | wc -l | grep -x ${size}`,
    )
    const members = await inServer(
      size - 1,
      'cat $(sed -n s/^dynamicConfigFile=//p /var/lib/vivarium/zookeeper.conf)',
    )
    assert.equal(members.match(/:participant/g)?.length, size)
  }
  const small = { registry: { enabled: false }, monitor: { enabled: false }, dashboard: { enabled: false } }

  describe(`a release of ${commit} under Helm`, () => {
    const sized = (replicas: number) => ({ ...small, zookeeper: { replicas } })
    let release: Release

    before(async () => {
      await loadRelease(sandbox, commit)
      release = new Release(sandbox, 'streaming', 'kafka')
      await release.createNamespace()
      await sandbox.run(
        'helm install kafka /earlier --values - --wait --timeout 15m',
        JSON.stringify({ ...sized(1), image: { tag: commit } }),
      )
    })
    after(() => sandbox.run('kubectl delete namespace streaming --wait=false'))

    test('one server grows to three and to five, and shrinks to three, without a lost write', async t => {
      const resizeTo = async (...sizes: number[]) => {
        for (const size of sizes) {
          await release.helm('upgrade', sized(size))
          await assertSize(size)
        }
      }
      // The first resize restarts the only server, whose old address stays in DNS caches for up to 30 s.
      t.diagnostic(await release.underLoad('first', () => resizeTo(3), { sessionTimeoutMs: 40_000 }))
      t.diagnostic(await release.underLoad('later', () => resizeTo(5, 3)))
      await sandbox.run('kubectl get persistentvolumeclaim data-kafka-zookeeper-3 data-kafka-zookeeper-4')
    })

    test('an ordinary client cannot change the members', async () => {
      const answer = await inServer(
        0,
        'vivarium zkCli -server localhost:2181 reconfig -remove 3 2>&1 || true',
      )
      assert.match(answer, /Insufficient permission|Authentication is not valid/)
    })

    test('a change is refused while a member is down', async () => {
      await sandbox.run('kubectl cordon sandbox; kubectl delete pod kafka-zookeeper-1')
      const jobs = { tolerations: [{ operator: 'Exists' }] }
      try {
        await assert.rejects(release.helm('upgrade', { ...sized(1), jobs }), /kafka-zookeeper-1.* is down/)
      } finally {
        await sandbox.run('kubectl uncordon sandbox')
      }
      await release.untilRolledOut()
      await assertSize(3)
    })

    test('a rollback to the last release with another size is a resize too', async () => {
      await sandbox.run('helm rollback kafka 1 --wait --timeout 15m')
      await assertSize(1)
    })
  })

  describe('ZooKeeper alone with TLS, under GitOps', () => {
    const sized = (replicas: number) => ({
      ...small,
      broker: { replicas: 0 },
      zookeeper: { replicas },
      tls: { existingSecret: 'vivarium-tls' },
    })
    let release: Release
    let gitOps: GitOps

    before(async () => {
      release = new Release(sandbox, 'alone', 'kafka')
      gitOps = new GitOps(sandbox, release)
      await release.createNamespace()
      await issueCertificate(sandbox, ['DNS:*.kafka-zookeeper.alone.svc.cluster.local'])
      await gitOps.sync(sized(3))
    })

    test('three servers shrink to one in the phases of Argo CD', async () => {
      await gitOps.sync(sized(1))
      await assertSize(1)
    })

    test('an interrupted change is repeated by kubectl apply, and returning servers set their data aside', async () => {
      await assert.rejects(gitOps.apply(sized(3)), /apply again once the Job has resized the ensemble/)
      await sandbox.until("kubectl logs --selector app=kafka-resize | grep 'from 1 to 2 servers'")
      await sandbox.run('kubectl delete jobs --selector app=kafka-resize --cascade=foreground')
      await assert.rejects(gitOps.apply(sized(3)), /apply again/)
      await sandbox.until("kubectl logs --selector app=kafka-resize | grep 'The change is safe'")
      await gitOps.apply(sized(3))
      await assertSize(3)
      assert.match(await inServer(2, 'ls /var/lib/vivarium/before-*/version-2'), /^log\./m)
    })
  })
})
