import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type CommittedTxn,
  continuePlan,
  Election,
  hierarchical,
  Leader,
  type LeaderEffects,
  type LeaderHistory,
  majority,
  type Notification,
  peerState,
  planSync,
  type Reconfiguration,
} from '../src/index.ts'

const entry = Uint8Array.of(1)

/** Creates a leader that records its effects as text. */
function leaderOf(
  own: LeaderHistory,
  voters: readonly bigint[] = [1n, 2n, 3n],
  next: Reconfiguration | null = null,
) {
  const lines: string[] = []
  const effects: LeaderEffects = {
    persistAcceptedEpoch: epoch => lines.push(`write acceptedEpoch ${epoch}`),
    persistCurrentEpoch: epoch => lines.push(`write currentEpoch ${epoch}`),
    sendLeaderInfo: (to, epoch) => lines.push(`${to} < LEADERINFO ${epoch}`),
    synchronize: (to, zxid) => lines.push(`${to} < history after ${zxid.toString(16)}`),
    startServing: zxid => lines.push(`serve from ${zxid.toString(16)}`),
    sendUpToDate: to => lines.push(`${to} < UPTODATE`),
    propose: zxid => lines.push(`propose ${zxid.toString(16)}`),
    commit: (zxid, _, nextLeader) =>
      lines.push(
        `commit ${zxid.toString(16)}${nextLeader === undefined ? '' : `, then ${nextLeader} leads`}`,
      ),
    confirm: round => lines.push(`confirm ${round}`),
    refuse: (to, reason) => lines.push(`refuse ${to}: ${reason.slice(0, 28)}`),
    giveUp: reason => lines.push(`give up: ${reason}`),
  }
  const leader = new Leader(1n, majority(voters), own, effects, next)
  const said = () => lines.splice(0)
  return { leader, said }
}

/** Creates such a leader that is established in epoch 5 with server 2. */
function established() {
  const { leader, said } = leaderOf({ acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n })
  leader.learnerInfo(2n, 4n, 0)
  leader.acceptedEpochDurable()
  leader.ackEpoch(2n, 4n, 0x4_0000_0002n, 0)
  leader.currentEpochDurable()
  leader.ack(2n, 5n << 32n, 0)
  assert.deepEqual(said().slice(2), [
    ...['write currentEpoch 5', '2 < history after 400000002', 'serve from 500000000', '2 < UPTODATE'],
  ])
  return { leader, said }
}

test('a leader discovers, synchronises and serves, and waits for the disk between the steps', () => {
  const { leader, said } = leaderOf({ acceptedEpoch: 4n, currentEpoch: 3n, lastZxid: 0x3_0000_0009n })
  leader.learnerInfo(2n, 6n, 0)
  assert.deepEqual(said(), ['write acceptedEpoch 7'], 'one more than any voter has accepted')
  leader.acceptedEpochDurable()
  assert.deepEqual(said(), ['2 < LEADERINFO 7'])
  leader.ackEpoch(2n, 3n, 0x3_0000_0008n, 0)
  assert.deepEqual(said(), ['write currentEpoch 7'])
  leader.currentEpochDurable()
  assert.deepEqual(said(), ['2 < history after 300000008'])
  leader.ack(2n, 7n << 32n, 0)
  assert.deepEqual(said(), ['serve from 700000000', '2 < UPTODATE'])
  leader.learnerInfo(3n, 4n, 0)
  leader.ackEpoch(3n, 2n, 0x2_0000_0001n, 0)
  leader.ack(3n, 7n << 32n, 0)
  assert.deepEqual(said(), ['3 < LEADERINFO 7', '3 < history after 200000001', '3 < UPTODATE'])
})

