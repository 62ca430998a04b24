import type { Cluster } from '@vivarium/kafka-client'
import type { Assignment, Subscription } from '@vivarium/kafka-client/internal'
import { toMs } from '../duration.ts'
import type { Topology } from '../topology.ts'
import { fence } from './fencing.ts'
import { staticId } from './identity.ts'
import { prepareTopics } from './internal-topics.ts'
import {
  assignToMembers,
  departedProducers,
  encodeMemberMetadata,
  type MemberMetadata,
  shapeOf,
} from './membership.ts'
import type { StartOptions } from './options.ts'
import type { StateFolders } from './state-folders.ts'

/** The ids under which an instance is known in its group, and the messages that it sends there. */
export class Enrolment {
  /** Null without exactly-once. */
  readonly transactionalId: string | null
  /** Transactional ids of the members in the last assignment. */
  producers: readonly string[]
  /** The id of the instance's run, if it has the option `untilEnd`. */
  runId: number | undefined
  rebalanceRequests = 0
  /** The suffix of its transactional id, which a successor takes over. */
  readonly #id: string
  readonly #cluster: Cluster
  readonly #topology: Topology
  readonly #options: StartOptions
  readonly #folders: StateFolders

  constructor(cluster: Cluster, topology: Topology, options: StartOptions, folders: StateFolders) {
    const { inherited } = folders.identity
    this.#cluster = cluster
    this.#topology = topology
    this.#options = options
    this.#folders = folders
    this.#id =
      options.instanceId === undefined
        ? (inherited?.id ?? cluster.random.bytes(16).toString('hex'))
        : staticId(topology.applicationId, options.instanceId)
    this.producers = inherited?.producers ?? []
    this.transactionalId =
      options.guarantee === 'at-least-once' ? null : `${topology.applicationId}-${this.#id}`
  }

  get memberOptions() {
    const { instanceId, sessionTimeout = '45s' } = this.#options
    return {
      groupId: this.#topology.applicationId,
      groupInstanceId: instanceId ?? null,
      // A static member replaces its predecessor through its `group.instance.id`.
      memberId: instanceId === undefined ? (this.#folders.identity.inherited?.memberId ?? '') : '',
      sessionTimeoutMs: toMs(sessionTimeout),
    }
  }

  /** Saves what a successor needs to take over after a crash. */
  save(memberId: string): void {
    this.#folders.identity.save({ id: this.#id, memberId, producers: this.producers })
  }

  subscription(
    topics: readonly string[],
    current: Pick<MemberMetadata, 'owned' | 'held' | 'ready' | 'address'>,
  ): Subscription {
    return encodeMemberMetadata(topics, {
      processId: this.#folders.processId,
      ...current,
      usesTls: this.#options.queries?.tls !== undefined,
      shape: shapeOf(this.#topology),
      runId: this.runId,
      rack: this.#options.rackId ?? null,
      transactionalId: this.transactionalId,
      producers: this.producers,
      rebalanceRequests: this.rebalanceRequests,
    })
  }

  /** Assigns the tasks, as the group's leader. */
  async assign(
    members: ReadonlyMap<string, Subscription>,
    onRetry: (error: Error) => void,
  ): Promise<Map<string, Assignment>> {
    const { replicationFactor = -1, standbys = 0 } = this.#options
    fence(this.#cluster, departedProducers(members), onRetry)
    const plan = await prepareTopics(this.#cluster, this.#topology, replicationFactor)
    const assignment = this.#cluster.random.bytes(4).readUInt32BE()
    return assignToMembers(this.#topology, { ...plan, assignment, runId: this.runId }, members, standbys)
  }
}
