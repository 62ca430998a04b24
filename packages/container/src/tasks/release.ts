/**
 * The release of the chart to which a Job belongs.
 *
 * Argo CD and `kubectl apply` use `helm template`, which cannot see the cluster. Everything that depends on
 * the past of a release is therefore decided by its Jobs, and remembered in a ConfigMap. That ConfigMap is
 * in no manifest, so no tool overwrites or prunes it.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { tryParseJson } from '@vivarium/platform/internal/base'
import { z } from 'zod'
import { type Container, EnvironmentError } from '../environment.ts'
import type { KubernetesObject } from '../kubernetes-api.ts'
import { Namespace } from './namespace.ts'

const pollMs = 2_000

const schema = z.object({
  name: z.string(),
  /** The name of the chart, or its alias as a dependency of another chart. */
  chart: z.string(),
  prefix: z.string(),
  /** A hash of all values. */
  revision: z.string(),
  /** The number of ZooKeeper servers, which is 0 if the release only watches an existing cluster. */
  ensembleSize: z.int(),
  brokers: z.int(),
  protocol: z.string(),
  /** The Secret with the brokers' password. The name is empty without SASL. */
  adminSecret: z.string(),
  /** The value `storage` of each component, as JSON. */
  storage: z.record(z.string(), z.string()),
  generatedSecrets: z.array(z.object({ name: z.string(), key: z.string() })),
  plainNames: z.boolean().nullable(),
  drainOnScaleDown: z.boolean(),
  rebalanceOnScaleUp: z.boolean(),
  warnings: z.array(z.string()),
})

/** The release as its new values describe it. */
export type DesiredRelease = z.infer<typeof schema>

export interface StatefulSet extends KubernetesObject {
  readonly metadata: KubernetesObject['metadata'] & { readonly generation?: number }
  readonly spec: {
    readonly replicas: number
    readonly template: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> }
      readonly spec: PodSpec
    }
  }
  readonly status?: {
    readonly observedGeneration?: number
    readonly readyReplicas?: number
    readonly updatedReplicas?: number
  }
}

interface PodSpec {
  readonly containers: readonly {
    readonly name: string
    readonly env?: readonly Variable[]
  }[]
}

/** Returns the chart's own container. It need not be the first, because Kustomize puts sidecars before it. */
export function containerOf({ containers }: PodSpec, component: string): PodSpec['containers'][number] {
  return containers.find(({ name }) => name === component) ?? containers[0]!
}

interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string } }
}

interface State {
  /** The last revision that passed the checks. */
  prepared?: string
  /** The last revision that has started its rebalance, or needs none. */
  resized?: string
  /** The number of ZooKeeper servers. Their volume claims do not tell it, because removed servers keep theirs. */
  ensembleSize?: string
  /** The number of brokers of the revision `prepared`. */
  brokers?: string
  /** Brokers with this id or a higher id still need a rebalance. */
  balancedBrokers?: string
  /** The default of min.insync.replicas that a chart before 0.8 has given the brokers. */
  minIsr?: string
  /** The users, ACLs, quotas and topic settings that the chart has declared and not yet removed. */
  declared?: string
}

export class Release {
  readonly desired: DesiredRelease
  readonly namespace: Namespace
  readonly #jobName: string

  constructor(container: Container) {
    const { data } = schema.safeParse(tryParseJson(container.env.VIVARIUM_RELEASE ?? ''))
    if (data === undefined || !container.env.JOB)
      throw new EnvironmentError(
        'VIVARIUM_RELEASE and JOB do not describe a release. Fix: use a chart and an image of the same version',
      )
    this.desired = data
    this.namespace = new Namespace(container)
    this.#jobName = container.env.JOB
  }

  nameOf(component: string): string {
    return this.desired.prefix + component
  }

  async state(): Promise<State> {
    return (await this.namespace.get('configmaps', this.nameOf('release-state')))?.data ?? {}
  }

  /** Updates the state. The value null removes an entry. */
  async remember(data: { [Key in keyof State]: string | null }): Promise<void> {
    const name = this.nameOf('release-state')
    while (!(await this.namespace.patch('configmaps', name, { data })))
      await this.namespace.create('configmaps', { metadata: { name } })
  }

  /**
   * Whether Helm created this Job, and has thus run the chart's own checks. Helm's library acts under the name
   * of the program that embeds it, such as Terraform's provider. That program is recognised by the annotation
   * with which it has marked the release's StatefulSet.
   */
  async isRunByHelm(): Promise<boolean> {
    const job = await this.namespace.get('jobs', this.#jobName)
    const servers = await this.namespace.get('statefulsets', this.nameOf('zookeeper'))
    const helms = (servers?.metadata.managedFields ?? [])
      .filter(({ fieldsV1 = {} }) => JSON.stringify(fieldsV1).includes('"f:meta.helm.sh/release-name"'))
      .map(({ manager }) => manager)
    const creators = job?.metadata.managedFields?.map(({ manager }) => manager) ?? []
    return creators.some(manager => manager.startsWith('helm') || helms.includes(manager))
  }

  /**
   * Deletes the Jobs of earlier revisions. A running Job would work against the new values, and a completed
   * Job would keep `kubectl apply` from running it again when the values are reverted.
   */
  async deleteEarlierJobs(): Promise<void> {
    const apps = ['resize', 'rebalance', 'provision'].map(component => this.nameOf(component))
    const jobs = (await this.namespace.list('jobs', `app in (${apps})`)).map(job => job.metadata)
    const ownTimestamp = jobs.find(({ name }) => name === this.#jobName)?.creationTimestamp ?? ''
    for (const { name, annotations, creationTimestamp } of jobs)
      if (creationTimestamp! < ownTimestamp && annotations?.['vivarium/revision'] !== this.desired.revision)
        await this.namespace.delete('jobs', name)
  }

  /** Waits for an earlier Job and for the rolling update, because `kubectl apply` starts everything at once. */
  async until(step: 'prepared' | 'resized'): Promise<void> {
    if (await this.isRunByHelm()) return
    const isDone = async () => (await this.state())[step] === this.desired.revision
    await waitFor('the earlier Jobs to succeed', isDone)
    await this.untilBrokersAreUpdated()
  }

  untilBrokersAreUpdated(): Promise<void> {
    return this.untilUpdated('broker', this.desired.brokers)
  }

  /** Waits until `count` pods of a StatefulSet are ready, and have its newest template. */
  untilUpdated(component: string, count: number): Promise<void> {
    const name = this.nameOf(component)
    return waitFor(`the rolling update of ${name}`, async () => {
      const set = await this.namespace.get<StatefulSet>('statefulsets', name)
      if (!set?.status) return false
      const { observedGeneration, updatedReplicas, readyReplicas } = set.status
      const isComplete = updatedReplicas === count && readyReplicas === updatedReplicas
      return observedGeneration === set.metadata.generation && isComplete
    })
  }
}

/** There is no timeout here, because the Job has its own deadline. */
async function waitFor(subject: string, isDone: () => Promise<boolean>): Promise<void> {
  if (await isDone()) return
  console.log(`Waiting for ${subject}.`)
  while (!(await isDone())) await delay(pollMs)
}
