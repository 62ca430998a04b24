import {
  decodeAssignment,
  decodeHolding,
  decodeSubscription,
  encodeAssignment,
  encodeCooperativeSubscription,
  encodeSubscription,
  missing,
} from '../../cluster/consumer-protocol.ts'
import { faultOf } from '../../common/faults.ts'
import type { TopicPartition } from '../../common/records.ts'
import type { ConsumerContext } from '../context.ts'
import { type Assignor, assignors, type CustomAssignor } from './assignors.ts'
import { ClassicMember } from './classic-member.ts'
import type { Member, Rebalancer } from './rebalancer.ts'

/**
 * The assignors that every member advertises in addition to its configured assignor. These fallbacks let the
 * member join groups of other clients, and let a running group switch to another assignor.
 */
const fallbacks = ['range', 'roundrobin', 'RoundRobinAssigner'] as const
const javaAssignors: ReadonlySet<string> = new Set(['range', 'roundrobin', 'cooperative-sticky'])
const nothingHeld = { owned: [], generationId: -1 }

/** Joins a group with the classic protocol, in which the group leader computes the partition assignment. */
export function joinClassicGroup(context: ConsumerContext, rebalancer: Rebalancer): Member {
  const { cluster, options, positions, events, changes } = context
  const offered = new Map<string, Assignor | CustomAssignor>(
    (options.assignors ?? [options.assignor ?? 'range', ...fallbacks])
      .map(choice => (typeof choice === 'string' ? assignors[choice] : choice))
      .map(assignor => [assignor.name, assignor]),
  )
  let subscribed: string[] = []
  let isCooperative = false
  let generationId = -1

  const subscriptionFor = (assignor: Assignor | CustomAssignor) => {
    if ('subscribe' in assignor) return assignor.subscribe(subscribed)
    return assignor.isCooperative
      ? encodeCooperativeSubscription(subscribed, { owned: positions.owned, generationId })
      : encodeSubscription({ topics: subscribed, userData: null })
  }

  /** A leader that runs kafkajs assigns its own topics to all members, whatever they have subscribed to. */
  const onlySubscribed = (partitions: readonly TopicPartition[]) => {
    const wanted = new Set(subscribed)
    const others = new Set(partitions.map(({ topic }) => topic)).difference(wanted)
    if (others.size > 0)
      events.warn(
        `nobody reads the partitions of ${[...others].join(', ')} that were assigned to this member, because it has not subscribed to them`,
      )
    return partitions.filter(({ topic }) => wanted.has(topic))
  }

  const member: ClassicMember = new ClassicMember(
    cluster,
    {
      protocols: async () => {
        subscribed = await context.topics.names()
        const protocols = []
        for (const [name, assignor] of offered)
          protocols.push({ name, metadata: await subscriptionFor(assignor) })
        return protocols
      },
      assign: async (assignorName, members) => {
        const assignor = offered.get(assignorName)!
        const isHolding = 'isCooperative' in assignor && assignor.isCooperative
        const candidates = members.map(({ memberId, metadata }) => {
          const { topics } = decodeSubscription(metadata)
          return [memberId, { topics, ...(isHolding ? decodeHolding(metadata) : nothingHeld) }] as const
        })
        const topics = [...new Set(candidates.flatMap(([, candidate]) => candidate.topics))]
        const found = await cluster.refresh(topics)
        const counts = new Map(found.map(({ name, partitions }) => [name, partitions.length]))
        // Record a missing topic as having 0 partitions, so that its creation triggers a rebalance.
        context.topics.assigned(new Map(topics.map(name => [name, counts.get(name) ?? 0])))
        if ('subscribe' in assignor)
          return [
            ...(await assignor.assign(
              members.map(({ memberId, metadata }) => ({ memberId, subscription: metadata })),
            )),
          ]
        return [...assignor.assign(new Map(candidates), counts)].map(([memberId, partitions]) => ({
          memberId,
          assignment: encodeAssignment({ partitions, userData: null }),
        }))
      },
      assigned: async (bytes, membership, assignorName) => {
        changes.notify()
        const all = decodeAssignment(bytes).partitions
        options.onEvent?.({
          type: 'joined',
          membership,
          leaderId: member.leaderId,
          assignor: assignorName,
          partitions: all,
        })
        const partitions = onlySubscribed(all)
        const assignor = offered.get(assignorName)!
        isCooperative = 'isCooperative' in assignor && assignor.isCooperative
        generationId = membership.generationId
        if (!member.isLeader) context.topics.assigned(new Map())
        // In the new generation, this member could overwrite the offsets of partitions that others have now.
        if (!isCooperative) rebalancer.keepOnly(partitions)
        const leaving = missing(positions.owned, partitions)
        if (leaving.length > 0) await rebalancer.release(leaving)
        // Refresh the metadata, because a topic may have been deleted and recreated under the same name. The
        // committed offsets then refer to the new topic.
        await cluster.refresh([...new Set(partitions.map(({ topic }) => topic))])
        await rebalancer.assign(partitions, javaAssignors.has(assignorName))
        return isCooperative && leaving.length > 0
      },
      release: async isLeaving => {
        if (!isCooperative || isLeaving) await rebalancer.release()
      },
      lost: async () => rebalancer.lose(),
      isSettled: () => positions.owned.length === 0 && positions.uncommitted().length === 0,
      recover: error => {
        // The member sends no heartbeats until it has joined again.
        rebalancer.lose()
        context.fail(error)
        return faultOf(error) === 'refusal'
      },
      onEvent: options.onEvent,
    },
    options,
  )
  return member
}
