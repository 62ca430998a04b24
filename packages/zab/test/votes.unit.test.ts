import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  Election,
  hierarchical,
  majority,
  type Notification,
  peerState,
  type QuorumRule,
} from '../src/index.ts'

const { LOOKING, FOLLOWING, LEADING } = peerState

/** Server 1 of an ensemble of three, in its first round. Its history ends at zxid 5 of epoch 1. */
function candidate(current: QuorumRule = majority([1n, 2n, 3n]), next: QuorumRule | null = null) {
  const sent: string[] = []
  const decisions: string[] = []
  const options = {
    isObserver: false,
    myId: 1n,
    minNotificationMs: 200,
    maxNotificationMs: 60_000,
    finalizeMs: 200,
  }
  const election = new Election(
    { ...options, current, next },
    {
      send: (to, { leader }) => sent.push(`${to}: ${leader}`),
      reconnect: () => {},
      decided: ({ leader }, state) => decisions.push(`${leader} ${state === LEADING ? 'leads' : 'followed'}`),
      betterCandidateAppeared: () => decisions.push('better'),
    },
  )
  election.start({ lastZxid: 5n, peerEpoch: 1n }, 0)
  const hear = (sender: bigint, leader: bigint, more: Partial<Notification> = {}) => {
    sent.length = 0
    const usual = { zxid: 5n, peerEpoch: 1n, round: 1n, state: LOOKING, version: 2 }
    election.received({ sender, leader, ...usual, ...more }, 0)
    return sent.join(', ')
  }
  return { election, decisions, hear, vote: () => election.vote.leader }
}

test('the newest epoch wins, then the newest transaction, then the largest id', () => {
  const better = (leader: bigint, more: Partial<Notification>) => {
    const one = candidate()
    one.hear(2n, leader, more)
    return one.vote() === leader
  }
  assert.equal(better(2n, { peerEpoch: 2n, zxid: 1n }), true)
  assert.equal(better(2n, { peerEpoch: 0n, zxid: 9n }), false)
  assert.equal(better(2n, { zxid: 6n }), true)
  assert.equal(better(2n, { zxid: 4n }), false)
  assert.equal(better(2n, {}), true)
})

test('a server that may not lead gets no vote', () => {
  const weights = new Map([
    [1n, 1],
    [2n, 1],
    [3n, 0],
  ])
  const one = candidate(hierarchical([[1n, 2n, 3n]], weights))
  one.hear(3n, 3n, { zxid: 9n })
  assert.equal(one.vote(), 1n)
})

test('votes for non-members and for unknown histories are ignored', () => {
  for (const [leader, zxid] of [
    [9n, 99n],
    [2n, -1n],
  ] as const) {
    const one = candidate()
    one.hear(2n, leader, { zxid, peerEpoch: 7n })
    one.hear(3n, leader, { zxid, peerEpoch: 7n })
    one.election.elapse(200)
    assert.deepEqual([one.vote(), one.decisions], [1n, []])
  }
})

test('only votes with the same history and round count together', () => {
  for (const [difference, decided] of [
    [{}, ['3 followed']],
    [{ zxid: 7n }, []],
    [{ peerEpoch: 0n }, []],
  ] as const) {
    const one = candidate()
    one.hear(3n, 3n, { zxid: 8n })
    assert.equal(one.election.nextDeadlineMs, 200)
    one.election.reachable(2n, true, 0)
    one.hear(3n, 3n, { zxid: 8n, ...difference })
    one.election.elapse(200)
    assert.deepEqual(one.decisions, decided)
  }
})

test('an unreachable voter is not waited for, and may show up later as the better candidate', () => {
  const one = candidate()
  one.hear(2n, 1n)
  assert.deepEqual(one.decisions, [])
  one.election.reachable(3n, false, 0)
  assert.deepEqual(one.decisions, ['1 leads'])
  one.election.reachable(3n, false, 0)
  assert.deepEqual(one.decisions, ['1 leads'], 'it has been elected already')
  assert.equal(one.hear(3n, 3n, { zxid: 9n }), '3: 1')
  assert.deepEqual(one.decisions, ['1 leads', 'better'])
})