test('discovery rejects a learner with a newer history, and does not count one that accepted this epoch earlier', () => {
  const { leader, said } = leaderOf({ acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n })
  leader.learnerInfo(2n, 4n, 0)
  leader.acceptedEpochDurable()
  said()
  leader.ackEpoch(2n, 4n, 0x4_0000_0003n, 0)
  assert.deepEqual(said(), ['refuse 2: Follower is ahead of the lea'])
  leader.ackEpoch(2n, -1n, 0x4_0000_0001n, 0)
  assert.deepEqual(said(), [])
  leader.initTimedOut()
  assert.equal(said().length, 1, 'without a quorum it gives up')
})

test('discovery compares the epochs of two histories before their last transactions', () => {
  const { leader, said } = leaderOf({ acceptedEpoch: 5n, currentEpoch: 4n, lastZxid: 0x3_0000_0002n })
  for (const sid of [2n, 3n]) leader.learnerInfo(sid, 5n, 0)
  leader.acceptedEpochDurable()
  said()
  leader.ackEpoch(2n, 5n, 0x3_0000_0001n, 0)
  assert.match(said().join(), /^refuse 2/)
  leader.ackEpoch(3n, 3n, 0x3_0000_0009n, 0)
  assert.deepEqual(said(), ['write currentEpoch 6'])
})

test('an acknowledgement of NEWLEADER counts only once, and only for the leader’s epoch', () => {
  const { leader, said } = established()
  leader.ack(2n, 5n << 32n, 0)
  leader.ack(3n, 4n << 32n, 0)
  assert.deepEqual([said(), leader.synced], [[], [1n, 2n]])
})

test('the only voter leads immediately', () => {
  const { leader, said } = leaderOf({ acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n }, [1n])
  assert.deepEqual(said(), ['write acceptedEpoch 5'])
  leader.acceptedEpochDurable()
  assert.deepEqual(said(), ['write currentEpoch 5'])
  leader.currentEpochDurable()
  assert.deepEqual(said(), ['serve from 500000000'])
})

test('transactions are committed in order, once a quorum has them on disk', () => {
  const { leader, said } = established()
  for (const zxid of [0x5_0000_0001n, 0x5_0000_0002n, 0x5_0000_0003n]) leader.propose(zxid, entry)
  assert.deepEqual(said(), ['propose 500000001', 'propose 500000002', 'propose 500000003'])
  leader.ack(1n, 0x5_0000_0003n, 0)
  assert.deepEqual(said(), [])
  leader.ack(2n, 0x5_0000_0004n, 0)
  assert.deepEqual(said(), [], 'nobody can have what was never proposed')
  leader.ack(2n, 0x5_0000_0002n, 0)
  assert.deepEqual(said(), ['commit 500000001', 'commit 500000002'])
  leader.ack(9n, 0x5_0000_0003n, 0)
  assert.deepEqual(said(), [], 'one that has no vote does not count')
  leader.ack(3n, 0x5_0000_0003n, 0)
  assert.deepEqual(said(), ['commit 500000003'])
})

test('an acknowledgement also completes the quorum of earlier transactions', () => {
  const { leader, said } = established()
  for (const zxid of [0x5_0000_0001n, 0x5_0000_0002n]) leader.propose(zxid, entry)
  leader.ack(1n, 0x5_0000_0001n, 0)
  said()
  leader.ack(2n, 0x5_0000_0002n, 0)
  assert.deepEqual(said(), ['commit 500000001'])
})

test('when a learner is synchronised again, its earlier acknowledgements do not count', () => {
  const { leader, said } = established()
  leader.propose(0x5_0000_0001n, entry)
  leader.ack(2n, 0x5_0000_0001n, 0)
  // The learner reconnects. The leader will send it the uncommitted transactions again.
  leader.learnerGone(2n)
  leader.learnerInfo(2n, 5n, 0)
  leader.ackEpoch(2n, -1n, 0x5_0000_0001n, 0)
  said()
  leader.ack(1n, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), [])
  leader.ack(2n, 5n << 32n, 0)
  leader.ack(2n, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), ['2 < UPTODATE', 'commit 500000001'])
})

