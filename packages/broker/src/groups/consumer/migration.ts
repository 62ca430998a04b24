import { isLaterCount } from '@vivarium/platform/internal/base'
import type { Group } from '../group.ts'
import { electProtocol, type Member } from '../membership.ts'
import { assignmentIn, subscriptionIn } from '../subscription.ts'
import type { Partitions } from './assignors.ts'
import { assignmentOf } from './classic-members.ts'
import { type ConsumerGroup, type ConsumerMember, emptyGroup, newMember } from './group-state.ts'
import { partitionsNamed, type TopicCatalogue, withTopics } from './targets.ts'

/**
 * Upgrades a classic group to the consumer protocol; its members keep their partitions. Returns null if the
 * members' metadata is opaque to the broker.
 */
export function upgraded(group: Group, catalogue: TopicCatalogue): ConsumerGroup | null {
  if (group.protocolType !== 'consumer') return null
  const members = new Map<string, ConsumerMember>()
  const targets = new Map<string, Partitions>()
  for (const member of group.members) {
    const subscription = subscriptionIn(group.metadataOf(member))
    if (subscription === null) return null
    const assigned = partitionsNamed(
      assignmentIn(member.assignment)?.assignedPartitions ?? [],
      catalogue.find,
    )
    targets.set(member.id, assigned)
    members.set(member.id, {
      ...newMember(member.id, member.groupInstanceId),
      rackId: subscription.rackId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      topicNames: subscription.topics,
      epoch: group.generation,
      previousEpoch: group.generation,
      assigned,
      classic: { sessionTimeoutMs: member.sessionTimeoutMs, protocols: member.protocols },
    })
  }
  const { generation } = group
  const { topics } = withTopics({ ...emptyGroup, members }, catalogue)
  return { ...emptyGroup, epoch: generation, targetEpoch: generation, members, targets, topics }
}

/** Whether all members use the classic protocol, so that the group can be downgraded. */
export function hasOnlyClassicMembers({ members }: ConsumerGroup): boolean {
  return members.size > 0 && members.values().every(({ classic }) => classic !== null)
}

/** The state of a classic group with the same members, which keep their partitions until they join again. */
export function downgraded(group: ConsumerGroup): Parameters<Group['restore']>[0] {
  const members = [...group.members.values()].map(
    ({ id, instanceId, clientId, clientHost, rebalanceTimeoutMs, assigned, classic }) =>
      ({
        id,
        groupInstanceId: instanceId,
        clientId,
        clientHost,
        rebalanceTimeoutMs,
        sessionTimeoutMs: classic!.sessionTimeoutMs,
        protocols: classic!.protocols,
        assignment: assignmentOf(group, assigned),
      }) satisfies Omit<Member, 'expiresAtMs' | 'joining' | 'syncing'>,
  )
  const epochs = group.members.values().map(({ epoch }) => epoch)
  return {
    generation: epochs.reduce((latest, epoch) => (isLaterCount(epoch, latest) ? epoch : latest)),
    protocolType: 'consumer',
    protocol: electProtocol(members),
    leader: members[0]!.id,
    stateSinceMs: -1,
    members,
  }
}
