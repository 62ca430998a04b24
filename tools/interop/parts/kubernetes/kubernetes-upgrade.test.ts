// Upgrades clusters that were created from the plain manifests of the last release, as
// docs/guides/kubernetes.md describes.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { root } from '../../../release/published.ts'
import { imageArchive } from '../../engines/docker.ts'
import { lastRelease as commit } from '../../engines/earlier-release.ts'
import { loadImage, startKubernetes } from '../../engines/kubernetes.ts'
import { Release } from '../../engines/release.ts'
import { prepareEngines, type Sandbox } from '../../engines/sandbox.ts'
import { runProgram } from '../../programs.ts'

const manifest = await runProgram('git', ['-C', root, 'show', `${commit}:deploy/kubernetes/vivarium.yaml`])
const skip =
  manifest.exitCode === 0
    ? await prepareEngines('kubernetes', 'helm')
    : `this clone lacks the commit ${commit}`

const prepareTakeover = `
  kubectl get configmap alerts --output jsonpath='{.data.alerts\\.json}' >alerts.json
  kubectl delete statefulset zookeeper broker monitor --cascade=orphan
  kubectl delete deployment/registry deployment/dashboard configmap/alerts`
const takeoverFlags = '--take-ownership --force-conflicts --set-json "monitor.alerts=$(cat alerts.json)"'

const upgrades: Record<string, (sandbox: Sandbox, release: Release) => Promise<unknown>> = {
  async 'helm install'(sandbox, release) {
    await assert.rejects(release.helm('install'), /would start empty servers/)
    await sandbox.run(prepareTakeover)
    await assert.rejects(
      release.helm('install', { plainNames: true, broker: { replicas: 2 } }),
      /without draining/,
    )
    await release.helm('install', { plainNames: true }, takeoverFlags)
  },
  'kubectl apply': sandbox => sandbox.run('kubectl apply --filename deploy/kubernetes/vivarium.yaml'),
}

describe(`a cluster from the manifests of ${commit}`, { skip }, () => {
  for (const [command, upgrade] of Object.entries(upgrades))
    test(`${command} upgrades the cluster without losing data or failing a write`, async t => {
      const earlierImage = await imageArchive(commit)
      await using sandbox = await startKubernetes()
      await loadImage(sandbox, earlierImage)
      const release = new Release(sandbox, 'streaming', 'kafka', '')
      await release.createNamespace()
      await sandbox.run(
        'kubectl apply --filename -',
        manifest.stdout.replaceAll('vivarium:latest', `vivarium:${commit}`),
      )
      await release.untilRolledOut()
      await sandbox.run(
        'echo kept | kubectl exec -i broker-0 -- kafka-console-producer --bootstrap-server localhost:9092 --topic earlier',
      )
      const identity = `
        kubectl get persistentvolumeclaims --output custom-columns=:.metadata.name,:.metadata.uid
        kubectl exec broker-0 -- kafka-cluster cluster-id --bootstrap-server localhost:9092
        kubectl exec deployment/dashboard -- cat /var/lib/vivarium/dashboard-token`
      const before = await sandbox.until(identity)

      const task = async () => {
        await upgrade(sandbox, release)
        await release.untilRolledOut()
      }
      t.diagnostic(await release.underLoad('upgrade', task))

      assert.equal(await sandbox.run(identity), before)
      assert.equal(await sandbox.run(release.consume('earlier')), 'kept')
      assert.doesNotMatch(
        await sandbox.run("kubectl get pods --output jsonpath='{..image}'"),
        new RegExp(commit),
      )
    })
})