test('a reconfiguration and all later transactions need a quorum of the old and of the new members', () => {
  const { leader, said } = established()
  for (const joiner of [4n, 5n]) leader.ack(joiner, 5n << 32n, 0)
  const next = majority([1n, 4n, 5n])
  assert.equal(leader.hasQuorumOf(majority([3n, 6n])), false)
  assert.equal(leader.hasQuorumOf(next), true)
  leader.propose(0x5_0000_0001n, entry, { rule: next, mayLead: true })
  leader.propose(0x5_0000_0002n, entry)
  said()
  for (const sid of [1n, 2n, 3n]) leader.ack(sid, 0x5_0000_0002n, 0)
  assert.deepEqual(said(), [], 'all of the old members are one of the new')
  leader.ack(4n, 0x5_0000_0002n, 0)
  assert.deepEqual(said(), ['commit 500000001, then 1 leads', 'commit 500000002'])
  leader.propose(0x5_0000_0003n, entry)
  said()
  for (const sid of [2n, 3n, 5n]) leader.ack(sid, 0x5_0000_0003n, 0)
  assert.deepEqual(said(), [], 'the old members do not count any more')
  leader.ack(1n, 0x5_0000_0003n, 0)
  assert.deepEqual(said(), ['commit 500000003'])
  leader.propose(0x5_0000_0004n, entry, { rule: majority([1n]), mayLead: true })
  leader.ack(1n, 0x5_0000_0004n, 0)
  assert.deepEqual(said(), ['propose 500000004'], 'the next reconfiguration also needs the present members')
  leader.ack(4n, 0x5_0000_0004n, 0)
  assert.deepEqual(said(), ['commit 500000004, then 1 leads'])
})

test('a leader removed by a reconfiguration commits it, then hands over to the voter with the newest log', () => {
  const { leader, said } = established()
  leader.ack(3n, 5n << 32n, 0)
  leader.propose(0x5_0000_0001n, entry, { rule: majority([2n, 3n]), mayLead: false })
  leader.propose(0x5_0000_0002n, entry)
  said()
  leader.ack(1n, 0x5_0000_0002n, 0)
  leader.ack(3n, 0x5_0000_0002n, 0)
  leader.ack(2n, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), ['commit 500000001, then 3 leads'])
  leader.propose(0x5_0000_0003n, entry)
  leader.ack(2n, 0x5_0000_0002n, 0)
  assert.deepEqual(said(), [], 'what is left is for the next leader to decide')
  leader.learnerGone(2n)
  assert.deepEqual(said(), [])
  leader.learnerGone(3n)
  assert.deepEqual(said(), ['give up: server 3 is the leader in the new configuration'])
})

test('a leader hands over neither to itself nor to a voter that lacks the reconfiguration', () => {
  const { leader, said } = established()
  leader.propose(0x5_0000_0001n, entry, { rule: majority([1n, 2n, 3n]), mayLead: false })
  said()
  for (const sid of [1n, 3n]) leader.ack(sid, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), ['commit 500000001, then 3 leads'])
})

test('a leader that changes its address and is a quorum by itself commits the change, then steps down', () => {
  const { leader, said } = established()
  leader.propose(0x5_0000_0001n, entry, { rule: majority([1n]), mayLead: false })
  said()
  for (const sid of [1n, 2n]) leader.ack(sid, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), ['commit 500000001, then 1 leads'])
  leader.checkQuorum(0, 1_000)
  assert.match(said().join(), /^give up: this server must be elected again/)
})

test('initLimit does not depose an established leader', () => {
  const { leader, said } = established()
  leader.initTimedOut()
  assert.deepEqual(said(), [])
})