test('a server joins a leader when the leader itself and a quorum say so, whatever the round', () => {
  const one = candidate()
  one.hear(2n, 3n, { state: FOLLOWING, round: 7n, zxid: 1n })
  one.hear(2n, 3n, { state: FOLLOWING, round: 7n, zxid: 1n })
  assert.deepEqual(one.decisions, [], 'the leader may be dead')
  one.hear(3n, 3n, { state: LEADING, round: 6n, zxid: 9n })
  assert.deepEqual(one.decisions, ['3 followed'])
  const other = candidate()
  other.hear(2n, 3n, { state: FOLLOWING, round: 7n, peerEpoch: 4n })
  other.hear(3n, 3n, { state: LEADING, round: 7n, peerEpoch: 5n })
  assert.deepEqual(other.decisions, [], 'they follow it in different epochs')
  other.hear(2n, 3n, { state: FOLLOWING, round: 7n, peerEpoch: 4n, version: 0 })
  other.hear(3n, 3n, { state: LEADING, round: 7n, peerEpoch: 5n })
  assert.deepEqual(other.decisions, ['3 followed'], 'old servers do not know the epoch')
})

test('servers that follow different leaders do not form a quorum', () => {
  const one = candidate(majority([1n, 2n, 3n, 4n]))
  one.hear(2n, 2n, { state: LEADING })
  one.hear(3n, 4n, { state: FOLLOWING })
  one.hear(4n, 4n, { state: LEADING })
  assert.deepEqual(one.decisions, [])
})

test('during a reconfiguration, both configurations must agree, and members of either may lead', () => {
  const one = candidate(majority([1n, 2n, 3n]), majority([1n, 4n, 5n]))
  one.hear(2n, 4n, { zxid: 9n })
  assert.equal(one.vote(), 4n, 'a member of the next configuration')
  one.hear(3n, 4n, { zxid: 9n })
  one.election.elapse(200)
  assert.deepEqual(one.decisions, [])
  one.hear(4n, 4n, { zxid: 9n })
  one.election.elapse(one.election.nextDeadlineMs)
  assert.deepEqual(one.decisions, ['4 followed'])
})

test('a better candidate gets the whole time to find supporters', () => {
  for (const better of [{ zxid: 6n }, { round: 2n }]) {
    const { election, decisions } = candidate()
    const usual = { zxid: 5n, peerEpoch: 1n, round: 1n, state: LOOKING, version: 2 }
    election.received({ ...usual, sender: 2n, leader: 1n }, 0)
    election.received({ ...usual, sender: 2n, leader: 2n, ...better }, 150)
    election.elapse(349)
    assert.deepEqual(decisions, [])
    election.elapse(350)
    assert.deepEqual(decisions, ['2 followed'])
  }
})

test('a server joins immediately when the leader of its own round reports that it leads', () => {
  const { decisions, hear } = candidate()
  hear(2n, 3n, { zxid: 9n })
  assert.deepEqual(decisions, [])
  hear(3n, 3n, { zxid: 9n, state: LEADING })
  assert.deepEqual(decisions, ['3 followed'])
})

test('reports of an earlier round, or of a server that is looking again, prove no leader', () => {
  const restarted = candidate()
  restarted.hear(2n, 3n, { state: FOLLOWING, round: 7n })
  restarted.election.start({ lastZxid: 5n, peerEpoch: 1n }, 0)
  restarted.hear(3n, 3n, { state: LEADING, round: 7n })
  assert.deepEqual(restarted.decisions, [])
  restarted.hear(2n, 3n, { state: FOLLOWING, round: 7n })
  assert.deepEqual(restarted.decisions, ['3 followed'])
  restarted.election.start({ lastZxid: 5n, peerEpoch: 1n }, 0)
  assert.equal(restarted.election.vote.round, 8n, 'it has caught up with the others')

  const looking = candidate()
  looking.hear(2n, 3n, { state: FOLLOWING, round: 7n })
  looking.hear(2n, 2n, { round: 0n })
  looking.hear(3n, 3n, { state: LEADING, round: 7n })
  assert.deepEqual(looking.decisions, [])
})

test('a server that others still follow does not lead again without an election', () => {
  const { decisions, hear } = candidate()
  for (const follower of [2n, 3n]) hear(follower, 1n, { state: FOLLOWING, round: 7n })
  assert.deepEqual(decisions, [])
})

