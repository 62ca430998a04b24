import { pushTo } from '@vivarium/platform/internal/base'
import type { Holding } from '../../cluster/consumer-protocol.ts'
import type { TopicPartition } from '../../common/records.ts'

export interface Candidate extends Holding {
  topics: readonly string[]
}

/** Distributes the partitions of all subscribed topics over the members of a group. */
export interface Assignor {
  readonly name: string
  /**
   * Whether members keep reading their partitions while the group rebalances, and give up only the partitions
   * that move to another member.
   */
  readonly isCooperative: boolean
  assign(
    members: ReadonlyMap<string, Candidate>,
    partitionCounts: ReadonlyMap<string, number>,
  ): Map<string, TopicPartition[]>
}

/**
 * An assignor that the application provides. It uses eager rebalancing. Use `consumerProtocol` to encode and
 * decode its subscriptions and assignments.
 */
export interface CustomAssignor {
  /** The name on which the members of a group agree. */
  readonly name: string
  /** Returns this member's subscription, before each join. */
  subscribe(topics: readonly string[]): Buffer | Promise<Buffer>
  /** Called on the member that leads the group. `Cluster.known` then describes the topics of all members. */
  assign(
    members: readonly { memberId: string; subscription: Buffer }[],
  ): Promise<readonly { memberId: string; assignment: Buffer }[]>
}

/**
 * Apache's RangeAssignor: divides each topic's partitions into equal ranges. For example, with 5 partitions
 * and 2 members, one member gets partitions 0–2 and the other gets 3–4. If several topics have the same
 * partition count, partitions with the same number go to the same member.
 */
export const range: Assignor = {
  name: 'range',
  isCooperative: false,
  assign(members, partitionCounts) {
    const shares = new Map<string, TopicPartition[]>([...members.keys()].map(id => [id, []]))
    for (const [topic, ids] of subscribersOf(members)) {
      const count = partitionCounts.get(topic) ?? 0
      let next = 0
      for (const [i, id] of ids.entries()) {
        const share = Math.floor(count / ids.length) + (i < count % ids.length ? 1 : 0)
        for (let j = 0; j < share; j++) shares.get(id)!.push({ topic, partition: next++ })
      }
    }
    return shares
  },
}

/**
 * Apache's RoundRobinAssignor: deals out the partitions of all topics in turn, skipping members that do not
 * read a topic.
 */
export const roundRobin: Assignor = {
  name: 'roundrobin',
  isCooperative: false,
  assign(members, partitionCounts) {
    const ids = [...members.keys()].sort()
    const shares = new Map<string, TopicPartition[]>(ids.map(id => [id, []]))
    let turn = 0
    for (const [topic, list] of [...subscribersOf(members)].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const subscribers = new Set(list)
      for (let partition = 0; partition < (partitionCounts.get(topic) ?? 0); partition++) {
        while (!subscribers.has(ids[turn % ids.length]!)) turn++
        shares.get(ids[turn++ % ids.length]!)!.push({ topic, partition })
      }
    }
    return shares
  },
}

/**
 * Compatible with Apache's CooperativeStickyAssignor: members keep their partitions as long as the
 * distribution stays even. A partition that must move is first revoked from its old owner. The old owner then
 * triggers a second rebalance, in which the new owner gets the partition.
 */
export const cooperativeSticky: Assignor = {
  name: 'cooperative-sticky',
  isCooperative: true,
  assign(members, partitionCounts) {
    const owners = ownersOf(members, partitionCounts)
    const shares = new Map<string, TopicPartition[]>([...members.keys()].map(id => [id, []]))
    for (const { id, ...partition } of owners.values()) shares.get(id)!.push(partition)
    const subscribers = subscribersOf(members)
    const least = (ids: readonly string[]) =>
      ids.reduce((a, b) => (shares.get(b)!.length < shares.get(a)!.length ? b : a))
    for (const [topic, ids] of subscribers)
      for (let partition = 0; partition < (partitionCounts.get(topic) ?? 0); partition++)
        if (!owners.has(`${topic} ${partition}`)) shares.get(least(ids))!.push({ topic, partition })
    // Each move lowers the sum of the squared shares, so this loop ends.
    for (let hasMoved = true; hasMoved; ) {
      hasMoved = false
      for (const share of shares.values())
        for (let i = share.length - 1; i >= 0; i--) {
          const to = least(subscribers.get(share[i]!.topic)!)
          if (shares.get(to)!.length + 1 >= share.length) continue
          shares.get(to)!.push(...share.splice(i, 1))
          hasMoved = true
        }
    }
    for (const [id, share] of shares)
      shares.set(
        id,
        share.filter(({ topic, partition }) => (owners.get(`${topic} ${partition}`)?.id ?? id) === id),
      )
    return shares
  },
}

export const assignors = {
  range,
  'cooperative-sticky': cooperativeSticky,
  roundrobin: roundRobin,
  /** kafkajs's name. */
  RoundRobinAssigner: { ...roundRobin, name: 'RoundRobinAssigner' },
} as const

export type AssignorName = keyof typeof assignors

/** The members that read each topic, in the order of their ids. */
function subscribersOf(members: ReadonlyMap<string, Candidate>): Map<string, string[]> {
  const subscribers = new Map<string, string[]>()
  for (const id of [...members.keys()].sort())
    for (const topic of new Set(members.get(id)!.topics)) {
      pushTo(subscribers, topic, id)
    }
  return subscribers
}

/**
 * Returns the current owner of each partition. If two members claim a partition, the member with the later
 * generation owns it. If their generations are equal, the partition has no owner.
 */
function ownersOf(
  members: ReadonlyMap<string, Candidate>,
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, TopicPartition & { id: string }> {
  const claims = new Map<string, TopicPartition & { id: string; generationId: number; isDisputed: boolean }>()
  for (const [id, { owned, generationId, topics }] of members) {
    const subscribed = new Set(topics)
    for (const { topic, partition } of owned) {
      if (partition >= (partitionCounts.get(topic) ?? 0) || !subscribed.has(topic)) continue
      const key = `${topic} ${partition}`
      const other = claims.get(key)
      if (other === undefined || other.generationId < generationId)
        claims.set(key, { id, topic, partition, generationId, isDisputed: false })
      else if (other.generationId === generationId) other.isDisputed = true
    }
  }
  return new Map(
    [...claims]
      .filter(([, { isDisputed }]) => !isDisputed)
      .map(([key, { id, topic, partition }]) => [key, { id, topic, partition }]),
  )
}
