import type { Cluster } from '../../cluster/cluster.ts'
import {
  decodeAssignment,
  decodeHolding,
  decodeSubscription,
  encodeAssignment,
  encodeCooperativeSubscription,
  encodeSubscription,
  missing,
} from '../../cluster/consumer-protocol.ts'
import type { GroupReader, Member } from '../group-reader.ts'
import { type AssignorName, assignors } from './assignors.ts'
import { ClassicMember, type GroupMemberOptions } from './classic-member.ts'

/** Makes a reader a member of a classic group, whose leading member assigns the partitions. */
export function joinClassicGroup(
  cluster: Cluster,
  reader: GroupReader,
  options: GroupMemberOptions & { assignor?: AssignorName },
): Member {
  // A group can change its assignor while it runs, because every member also offers the default one.
  const offered = [...new Set([assignors[options.assignor ?? 'range'], assignors.range])]
  let isCooperative = false
  let generationId = -1
  const member = new ClassicMember(
    cluster,
    {
      protocols: async () => {
        const topics = await reader.topics.names()
        const holding = { owned: reader.positions.owned, generationId }
        return offered.map(assignor => ({
          name: assignor.name,
          metadata: assignor.isCooperative
            ? encodeCooperativeSubscription(topics, holding)
            : encodeSubscription({ topics, userData: null }),
        }))
      },
      assign: async (assignorName, members) => {
        const assignor = assignors[assignorName as AssignorName]
        const candidates = members.map(({ memberId, metadata }) => {
          const { topics } = decodeSubscription(metadata)
          return [memberId, { topics, ...decodeHolding(metadata) }] as const
        })
        const topics = [...new Set(candidates.flatMap(([, candidate]) => candidate.topics))]
        const found = await cluster.refresh(topics)
        const counts = new Map(found.map(({ name, partitions }) => [name, partitions.length]))
        reader.topics.assigned(counts)
        return [...assignor.assign(new Map(candidates), counts)].map(([memberId, partitions]) => ({
          memberId,
          assignment: encodeAssignment({ partitions, userData: null }),
        }))
      },
      assigned: async (bytes, membership, assignorName) => {
        const { partitions } = decodeAssignment(bytes)
        isCooperative = assignors[assignorName as AssignorName].isCooperative
        generationId = membership.generationId
        if (!member.isLeader) reader.topics.assigned(new Map())
        // In the new generation, this member could overwrite the offsets of partitions that others have now.
        if (!isCooperative) reader.keepOnly(partitions)
        const leaving = missing(reader.positions.owned, partitions)
        if (leaving.length > 0) await reader.release(leaving)
        // Offsets belong to the present topics, which may have been deleted and created again under the same names.
        await cluster.refresh([...new Set(partitions.map(({ topic }) => topic))])
        await reader.assign(partitions)
        return isCooperative && leaving.length > 0
      },
      release: async isLeaving => {
        if (!isCooperative || isLeaving) await reader.release()
      },
      lost: async () => reader.lose(),
    },
    options,
  )
  return {
    get membership() {
      return member.membership
    },
    run: () => member.run(),
    topicsChanged: () => member.rejoin(),
    suspend: () => member.suspend(),
    resume: () => member.resume(),
    close: () => member.close(),
  }
}
