/**
 * The three Jobs that accompany each change of a release.
 *
 *     prepare ──► the manifests are applied ──► rebalance ──► provision
 *
 * Helm and Argo CD keep this order, and stop at the first failure. `kubectl apply` starts everything at
 * once. The Jobs then wait for each other, and the chart's admission policy (change-guard.yaml) refuses a
 * risky change until the first Job has approved it.
 *
 * Invariants:
 * - A refused change creates no Secret, drains no broker, changes no member of the ensemble, and provisions nothing.
 * - Every Job can be interrupted and repeated.
 */
import { ToolError } from '@vivarium/cli/internal'
import { packItems, unpackItems } from './declaration.ts'
import { finishResize } from './finish-resize.ts'
import { prepareResize } from './prepare-resize.ts'
import { provision } from './provision.ts'
import { containerOf, type Release, type StatefulSet } from './release.ts'
import { EnsembleResize } from './resize-ensemble.ts'
import { checkPassword, createMissingSecrets } from './secrets.ts'
import type { TaskContext } from './task.ts'
import { refusalsOf } from './unsafe-changes.ts'

export async function prepareRelease(context: TaskContext, release: Release): Promise<void> {
  const { desired, namespace } = release
  await release.deleteEarlierJobs()
  const statefulSets = await namespace.list<StatefulSet>('statefulsets')
  const claims = (await namespace.list('persistentvolumeclaims')).map(({ metadata }) => metadata.name)
  // Helm itself refuses an upgrade that may not drain. If Helm gets here, it rolls back, which always drains.
  const drainOnScaleDown = desired.drainOnScaleDown || (await release.isRunByHelm())
  const { ensembleSize } = await release.state()
  const refusals = refusalsOf({ ...desired, drainOnScaleDown }, { statefulSets, claims, ensembleSize })
  if (refusals.length > 0) throw new ToolError(refusals.join('\n'))

  const find = (component: string) =>
    statefulSets.find(({ metadata }) => metadata.name === release.nameOf(component))
  const brokers = find('broker')
  if (brokers && desired.adminSecret) await checkPassword(context, desired.adminSecret, brokers)
  const resize = await EnsembleResize.plan(context, release, find('zookeeper'))
  await createMissingSecrets(context, release)
  if (desired.brokers > 0) {
    // The state outlives the release, but says nothing about a new cluster on new volumes.
    if (!brokers && !claims.includes(`data-${release.nameOf('broker')}-0`))
      await release.remember({ brokers: null, balancedBrokers: null, minIsr: null, declared: null })
    await prepareBrokers(context, release, brokers)
  }
  await resize?.run()
  const { revision } = desired
  // If `kubectl apply` repeats a revision, the rebalance Job may have finished already. Keep its result.
  if ((await release.state()).prepared !== revision) {
    // A first installation has nothing to rebalance, and Helm does not run that Job for it.
    const resized = desired.rebalanceOnScaleUp && brokers ? null : revision
    await release.remember({ prepared: revision, resized, ensembleSize: String(desired.ensembleSize) })
  }
  for (const warning of desired.warnings) context.report(`WARNING: ${warning}`)
  context.report('The change is safe to apply.')
}

async function prepareBrokers(context: TaskContext, release: Release, brokers?: StatefulSet): Promise<void> {
  const { desired } = release
  const state = await release.state()
  const current = brokers?.spec.replicas || desired.brokers
  if (brokers) {
    // With `kubectl apply`, the StatefulSet may have grown before this Job started.
    const previous = current > desired.brokers ? current : lowest(current, state.brokers)
    await prepareResize(withPreviousCount(context, String(previous)))
    await approve(release, brokers)
  }
  await release.remember({
    brokers: String(desired.brokers),
    balancedBrokers: desired.rebalanceOnScaleUp
      ? lowest(desired.brokers, current, state.brokers, state.balancedBrokers)
      : null,
    // With fewer than three brokers, a minimum of 2 would stop all writes during each restart.
    minIsr:
      desired.brokers < 3
        ? null
        : (state.minIsr ?? brokers?.metadata.annotations?.['vivarium/min-isr'] ?? null),
  })
}

/** Writes the annotations for which the admission policy asks. */
async function approve(release: Release, { spec }: StatefulSet): Promise<void> {
  const { desired, namespace } = release
  const annotate = (resource: 'statefulsets' | 'deployments', component: string, annotations: object) =>
    namespace.patch(resource, release.nameOf(component), { metadata: { annotations } })
  const drained = spec.replicas > desired.brokers ? `${spec.replicas} to ${desired.brokers}` : null
  await annotate('statefulsets', 'broker', { 'vivarium/drained': drained })

  const password = containerOf(spec.template.spec, 'broker').env?.find(
    ({ name }) => name === 'VIVARIUM_SASL_PASSWORD',
  )
  if ((password?.valueFrom?.secretKeyRef?.name ?? '') === desired.adminSecret) return
  const checked = { 'vivarium/checked-secret': desired.adminSecret }
  for (const component of ['broker', 'monitor']) await annotate('statefulsets', component, checked)
  for (const component of ['registry', 'dashboard', 'mirror'])
    await annotate('deployments', component, checked)
}

export async function rebalanceRelease(context: TaskContext, release: Release): Promise<void> {
  const { brokers, revision } = release.desired
  await release.until('prepared')
  await finishResize(withPreviousCount(context, (await release.state()).balancedBrokers))
  await release.remember({ balancedBrokers: String(brokers), resized: revision })
}

export async function provisionRelease(context: TaskContext, release: Release): Promise<void> {
  await release.until('resized')
  await provision(context, {
    declaredBefore: unpackItems((await release.state()).declared),
    remember: items => release.remember({ declared: packItems(items) }),
    untilBrokersAreUpdated: () => release.untilBrokersAreUpdated(),
  })
}

function withPreviousCount(context: TaskContext, count: string | undefined): TaskContext {
  return { ...context, env: { ...context.env, PREVIOUS_BROKER_COUNT: count } }
}

/** Returns the lowest of the numbers that are known, as the text that a ConfigMap takes. */
function lowest(...numbers: (number | string | undefined)[]): string {
  return String(Math.min(...numbers.filter(number => number !== undefined).map(Number)))
}
