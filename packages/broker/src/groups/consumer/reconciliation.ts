import type { Partitions } from './assignors.ts'
import type { ConsumerGroup, ConsumerMember } from './group-state.ts'

const none: Partitions = new Set()

/**
 * Moves a member as close to its target assignment as possible. A partition is not given to a new owner until
 * its previous owner has revoked it.
 */
export function reconcile(
  group: ConsumerGroup,
  member: ConsumerMember,
  owned: Partitions | null,
): ConsumerMember {
  if (member.state === 'stable' && member.epoch === group.targetEpoch) return member
  const stillOwns = (partitions: Partitions) =>
    partitions.size > 0 && owned?.isDisjointFrom(partitions) !== true
  if (member.state === 'unrevoked' && stillOwns(member.revoking)) return member
  const target = group.targets.get(member.id) ?? none
  const kept = member.assigned.intersection(target)
  const revoking = member.assigned.difference(target)
  if (stillOwns(revoking)) return { ...member, state: 'unrevoked', assigned: kept, revoking }
  const wanted = [...target.difference(kept)]
  const free = wanted.filter(partition => isFree(group, member.id, partition))
  return {
    ...member,
    state: free.length < wanted.length ? 'unreleased' : 'stable',
    epoch: group.targetEpoch,
    previousEpoch: member.epoch,
    assigned: kept.union(new Set(free)),
    revoking: none,
  }
}

/** Whether the member is still waiting for partitions that others have not revoked. */
export function awaitsOthers(group: ConsumerGroup, member: ConsumerMember): boolean {
  const target = group.targets.get(member.id) ?? none
  return [...target.difference(member.assigned)].some(partition => !isFree(group, member.id, partition))
}

function isFree({ members }: ConsumerGroup, memberId: string, partition: string): boolean {
  for (const { id, assigned, revoking } of members.values())
    if (id !== memberId && (assigned.has(partition) || revoking.has(partition))) return false
  return true
}
