// Decides whether new values would lose the data of a release, or take it down. The chart's
// check-cluster.yaml refuses the same changes earlier, but only where Helm can see the cluster.
import type { DesiredRelease, StatefulSet } from './release.ts'

export interface Installed {
  /** All StatefulSets of the namespace. */
  readonly statefulSets: readonly StatefulSet[]
  /** The names of all volume claims of the namespace. */
  readonly claims: readonly string[]
  /** The size of the ensemble that the Jobs have recorded, if any. */
  readonly ensembleSize?: string | undefined
}

/** Returns the reasons to refuse the change, each with its fix. */
export function refusalsOf(desired: DesiredRelease, installed: Installed): string[] {
  // The labels of the pods identify the release, because Argo CD may overwrite the labels of a StatefulSet.
  const own = installed.statefulSets.filter(
    ({ metadata, spec }) =>
      metadata.annotations?.['vivarium/chart'] === desired.chart &&
      spec.template.metadata.labels['app.kubernetes.io/instance'] === desired.name,
  )
  const refusals = own.map(statefulSet => refusalOfUpdate(desired, statefulSet))
  if (desired.ensembleSize > 0) refusals.push(refusalOfSize(desired, installed, own.length === 0))
  return [...new Set(refusals)].filter(refusal => refusal !== null)
}

function refusalOfUpdate(desired: DesiredRelease, { metadata, spec }: StatefulSet): string | null {
  const { name, annotations = {} } = metadata
  const { 'vivarium/protocol': protocol, 'vivarium/storage': storage } = annotations
  const component = spec.template.metadata.labels['app.kubernetes.io/component']!
  if (/^vivarium-0\.[1-3]\./.test(metadata.labels?.['helm.sh/chart'] ?? ''))
    return 'This chart cannot upgrade a release of a chart before 0.4, whose Secrets could be pruned. Fix: upgrade to chart 0.6 first'
  if (name !== desired.prefix + component)
    return `This upgrade would rename ${name}, and start servers on empty volumes. Fix: keep plainNames and fullnameOverride as they were`
  if (desired.ensembleSize === 0 && component !== 'monitor')
    return `existingCluster would remove the servers of ${name}. Fix: install it as another release`
  if (protocol !== desired.protocol)
    return `The servers use ${protocol}, and a rolling update to ${desired.protocol} would cut them off from each other. Fix: keep the values tls and sasl, or delete the release's StatefulSets and Deployments first; the volumes keep the data`
  if (storage !== desired.storage[component])
    return `${component}.storage was ${storage}, and Kubernetes cannot change the volumes of a StatefulSet. Fix: keep the value; or expand the claims, run kubectl delete statefulset ${name} --cascade=orphan, and upgrade again`
  return null
}

function refusalOfSize(desired: DesiredRelease, installed: Installed, isInstall: boolean): string | null {
  const { prefix, ensembleSize, brokers } = desired
  const { statefulSets, claims } = installed
  const replicasOf = (component: string) =>
    statefulSets.find(({ metadata }) => metadata.name === prefix + component)?.spec.replicas ?? 0
  const countClaims = (component: string) =>
    claims.filter(name => name.replace(/\d+$/, '') === `data-${prefix}${component}-`).length

  if (isInstall && desired.plainNames === null && claims.includes('data-zookeeper-0'))
    return 'This namespace has the volume claims of the plain manifests, and this release would start empty servers beside them. Fix: set plainNames=true to take that cluster over, or plainNames=false for a separate cluster'

  // A running ensemble is resized by `resize-ensemble.ts`. Without its StatefulSet, there are only volumes.
  const hasData = countClaims('zookeeper') + countClaims('broker') > 0
  if (hasData && !statefulSets.some(({ metadata }) => metadata.name === `${prefix}zookeeper`)) {
    const hadSize = Number(installed.ensembleSize) || countClaims('zookeeper')
    const needed = Array.from({ length: ensembleSize }, (_, ordinal) => `data-${prefix}zookeeper-${ordinal}`)
    if (hadSize !== ensembleSize || !needed.every(name => claims.includes(name)))
      return `zookeeper.replicas is ${ensembleSize}, but the existing cluster had ${hadSize} servers, and has ${countClaims('zookeeper')} volume claims named data-${prefix}zookeeper-N. Empty or missing ZooKeeper servers could lose its metadata. Fix: keep the size of the ensemble until it runs again, and restore missing claims; for a new cluster, delete the old claims first`
  }

  const firstRemoved = `${prefix}broker-${brokers}`
  const isShrinking = replicasOf('broker') > brokers || (isInstall && claims.includes(`data-${firstRemoved}`))
  if (isShrinking && (isInstall || brokers === 0 || !desired.drainOnScaleDown))
    return `broker.replicas=${brokers} would leave out ${firstRemoved} without draining it. Fix: keep the number of brokers, and lower it in an upgrade with broker.drainOnScaleDown=true. If that broker was drained and removed before, delete its volume claim`
  return null
}
