/**
 * Changes the number of ZooKeeper servers, before the manifests with the new number are applied.
 *
 * A StatefulSet alone cannot do that safely. Two empty servers beside one with data would elect a leader
 * without data, and a server that merely stops still counts for the quorum. So this Job uses ZooKeeper's
 * dynamic reconfiguration, for one member at a time:
 *
 *     the first time   create the record (`ensemble-record.ts`), and restart the members with it
 *     to grow          name the joiner in the record, start its pod, wait until it is in sync, add it
 *     to shrink        remove the last member; applying the manifests then stops its pod
 *     at the end       write the new size into the annotations that the admission policy compares
 *
 * An ensemble that is never resized keeps its static members. The record belongs to the StatefulSet, so a
 * release that is installed again on the old volumes has static members too.
 *
 * Invariants:
 * - A server votes only after it has the leader's data, and its pod stops only after it has ceased to vote.
 * - Each step begins with all members serving, and with the size that the ensemble itself reports. So an
 *   interrupted change can be repeated or reverted.
 * - While the size is changing, the admission policy refuses all manifests for the ZooKeeper StatefulSet.
 * - Only this Job has the password for `reconfig`, and that password permits nothing else.
 * - What tools such as Kustomize have changed in the servers' pods stays as it is.
 */
import { createHash, randomBytes } from 'node:crypto'
import { ToolError } from '@vivarium/cli/internal'
import { type EnsembleRecord, serverIdOf } from '../ensemble-record.ts'
import { EnsembleMembers } from './ensemble-members.ts'
import { containerOf, type Release, type StatefulSet } from './release.ts'
import type { TaskContext } from './task.ts'

const sizeAnnotation = 'vivarium/ensemble-size'
/** The time that a new pod has to get a node, a volume, the image and the leader's data. */
const joinTimeoutMs = 600_000

/** The ZooKeeper StatefulSet comes last, because its annotation marks the end of the change. */
const workloads = [
  ['statefulsets', 'broker'],
  ['statefulsets', 'monitor'],
  ['statefulsets', 'store'],
  ['deployments', 'registry'],
  ['deployments', 'dashboard'],
  ['deployments', 'mirror'],
  ['statefulsets', 'zookeeper'],
] as const

export class EnsembleResize {
  readonly #context: TaskContext
  readonly #release: Release
  readonly #servers: StatefulSet
  readonly #members: EnsembleMembers
  #record: EnsembleRecord | null

  private constructor(
    context: TaskContext,
    release: Release,
    servers: StatefulSet,
    record: EnsembleRecord | null,
  ) {
    this.#context = context
    this.#release = release
    this.#servers = servers
    this.#members = new EnsembleMembers(context)
    this.#record = record
  }

  /** Returns null if the ensemble has the desired size. Changes nothing, and throws if a resize is unsafe. */
  static async plan(
    context: TaskContext,
    release: Release,
    servers?: StatefulSet,
  ): Promise<EnsembleResize | null> {
    const { ensembleSize } = release.desired
    if (servers === undefined) return null
    const secret = await release.namespace.get('secrets', release.nameOf('ensemble'))
    const text = secret?.data?.record
    const record: EnsembleRecord | null = text === undefined ? null : JSON.parse(atob(text))
    const sizes = [
      servers.spec.replicas,
      servers.metadata.annotations?.[sizeAnnotation],
      record?.members.length,
    ]
    // A StatefulSet that somebody has scaled to 0 has not lost any member.
    if (servers.spec.replicas === 0) sizes.shift()
    if (sizes.every(size => size === undefined || Number(size) === ensembleSize)) return null
    const resize = new EnsembleResize(context, release, servers, record)
    const size = await resize.#currentSize()
    if (size !== ensembleSize) await resize.#members.demandHealthy(size)
    return resize
  }

