import { consumerProtocolAssignment, encodeStored, errorCode } from '@vivarium/kafka-protocol'
import {
  allowsSession,
  failedJoin,
  failedSync,
  type GroupOptions,
  type JoinRequest,
  type JoinResult,
  type MemberProtocol,
  type SyncRequest,
  type SyncResult,
} from '../membership.ts'
import { subscriptionIn } from '../subscription.ts'
import type { Partitions } from './assignors.ts'
import { type ConsumerGroup, type ConsumerMember, joining } from './group-state.ts'
import type { LiveGroup } from './live-group.ts'
import { awaitsOthers } from './reconciliation.ts'
import { assignedTopics } from './stored-group.ts'
import { partitionsNamed, type TopicCatalogue } from './targets.ts'

/** The parts of the coordinator that `ClassicMembers` uses. */
export interface ClassicHost {
  readonly options: GroupOptions
  newMemberId(prefix: string): string
  findTopic: TopicCatalogue['find']
  /** Called if a bug leaves a request without a response. */
  onError(error: Error): void
}

/**
 * Lets classic-protocol clients take part in a group that uses the consumer protocol, which allows a rolling
 * upgrade. A classic member sees its member epoch as the generation id. The member is asked to rejoin when
 * its assignment changes, and never computes assignments itself.
 */
export class ClassicMembers {
  readonly #group: LiveGroup
  readonly #host: ClassicHost

  constructor(group: LiveGroup, host: ClassicHost) {
    this.#group = group
    this.#host = host
  }

  join(request: JoinRequest, nowMs: number, answer: (result: JoinResult) => void): void {
    this.#join(request, nowMs).then(answer, error => {
      this.#host.onError(error)
      answer(failedJoin(errorCode.UNKNOWN_SERVER_ERROR, request.memberId))
    })
  }

  async #join(request: JoinRequest, nowMs: number): Promise<JoinResult> {
    const { clientId, clientHost, groupInstanceId: instanceId, protocols } = request
    const refused = (code: number) => failedJoin(code, request.memberId)
    if (!allowsSession(this.#host.options, request.sessionTimeoutMs))
      return refused(errorCode.INVALID_SESSION_TIMEOUT)
    const subscription = protocols.length === 0 ? null : subscriptionIn(protocols[0]!.metadata)
    if (subscription === null || request.protocolType !== 'consumer' || !this.#supportsOneOf(protocols))
      return refused(errorCode.INCONSISTENT_GROUP_PROTOCOL)
    const memberId = request.memberId || this.#host.newMemberId(instanceId ?? clientId)
    if (request.memberId === '' && instanceId === null && request.canLearnId)
      return failedJoin(errorCode.MEMBER_ID_REQUIRED, memberId)
    const answer = await this.#group.beat(
      {
        memberId,
        instanceId,
        clientId,
        clientHost,
        memberEpoch: joining,
        rackId: subscription.rackId,
        rebalanceTimeoutMs: request.rebalanceTimeoutMs,
        topicNames: subscription.topics,
        topicRegex: '',
        assignor: null,
        owned: partitionsNamed(subscription.ownedPartitions, this.#host.findTopic),
        classic: { sessionTimeoutMs: request.sessionTimeoutMs, protocols },
      },
      // Regex subscriptions are resolved only in the heartbeats of members that have one.
      { find: this.#host.findTopic, matching: () => [] },
      nowMs,
    )
    if (typeof answer === 'number') return refused(answer)
    return {
      ...failedJoin(errorCode.NONE, memberId),
      generationId: answer.member.epoch,
      protocolType: 'consumer',
      protocolName: protocols[0]!.name,
    }
  }

  /**
   * Whether one of `protocols` is supported by all classic members. Classic members need a common protocol,
   * because they assign partitions themselves again once the group is downgraded.
   */
  #supportsOneOf(protocols: readonly MemberProtocol[]): boolean {
    const others = [...this.#group.current.members.values()].flatMap(({ classic }) => classic ?? [])
    return protocols.some(({ name }) =>
      others.every(other => other.protocols.some(protocol => protocol.name === name)),
    )
  }

  sync(request: SyncRequest, nowMs: number, answer: (result: SyncResult) => void): void {
    const member = this.#check(request.memberId, request.groupInstanceId, request.generationId)
    if (typeof member === 'number') return answer(failedSync(member))
    const { protocolType, protocolName } = request
    const isConsistent =
      (protocolType ?? 'consumer') === 'consumer' &&
      (protocolName === null || protocolName === member.classic!.protocols[0]!.name)
    if (!isConsistent) return answer(failedSync(errorCode.INCONSISTENT_GROUP_PROTOCOL))
    const isOutdated = member.state !== 'unrevoked' && member.epoch !== this.#group.current.epoch
    this.#group.heard(member, nowMs, isOutdated)
    if (isOutdated) return answer(failedSync(errorCode.REBALANCE_IN_PROGRESS))
    answer({ errorCode: errorCode.NONE, assignment: assignmentOf(this.#group.current, member.assigned) })
  }

  heartbeat(memberId: string, instanceId: string | null, generationId: number, nowMs: number): number {
    const member = this.#check(memberId, instanceId, generationId)
    if (typeof member === 'number') return member
    const group = this.#group.current
    const mustRejoin =
      member.epoch !== group.epoch ||
      member.state === 'unrevoked' ||
      (member.state === 'unreleased' && !awaitsOthers(group, member))
    this.#group.heard(member, nowMs, mustRejoin)
    return mustRejoin ? errorCode.REBALANCE_IN_PROGRESS : errorCode.NONE
  }

  leave(memberId: string, instanceId: string | null, _nowMs: number): Promise<number> {
    const members = [...this.#group.current.members.values()]
    const isNamed = memberId !== '' || instanceId === null
    const id = isNamed ? memberId : members.find(member => member.instanceId === instanceId)?.id
    return this.#group.leave(id ?? '', instanceId, false)
  }

  #check(memberId: string, instanceId: string | null, generationId: number): ConsumerMember | number {
    const member = this.#group.find(memberId, instanceId)
    if (typeof member === 'number') return member
    if (member.classic === null) return errorCode.UNKNOWN_MEMBER_ID
    return member.epoch === generationId ? member : errorCode.ILLEGAL_GENERATION
  }
}

/** The assignment, encoded as a classic client expects it from its group leader. */
export function assignmentOf({ topics }: ConsumerGroup, partitions: Partitions): Buffer {
  const names = new Map(Array.from(topics, ([name, { id }]) => [id, name]))
  return encodeStored(consumerProtocolAssignment, 0, {
    assignedPartitions: assignedTopics(partitions).flatMap(({ topicId, partitions }) => {
      const topic = names.get(topicId)
      return topic === undefined ? [] : [{ topic, partitions }]
    }),
  })
}
