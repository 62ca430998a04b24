// Upgrades, changes and scales a release of the last released chart while a client writes: once in the phases of
// Argo CD, and once with Helm.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { lastRelease as commit, hasRelease, loadRelease } from '../../engines/earlier-release.ts'
import { GitOps } from '../../engines/gitops.ts'
import { startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'
import { unsafeChangesTo } from '../../engines/unsafe-changes.ts'

const skip = (await hasRelease(commit))
  ? await prepareEngines('kubernetes', 'helm')
  : `this clone lacks the commit ${commit}`

const [billing, leaver] = ['billing', 'leaver'].map(name => ({ name, secretName: 'login' }))
const earlier = {
  image: { tag: commit },
  broker: { replicas: 3 },
  monitor: { replicas: 1 },
  registry: { replicas: 1 },
  networkPolicy: { enabled: true },
  sasl: { enabled: true, authorization: true, users: [billing, leaver] },
  topics: [{ name: 'orders', config: { 'retention.ms': -1, 'compression.type': 'gzip' } }],
}
const values = {
  ...earlier,
  image: { tag: 'latest' },
  registry: { ...earlier.registry, authentication: false },
  sasl: { ...earlier.sasl, users: [billing] },
  topics: [{ name: 'orders' }],
  acls: [{ principal: 'User:billing', topic: 'orders', operations: ['Read', 'Write'] }],
  quotas: [{ user: 'billing', limits: { producer_byte_rate: 10_485_760 } }],
}

for (const tool of ['Argo CD', 'Helm'])
  describe(`a release of ${commit} under ${tool}`, { skip }, () => {
    let sandbox: Sandbox
    let release: Release
    let gitOps: GitOps
    let password: string
    const deploy = (next: object, flags = '') =>
      tool === 'Helm' ? release.helm('upgrade', next, flags) : gitOps.sync(next)
    const kcatAs = (user: string, secret = 'secret', mechanism = 'SCRAM-SHA-512') =>
      `kcat -m 20 -b ${release.address('bootstrap', 9092)} -X security.protocol=SASL_PLAINTEXT \
        -X sasl.mechanism=${mechanism} -X sasl.username=${user} -X sasl.password=${secret}`

    before(async () => {
      sandbox = await startKubernetes()
      await loadRelease(sandbox, commit)
      release = new Release(sandbox, 'streaming', 'kafka')
      gitOps = new GitOps(sandbox, release)
      await release.createNamespace()
      await sandbox.run('kubectl create secret generic login --from-literal password=secret')
      if (tool === 'Argo CD') await gitOps.sync(earlier, '/earlier')
      else
        await sandbox.run(
          'helm install kafka /earlier --values - --wait --timeout 15m',
          JSON.stringify(earlier),
        )
      password = await release.adminPassword()
    })
    after(() => sandbox?.[Symbol.asyncDispose]())

    test('the upgrade fails no write, and keeps the generated Secrets', async t => {
      const readSecrets =
        "kubectl get secret kafka-admin kafka-monitoring --output jsonpath='{.items[*].data}'"
      const secrets = await sandbox.run(readSecrets)
      await sandbox.run(`${kcatAs('leaver')} -L`)
      t.diagnostic(await release.underLoad('upgrade', () => deploy(values, '--reuse-values'), { password }))
      assert.equal(await sandbox.run(readSecrets), secrets)
    })

    test('a user of the earlier chart is removed, a declared ACL applies, and a long retention stays', async () => {
      await assert.rejects(sandbox.run(`${kcatAs('leaver')} -m 5 -L`), /SASL authentication error/)
      await sandbox.run(`echo paid | ${kcatAs('billing')} -P -t orders`)
      const log = await release.logOf('provision')
      assert.match(log, /Removed the setting compression.type/)
      assert.match(log, /Kept the setting retention.ms.*\n.*--delete-config retention.ms/)
      assert.match(await release.logOf('resize'), /The schema registry is open/)
    })

    test('a fourth broker gets replicas, and is drained before it is removed, without a failed write', async t => {
      const four = { ...values, broker: { replicas: 4 } }
      const countReplicas = `${kcatAs('admin', password, 'PLAIN')} -L -J | jq '[.topics[].partitions[].replicas[] | select(.id == 3)] | length'`
      const task = async () => {
        await deploy(four)
        await sandbox.until(`${countReplicas} | grep -vx 0`)
        await deploy(values)
        assert.equal(await sandbox.run(countReplicas), '0')
        await sandbox.run('kubectl wait --for delete pod/kafka-broker-3 --timeout 10m')
      }
      t.diagnostic(await release.underLoad('scaling', task, { password }))
    })

    test('unsafe changes are refused, and change no workload', async () => {
      const before = await release.workloads()
      for (const [next, reason] of unsafeChangesTo(values)) await assert.rejects(deploy(next), reason)
      assert.equal(await release.workloads(), before)
    })

    if (tool === 'Helm')
      test('helm test writes and reads records', async () => {
        assert.match(
          await sandbox.run('helm test kafka --logs'),
          /ok: every broker stores and returns a record/,
        )
      })
  })