  async run(): Promise<void> {
    const { ensembleSize } = this.#release.desired
    let size = await this.#currentSize()
    if (size !== ensembleSize) {
      if (!this.#record?.isActive) await this.#enableReconfiguration(size)
      await this.#announceSize('statefulsets', 'zookeeper', 'changing')
    }
    for (;;) {
      if (this.#record !== null) await this.#recordMembers(size)
      if (size === ensembleSize) break
      await this.#members.demandHealthy(size)
      const next = size + Math.sign(ensembleSize - size)
      if (next > size) await this.#startJoiner(next)
      await this.#members.change(size, next, this.#record!.password)
      this.#context.report(`The ensemble has changed from ${size} to ${next} servers.`)
      size = next
    }
    for (const [resource, component] of workloads) await this.#announceSize(resource, component, String(size))
  }

  async #currentSize(): Promise<number> {
    const record = this.#record
    // The record may lag behind by one step.
    if (record?.isActive) return this.#members.size(record.members.length)
    const { env } = containerOf(this.#servers.spec.template.spec, 'zookeeper')
    const listed = env?.find(({ name }) => name === 'ZOO_SERVERS')?.value
    return record?.members.length ?? listed?.trim().split(/\s+/).length ?? this.#servers.spec.replicas
  }

  /** Restarts the members with the record. */
  async #enableReconfiguration(size: number): Promise<void> {
    const release = this.#release
    const password = this.#record?.password ?? randomBytes(24).toString('hex')
    await this.#save({ password, members: this.#members.linesFor(size), isActive: false })
    const fingerprint = createHash('sha256').update(password).digest('hex').slice(0, 16)
    const template = { metadata: { annotations: { 'vivarium/ensemble-record': fingerprint } } }
    this.#context.report('Restarting the ZooKeeper servers once, so that their number can change.')
    await this.#patchServers({ replicas: size, template })
    await release.untilUpdated('zookeeper', size)
    await this.#save({ ...this.#record!, isActive: true })
  }

  async #recordMembers(size: number): Promise<void> {
    const { joiner, ...record } = this.#record!
    // A repeated Job lets the joiner keep the data that it has already received.
    const isStillJoining =
      joiner && serverIdOf(joiner.line) === size + 1 && size < this.#release.desired.ensembleSize
    await this.#save({ ...record, members: this.#members.linesFor(size), ...(isStillJoining && { joiner }) })
    await this.#release.remember({ ensembleSize: String(size) })
  }

  async #startJoiner(id: number): Promise<void> {
    const { namespace } = this.#release
    const { name } = this.#servers.metadata
    const { replicas } = (await namespace.get<StatefulSet>('statefulsets', name))!.spec
    if (this.#record!.joiner === undefined) {
      // A removed server whose pod was never stopped still follows the leader, and has no old data.
      const isInSync = replicas >= id && (await this.#members.problemWith(id, 0)) === null
      const attempt = isInSync ? null : new Date().toISOString().replace(/[:.]/g, '-')
      await this.#save({ ...this.#record!, joiner: { line: this.#members.linesFor(id).at(-1)!, attempt } })
    }
    if (replicas < id) await this.#patchServers({ replicas: id })
    this.#context.report(`Waiting for ${name}-${id - 1} to get the ensemble's data.`)
    const problem = await this.#members.problemWith(id, joinTimeoutMs)
    if (problem !== null)
      throw new ToolError(
        `${name}-${id - 1} has not joined the ensemble: ${problem}. Fix: see kubectl describe pod ${name}-${id - 1}, and then repeat or revert the change`,
      )
  }

  #patchServers(spec: object): Promise<void> {
    return this.#release.namespace.patchManifest('statefulsets', this.#servers.metadata.name, { spec })
  }

  async #save(record: EnsembleRecord): Promise<void> {
    const { namespace } = this.#release
    const name = this.#release.nameOf('ensemble')
    const { name: owner, uid } = this.#servers.metadata
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: owner, uid }]
    const secret = { metadata: { name, ownerReferences }, data: { record: btoa(JSON.stringify(record)) } }
    if (!(await namespace.patch('secrets', name, secret))) await namespace.create('secrets', secret)
    this.#record = record
  }

  /**
   * Sets the size that the admission policy demands of the next manifests. The policy of every release refuses
   * a change of that annotation, except on a workload that it does not recognise. So the annotation by which it
   * recognises them is removed for a moment.
   */
  async #announceSize(
    resource: 'statefulsets' | 'deployments',
    component: string,
    size: string,
  ): Promise<void> {
    const { namespace, desired } = this.#release
    const name = this.#release.nameOf(component)
    const annotations = (await namespace.get(resource, name))?.metadata.annotations ?? {}
    if ((annotations[sizeAnnotation] ?? size) === size) return
    const annotate = (annotations: object) =>
      namespace.patchManifest(resource, name, { metadata: { annotations } })
    await annotate({ 'vivarium/release': null })
    await annotate({ 'vivarium/release': `${desired.name}/${desired.chart}`, [sizeAnnotation]: size })
  }
}
