import { errorCode } from '@vivarium/kafka-protocol'
import { Group } from '../../src/groups/group.ts'
import type { GroupOptions, JoinRequest, JoinResult, SyncResult } from '../../src/groups/membership.ts'

/**
 * Creates a group in virtual time. Its state is stored immediately, unless the test calls `failPersisting`.
 */
export function group(options: Partial<GroupOptions> = {}) {
  let count = 0
  let persistError: number = errorCode.NONE
  let later: ((code: number) => void)[] | null = null
  const machine = new Group(
    'g',
    { minSessionTimeoutMs: 1000, maxSessionTimeoutMs: 60_000, maxSize: 100, initialDelayMs: 0, ...options },
    {
      newMemberId: prefix => `${prefix}-${++count}`,
      persist: (_group, done) => (later === null ? done(persistError) : later.push(done)),
    },
    0,
  )
  let nowMs = 0
  const join = (name: string, request: Partial<JoinRequest> = {}) => {
    const answer: { result: JoinResult | null } = { result: null }
    machine.join(
      {
        memberId: '',
        groupInstanceId: null,
        clientId: name,
        clientHost: '/127.0.0.1',
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 30_000,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: Buffer.from(name) }],
        canLearnId: false,
        canSkipAssignment: true,
        ...request,
      },
      nowMs,
      result => {
        answer.result = result
      },
    )
    return answer
  }
  const sync = (
    member: JoinResult,
    assignments: Record<string, string> = {},
    generationId = member.generationId,
  ) => {
    const answer: { result: SyncResult | null } = { result: null }
    machine.sync(
      {
        memberId: member.memberId,
        groupInstanceId: null,
        generationId,
        protocolType: null,
        protocolName: null,
        assignments: Object.entries(assignments).map(([memberId, text]) => ({
          memberId,
          assignment: Buffer.from(text),
        })),
      },
      nowMs,
      result => {
        answer.result = result
      },
    )
    return answer
  }
  const heartbeat = (member: JoinResult) =>
    machine.heartbeat(member.memberId, null, member.generationId, nowMs)
  const elapse = (ms: number, step = 100) => {
    for (const end = nowMs + ms; nowMs < end; ) {
      nowMs += step
      machine.elapse(nowMs)
    }
  }
  return {
    machine,
    join,
    sync,
    heartbeat,
    elapse,
    now: () => nowMs,
    /** From now on, storing ends when the test calls the functions in `list`. */
    persistLater: (list: ((code: number) => void)[]) => {
      later = list
    },
    failPersisting: (code: number) => {
      persistError = code
    },
  }
}

/** Creates a stable group of two members, each with its assignment. */
export function twoMembers() {
  const g = group()
  const first = g.join('a').result!
  g.sync(first, { [first.memberId]: 'all' })
  const second = g.join('b')
  const again = g.join('a', { memberId: first.memberId })
  const leader = again.result!
  const follower = second.result!
  const waiting = g.sync(follower)
  g.sync(leader, { [leader.memberId]: 'p0', [follower.memberId]: 'p1' })
  return { ...g, leader, follower, share: waiting.result!.assignment.toString() }
}