test('a new leader also needs a quorum of a proposed configuration, and then applies it', () => {
  const own = { acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n }
  const next = { rule: majority([1n, 4n, 5n]), mayLead: true }
  const { leader, said } = leaderOf(own, [1n, 2n, 3n], next)
  leader.learnerInfo(2n, 4n, 0)
  assert.deepEqual(said(), [], 'none of the new members')
  leader.learnerInfo(4n, 4n, 0)
  assert.deepEqual(said(), ['write acceptedEpoch 5'])
  leader.acceptedEpochDurable()
  for (const sid of [2n, 4n]) leader.ackEpoch(sid, 4n, 0x4_0000_0002n, 0)
  leader.currentEpochDurable()
  said()
  leader.ack(2n, 5n << 32n, 0)
  assert.deepEqual(said(), [])
  leader.ack(4n, 5n << 32n, 0)
  assert.deepEqual(said(), ['serve from 500000000', '2 < UPTODATE', '4 < UPTODATE'])
  leader.propose(0x5_0000_0001n, entry)
  said()
  for (const sid of [1n, 4n]) leader.ack(sid, 0x5_0000_0001n, 0)
  assert.deepEqual(said(), ['commit 500000001'])
})

test('a new leader that a proposed configuration removes makes way for another', () => {
  const own = { acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n }
  const { leader, said } = leaderOf(own, [1n, 2n], { rule: majority([2n]), mayLead: false })
  leader.learnerInfo(2n, 4n, 0)
  leader.acceptedEpochDurable()
  leader.ackEpoch(2n, 4n, own.lastZxid, 0)
  leader.currentEpochDurable()
  said()
  leader.ack(2n, 5n << 32n, 0)
  assert.match(said().at(-1)!, /^give up: this server cannot lead/)
})

test('a sync completes after the earlier commits, and only if a quorum still follows', () => {
  const { leader, said } = established()
  const answered: string[] = []
  leader.propose(0x5_0000_0001n, entry)
  leader.afterOutstanding(() => answered.push('first'))
  leader.confirmed(2n, leader.round, 0)
  assert.equal(answered.length, 0, 'a proposal is outstanding')
  leader.ack(1n, 0x5_0000_0001n, 0)
  leader.ack(2n, 0x5_0000_0001n, 0)
  assert.equal(answered.join(), 'first')
  leader.afterOutstanding(() => answered.push('second'))
  leader.confirmed(2n, leader.round - 1, 0)
  assert.equal(answered.join(), 'first', 'that answers an older question')
  leader.confirmed(2n, leader.round, 0)
  assert.equal(answered.join(), 'first,second')
  assert.ok(said().includes('confirm 2'))
})

test('a sync completes before later proposals are committed', () => {
  const { leader, said } = established()
  const order: string[] = []
  leader.propose(0x5_0000_0001n, entry)
  leader.afterOutstanding(() => order.push(...said(), 'first'))
  leader.propose(0x5_0000_0002n, entry)
  leader.afterOutstanding(() => order.push('second'))
  said()
  for (const zxid of [0x5_0000_0001n, 0x5_0000_0002n]) for (const sid of [1n, 2n]) leader.ack(sid, zxid, 0)
  assert.deepEqual([...order, ...said()], ['commit 500000001', 'first', 'commit 500000002'])
})

test('a leader steps down when it loses its quorum, or when a voter has accepted a newer epoch', () => {
  const silent = established()
  silent.leader.checkQuorum(1_000, 1_000)
  assert.deepEqual(silent.said(), [])
  silent.leader.checkQuorum(1_001, 1_000)
  assert.deepEqual(silent.said(), ['give up: Not sufficient followers synced, only synced with sids: [ 1 ]'])
  const promised = established()
  promised.leader.learnerInfo(3n, 6n, 0)
  assert.match(promised.said()[0]!, /^give up: server 3 has accepted epoch 6/)
  promised.leader.propose(0x5_0000_0001n, entry)
  assert.deepEqual(promised.said(), [], 'nothing is proposed after that')
})

test('every message of a learner counts as a heartbeat', () => {
  const { leader, said } = established()
  const messages = [
    (nowMs: number) => leader.ack(2n, 5n << 32n, nowMs),
    (nowMs: number) => leader.confirmed(2n, 1, nowMs),
    (nowMs: number) => leader.heardFrom(2n, nowMs),
    (nowMs: number) => leader.ackEpoch(2n, -1n, 5n << 32n, nowMs),
    (nowMs: number) => leader.learnerInfo(2n, 5n, nowMs),
  ]
  for (const [index, send] of messages.entries()) {
    send(index * 1_000)
    leader.checkQuorum((index + 1) * 1_000, 1_000)
  }
  assert.ok(!said().some(line => line.startsWith('give up')))
})