test('an appointed leader is followed and named to others, later with its epoch', () => {
  const { election, hear } = candidate()
  election.appoint(2n, { lastZxid: 6n, peerEpoch: 1n })
  assert.equal(election.state, FOLLOWING)
  assert.equal(hear(3n, 3n, { round: 2n }), '3: 2')
  election.epochEstablished(2n)
  assert.deepEqual(election.vote, { leader: 2n, zxid: 6n, peerEpoch: 2n, round: 1n })
})

test('a server outside the ensemble gets one reply within an interval', () => {
  const { hear } = candidate()
  assert.equal(hear(9n, 9n, { zxid: 9n }), '9: 1')
  assert.equal(hear(9n, 9n, { zxid: 9n }), '')
})

test('a follower is notified when its elected leader votes for a different server', () => {
  const { election, decisions, hear } = candidate()
  hear(2n, 2n)
  election.elapse(200)
  hear(2n, 2n)
  hear(3n, 3n)
  assert.deepEqual(decisions, ['2 followed'])
  hear(2n, 3n)
  assert.deepEqual(decisions, ['2 followed', 'better'])
})

/** Server 1 in its second round, in which it yields, because the others cannot connect to it. */
function yielding() {
  const one = candidate()
  one.election.start({ lastZxid: 5n, peerEpoch: 1n }, 0, true)
  return one
}

test('a server that prefers not to lead abstains, and then votes for a candidate with an equal history, even from an older round', () => {
  for (const round of [1n, 2n, 3n]) {
    const one = yielding()
    assert.ok(one.vote() < 0n)
    assert.equal(one.hear(2n, 2n, { round }), '2: 2, 3: 2')
    assert.equal(one.election.vote.round, round > 2n ? round : 2n, 'it votes in the later of the two rounds')
  }
})

test('a server that prefers not to lead votes for itself before a candidate with an older history can be elected', () => {
  const one = yielding()
  assert.equal(one.hear(2n, 2n, { round: 2n, zxid: 4n }), '')
  assert.ok(one.election.nextDeadlineMs < 200)
  one.election.elapse(one.election.nextDeadlineMs)
  assert.equal(one.vote(), 1n)
})

test('a server that prefers not to lead votes for itself at once if all other voters have an older history or are down', () => {
  const one = yielding()
  one.election.reachable(3n, false, 0)
  assert.equal(one.hear(2n, 2n, { round: 2n, zxid: 4n }), '2: 1, 3: 1')
})

test('a server that prefers not to lead eventually votes for itself if no other candidate appears', () => {
  const { election, vote } = yielding()
  while (vote() !== 1n && election.nextDeadlineMs <= 1_000) election.elapse(election.nextDeadlineMs)
  assert.equal(vote(), 1n)
})

test('a server that prefers not to lead concludes the election if its own vote completes the quorum', () => {
  const { election, decisions, hear } = yielding()
  hear(2n, 2n, { round: 2n })
  election.elapse(200)
  assert.deepEqual(decisions, ['2 followed'])
})

test('a follower abandons the leader that it elected if that leader reports the state FOLLOWING', () => {
  const one = candidate()
  one.hear(2n, 2n)
  one.election.elapse(200)
  one.hear(2n, 3n, { state: FOLLOWING, round: 0n })
  assert.deepEqual(one.decisions, ['2 followed'])
  one.hear(2n, 3n, { state: FOLLOWING })
  assert.deepEqual(one.decisions, ['2 followed', 'better'])
})

test('an election skips the round in which a vote was missed, so that an Apache server repeats that vote', () => {
  for (const [missedRound, nextRound] of [
    [1n, 2n],
    [2n, 3n],
    // Apache's server answers a vote of an earlier round, too.
    [9n, 2n],
  ] as const) {
    const { election, hear } = candidate()
    hear(2n, 2n)
    election.elapse(200)
    election.missed({ leader: 3n, zxid: 5n, peerEpoch: 1n, round: missedRound })
    election.start({ lastZxid: 5n, peerEpoch: 1n }, 300)
    assert.equal(election.vote.round, nextRound)
  }
})
