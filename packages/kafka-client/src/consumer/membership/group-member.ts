import type { Cluster } from '../../cluster/cluster.ts'
import {
  type Assignment,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  type Subscription,
} from '../../cluster/consumer-protocol.ts'
import type { Membership } from '../../common/records.ts'
import { ClassicMember, type GroupMemberOptions } from './classic-member.ts'

/** The callbacks of a group member. */
export interface GroupRole {
  /** Name of the assignor. All members of a group must use the same one. */
  readonly assignorName: string
  subscription(): Subscription | Promise<Subscription>
  /** Assigns partitions to all members. Called only on the member that leads the group. */
  assign(
    members: ReadonlyMap<string, Subscription>,
  ): Map<string, Assignment> | Promise<Map<string, Assignment>>
  /** Called after each rebalance with this member's assignment. */
  assigned(assignment: Assignment, membership: Membership): void | Promise<void>
  /** Called when a rebalance starts, as the last opportunity to commit offsets of the current assignment. */
  revoked(): void | Promise<void>
  /**
   * Called when the member was removed from the group. It can no longer commit, and its partitions may
   * already have other owners.
   */
  lost(): void | Promise<void>
  /** Whether the member has nothing left to commit, so that `close` need not wait for a rebalance to end. */
  isSettled?(): boolean
}

/**
 * A member of a consumer group with a custom assignor. Joins, sends heartbeats, and joins again after each
 * rebalance.
 */
export class GroupMember {
  readonly #member: ClassicMember

  /**
   * If `memberId` is given, the member first tries to join with that id, in order to take the place of a
   * member that has crashed.
   */
  constructor(cluster: Cluster, role: GroupRole, options: GroupMemberOptions & { memberId?: string }) {
    this.#member = new ClassicMember(
      cluster,
      {
        protocols: async () => [
          { name: role.assignorName, metadata: encodeSubscription(await role.subscription()) },
        ],
        assign: async (_, members) => {
          const subscriptions = members.map(
            ({ memberId, metadata }) => [memberId, decodeSubscription(metadata)] as const,
          )
          const assignments = await role.assign(new Map(subscriptions))
          return [...assignments].map(([memberId, assignment]) => ({
            memberId,
            assignment: encodeAssignment(assignment),
          }))
        },
        assigned: async (assignment, membership) => {
          await role.assigned(decodeAssignment(assignment), membership)
          return false
        },
        release: async () => role.revoked(),
        lost: async () => role.lost(),
        isSettled: () => role.isSettled?.() ?? false,
      },
      options,
    )
  }

  /** This member's id and generation; null while the group is rebalancing. */
  get membership(): Membership | null {
    return this.#member.membership
  }

  /** The id that the coordinator has given this member; empty if it has none. */
  get memberId(): string {
    return this.#member.memberId
  }

  /**
   * Joins the group, and stays a member until `close` is called. Rejects if the member cannot join or stay,
   * for example because the group uses another assignor.
   */
  run(): Promise<void> {
    return this.#member.run()
  }

  /** Triggers a rebalance. Call it when this member's topics or user data have changed. */
  rejoin(): void {
    this.#member.rejoin()
  }

  /** Calls `revoked`, so that offsets can be committed, and leaves the group. */
  close(): Promise<void> {
    return this.#member.close()
  }
}