test('a leader that has stepped down does nothing more', () => {
  const { leader, said } = leaderOf({ acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n })
  leader.learnerInfo(2n, 4n, 0)
  leader.initTimedOut()
  said()
  leader.acceptedEpochDurable()
  leader.learnerInfo(3n, 9n, 0)
  leader.ackEpoch(2n, 4n, 0x4_0000_0002n, 0)
  leader.currentEpochDurable()
  leader.ack(2n, 5n << 32n, 0)
  leader.initTimedOut()
  assert.deepEqual(said(), [])
})

test('DIFF, TRUNC or SNAP is chosen by the learner’s last transaction', () => {
  const at = (epoch: bigint, counter: bigint): CommittedTxn => ({ zxid: (epoch << 32n) | counter, entry })
  const memory = [at(1n, 3n), at(1n, 4n), at(2n, 1n), at(2n, 2n)]
  const check = (epoch: bigint, counter: bigint, expected: string, mayReadLog = false) => {
    const plan = planSync((epoch << 32n) | counter, memory, (2n << 32n) | 2n, mayReadLog)
    const detail = 'txns' in plan ? ` ${plan.zxid.toString(16)} +${plan.txns.length}` : ''
    assert.equal(plan.mode + detail, expected, `a learner at ${epoch}:${counter}`)
  }
  check(2n, 2n, 'diff 200000002 +0')
  check(1n, 4n, 'diff 200000002 +2')
  check(2n, 0n, 'diff 200000002 +2')
  check(2n, 5n, 'trunc 200000002 +0')
  check(3n, 0n, 'diff 200000002 +0')
  check(1n, 5n, 'snap')
  check(1n, 2n, 'snap')
  check(1n, 2n, 'read-log', true)
  const gap = planSync((1n << 32n) | 4n, [at(1n, 3n), at(1n, 6n)], (1n << 32n) | 6n, false)
  assert.deepEqual(gap.mode === 'trunc' && [gap.zxid, gap.txns.length], [(1n << 32n) | 3n, 1])
  assert.equal(continuePlan(5n, null).mode, 'snap')
  assert.equal(continuePlan(5n, []).mode, 'snap')
})

/** Creates an election that records its messages and decision. */
function electionOf(myId: bigint, rule = majority([1n, 2n, 3n])) {
  const sent: string[] = []
  const decided: number[] = []
  const election = new Election(
    {
      myId,
      current: rule,
      next: null,
      isObserver: !rule.voters.has(myId),
      minNotificationMs: 200,
      maxNotificationMs: 1_000,
      finalizeMs: 200,
    },
    {
      send: (to, vote) => sent.push(`${to}: ${vote.leader} in ${vote.round}`),
      reconnect: () => sent.push('reconnect'),
      decided: (_, state) => decided.push(state),
      betterCandidateAppeared: () => sent.push('better candidate'),
    },
  )
  return { election, sent: () => sent.splice(0), decided }
}

const candidacy = (sender: bigint, leader: bigint, rest: Partial<Notification> = {}): Notification => ({
  sender,
  leader,
  zxid: 0n,
  peerEpoch: 0n,
  round: 1n,
  state: peerState.LOOKING,
  version: 2,
  ...rest,
})

