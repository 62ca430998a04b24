export const nothing: Buffer = Buffer.alloc(0)

export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead'

export interface MemberProtocol {
  readonly name: string
  readonly metadata: Buffer
}

/** A client's request to join the group. */
export interface JoinRequest {
  memberId: string
  groupInstanceId: string | null
  clientId: string
  clientHost: string
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  protocolType: string
  protocols: readonly MemberProtocol[]
  /**
   * Whether the client can handle the error MEMBER_ID_REQUIRED by rejoining with the member id from the
   * response (KIP-394; JoinGroup v4).
   */
  canLearnId: boolean
  /**
   * Whether the client can be told that it is the leader but must skip the assignment (KIP-814; JoinGroup
   * v9).
   */
  canSkipAssignment: boolean
}

export interface JoinResult {
  errorCode: number
  generationId: number
  protocolType: string | null
  protocolName: string | null
  leader: string
  memberId: string
  skipAssignment: boolean
  /** All members with their metadata; only the leader gets them. */
  members: { memberId: string; groupInstanceId: string | null; metadata: Buffer }[]
}

export interface SyncRequest {
  memberId: string
  groupInstanceId: string | null
  generationId: number
  /** Null in old versions. */
  protocolType: string | null
  protocolName: string | null
  /** Only the leader sends them. */
  assignments: readonly { memberId: string; assignment: Buffer }[]
}

export interface SyncResult {
  errorCode: number
  assignment: Buffer
}

export interface Member {
  id: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  protocols: readonly MemberProtocol[]
  assignment: Buffer
  expiresAtMs: number
  /** Answers the member's JoinGroup, which waits for the rebalance to complete. */
  joining: ((result: JoinResult) => void) | null
  /** Answers the member's SyncGroup, which waits for the leader's assignment. */
  syncing: ((result: SyncResult) => void) | null
}

export interface GroupOptions {
  minSessionTimeoutMs: number
  maxSessionTimeoutMs: number
  maxSize: number
  initialDelayMs: number
}

export function allowsSession(options: GroupOptions, sessionTimeoutMs: number): boolean {
  return sessionTimeoutMs >= options.minSessionTimeoutMs && sessionTimeoutMs <= options.maxSessionTimeoutMs
}

/**
 * Each member votes for the first of its protocols that all members support. The protocol with most votes
 * wins.
 */
export function electProtocol(members: readonly Pick<Member, 'protocols'>[]): string {
  const candidates = members[0]!.protocols
    .map(({ name }) => name)
    .filter(name => members.every(member => member.protocols.some(protocol => protocol.name === name)))
  const votes = new Map<string, number>()
  for (const { protocols } of members) {
    const vote = protocols.find(({ name }) => candidates.includes(name))!.name
    votes.set(vote, (votes.get(vote) ?? 0) + 1)
  }
  return [...votes].reduce((best, vote) => (vote[1] > best[1] ? vote : best))[0]
}

export function failedJoin(code: number, memberId: string): JoinResult {
  return {
    errorCode: code,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    memberId,
    skipAssignment: false,
    members: [],
  }
}

export function failedSync(code: number): SyncResult {
  return { errorCode: code, assignment: nothing }
}

export function sameProtocols(a: readonly MemberProtocol[], b: readonly MemberProtocol[]): boolean {
  return (
    a.length === b.length &&
    a.every((protocol, i) => protocol.name === b[i]!.name && protocol.metadata.equals(b[i]!.metadata))
  )
}