test('the newest history wins, after a short wait for a better candidate unless all voters agree', () => {
  const { election, sent, decided } = electionOf(1n)
  election.start({ lastZxid: 0n, peerEpoch: 0n }, 0)
  assert.deepEqual(sent(), ['2: 1 in 1', '3: 1 in 1'])
  election.received(candidacy(2n, 2n, { zxid: 5n }), 10)
  assert.deepEqual(sent(), ['2: 2 in 1', '3: 2 in 1'])
  election.elapse(209)
  assert.deepEqual(decided, [])
  election.elapse(210)
  assert.deepEqual(decided, [peerState.FOLLOWING])
  const all = electionOf(3n)
  all.election.start({ lastZxid: 9n, peerEpoch: 1n }, 0)
  all.election.received(candidacy(1n, 3n, { zxid: 9n, peerEpoch: 1n }), 10)
  all.election.received(candidacy(2n, 3n, { zxid: 9n, peerEpoch: 1n }), 10)
  assert.deepEqual(all.decided, [peerState.LEADING])
})

test('the election does not wait for an unreachable voter', () => {
  const { election, decided } = electionOf(2n)
  election.start({ lastZxid: 0n, peerEpoch: 0n }, 0)
  election.received(candidacy(1n, 2n), 10)
  assert.deepEqual(decided, [])
  election.reachable(3n, false, 20)
  assert.deepEqual(decided, [peerState.LEADING])
  election.start({ lastZxid: 0n, peerEpoch: 0n }, 1_000)
  election.reachable(3n, true, 1_001)
  election.received(candidacy(1n, 2n, { round: 2n }), 1_002)
  assert.equal(decided.length, 1)
  election.elapse(1_202)
  assert.equal(decided.length, 2)
})

test('a voter with a worse candidate is told of the better one', () => {
  const { election, sent } = electionOf(3n)
  election.start({ lastZxid: 5n, peerEpoch: 0n }, 0)
  sent()
  election.received(candidacy(1n, 1n, { zxid: 5n }), 10)
  assert.deepEqual(sent(), ['1: 3 in 1'])
  election.received(candidacy(1n, 3n, { zxid: 5n }), 11)
  assert.deepEqual(sent(), [])
})

test('a late server joins the leader of a quorum once that leader confirms that it leads', () => {
  const { election, decided } = electionOf(1n)
  election.start({ lastZxid: 99n, peerEpoch: 9n }, 0)
  election.received(candidacy(2n, 3n, { round: 7n, state: peerState.FOLLOWING }), 1)
  assert.deepEqual(decided, [])
  election.received(candidacy(3n, 3n, { round: 7n, state: peerState.LEADING }), 2)
  assert.deepEqual(decided, [peerState.FOLLOWING])
  assert.equal(election.vote.leader, 3n)
})

test('without replies, the vote is repeated at growing intervals, and later rounds are joined', () => {
  const { election, sent } = electionOf(1n)
  election.start({ lastZxid: 0n, peerEpoch: 0n }, 0)
  sent()
  election.elapse(199)
  assert.deepEqual(sent(), [])
  election.elapse(200)
  assert.deepEqual(sent(), ['reconnect', '2: 1 in 1', '3: 1 in 1'])
  assert.equal(election.nextDeadlineMs, 600)
  election.received(candidacy(2n, 2n, { round: 5n }), 300)
  assert.deepEqual(sent(), ['2: 2 in 5', '3: 2 in 5'])
  election.received(candidacy(3n, 3n, { round: 2n }), 310)
  assert.deepEqual(sent(), ['3: 2 in 5'], 'one that lags is told')
})

test('a voter that must not vote is not counted and cannot lead', () => {
  const { election, sent, decided } = electionOf(1n)
  election.reconfigure({ current: majority([1n, 2n, 3n]), next: null, isObserver: true })
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  election.received(candidacy(2n, 2n, { zxid: 9n }), 1)
  election.received(candidacy(3n, 1n, { zxid: 9n }), 2)
  election.elapse(1_000)
  assert.deepEqual(decided, [], 'one vote of three is not enough')
  const nobody = -(2n ** 63n)
  const votes = sent().filter(message => message !== 'reconnect')
  assert.ok(votes.length > 0 && votes.every(vote => vote.includes(`: ${nobody} in`)), votes.join())
  election.received(candidacy(3n, 2n, { zxid: 9n }), 1_001)
  election.elapse(2_000)
  assert.deepEqual([decided, election.vote.leader], [[peerState.OBSERVING], 2n])
})

test('a voter that must not vote does not lead, even if all others vote for it', () => {
  const { election, decided } = electionOf(1n)
  election.reconfigure({ current: majority([1n, 2n, 3n]), next: null, isObserver: true })
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  for (const sender of [2n, 3n]) election.received(candidacy(sender, 1n), 1)
  election.elapse(1_000)
  assert.deepEqual(decided, [])
})

test('a voter that only observes a leader does not count towards that leader’s quorum', () => {
  const { election, decided } = electionOf(1n)
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  election.received(candidacy(3n, 3n, { state: peerState.LEADING }), 1)
  election.received(candidacy(2n, 3n, { state: peerState.OBSERVING }), 2)
  assert.deepEqual(decided, [])
})

test('a leader is told if a voter that was unreachable turns out to be the better candidate', () => {
  const { election, sent } = electionOf(2n)
  const findsBetterCandidate = (sender: bigint, rest: Partial<Notification> = {}) => {
    election.received(candidacy(sender, sender, rest), 30)
    return sent().includes('better candidate')
  }
  const elect = () => {
    election.start({ lastZxid: 5n, peerEpoch: 0n }, 0)
    election.reachable(3n, false, 10)
    election.received(candidacy(1n, 2n, { zxid: 5n, round: election.vote.round }), 20)
    sent()
  }
  elect()
  assert.deepEqual(
    [
      findsBetterCandidate(1n, { zxid: 9n }),
      findsBetterCandidate(3n, { zxid: 4n }),
      findsBetterCandidate(3n, { zxid: 5n }),
    ],
    [false, false, true],
    'not by who was asked, nor by who has less',
  )
  elect()
  election.epochEstablished(1n)
  assert.equal(findsBetterCandidate(3n, { zxid: 9n }), false, 'it serves already')
})

test('a voter of the next configuration votes, but is not a candidate', () => {
  const { election, sent, decided } = electionOf(4n)
  election.reconfigure({ current: majority([1n, 2n, 3n]), next: majority([1n, 4n, 5n]), isObserver: false })
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  assert.ok(sent().every(vote => vote.includes(`: ${-(2n ** 63n)} in`)))
  election.received(candidacy(1n, 1n, { zxid: 9n }), 1)
  assert.deepEqual(
    sent(),
    [1n, 2n, 3n, 5n].map(sid => `${sid}: 1 in 1`),
  )
  election.received(candidacy(2n, 1n, { zxid: 9n }), 2)
  election.elapse(2_000)
  assert.deepEqual([decided, election.vote.leader], [[peerState.FOLLOWING], 1n])
})

test('an observer follows the chosen leader and does not reply to voters', () => {
  const { election, sent, decided } = electionOf(9n)
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  election.start({ lastZxid: 7n, peerEpoch: 1n }, 0)
  sent()
  election.received(candidacy(2n, 2n, { round: 1n }), 1)
  assert.deepEqual(sent(), [])
  election.received(candidacy(2n, 2n, { round: 4n, state: peerState.LEADING }), 2)
  election.received(candidacy(3n, 2n, { round: 4n, state: peerState.FOLLOWING }), 3)
  assert.deepEqual(decided, [peerState.OBSERVING])
})

test('a quorum of groups has more than half of the weight in more than half of the groups', () => {
  const rule = hierarchical(
    [
      [1n, 2n, 3n],
      [4n, 5n, 6n],
      [7n, 8n],
    ],
    new Map([
      [7n, 0],
      [8n, 0],
      [1n, 3],
    ]),
  )
  const check = (servers: bigint[], expected: boolean) =>
    assert.equal(rule.isQuorum(servers), expected, String(servers))
  check([1n, 4n, 5n], true)
  check([2n, 3n, 4n, 5n], false)
  check([1n, 7n, 8n], false)
  assert.equal(rule.weightOf(7n), 0)
})
