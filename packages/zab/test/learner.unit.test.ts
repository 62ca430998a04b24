import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type FromLeader, Learner, LearnerError, type LearnerHistory } from '../src/index.ts'

const entry = Uint8Array.of(1)

/** Creates a learner that records its effects as text. */
function learnerOf(own: Partial<LearnerHistory> = {}) {
  const lines: string[] = []
  const learner = new Learner(
    { acceptedEpoch: 4n, currentEpoch: 4n, lastZxid: 0x4_0000_0002n, ...own },
    true,
    {
      sendEpochAck: (epoch, zxid) => lines.push(`ACKEPOCH ${epoch} ${zxid.toString(16)}`),
      sendAck: zxid => lines.push(`ACK ${zxid.toString(16)}`),
      startServing: zxid => lines.push(`serve from ${zxid.toString(16)}`),
      append: zxid => lines.push(`append ${zxid.toString(16)}`),
      commit: zxid => lines.push(`commit ${zxid.toString(16)}`),
      syncCompleted: () => lines.push('synced'),
    },
  )
  return { learner, said: () => lines.splice(0) }
}

test('a learner writes the epoch and the history to disk before it acknowledges them', () => {
  const { learner, said } = learnerOf()
  assert.deepEqual(learner.received({ kind: 'leader-info', epoch: 5n }), {
    kind: 'persist-accepted-epoch',
    epoch: 5n,
  })
  assert.deepEqual(said(), [], 'not before the disk has it')
  learner.completed()
  assert.deepEqual(said(), ['ACKEPOCH 4 400000002'])
  assert.equal(learner.received({ kind: 'diff', zxid: 0x4_0000_0003n }), null)
  learner.received({ kind: 'proposal', zxid: 0x4_0000_0003n, entry })
  learner.received({ kind: 'commit', zxid: 0x4_0000_0003n })
  const work = learner.received({ kind: 'new-leader', zxid: 5n << 32n })
  assert.equal(work?.kind, 'adopt-history')
  assert.deepEqual(said(), [])
  learner.completed()
  assert.deepEqual(said(), ['ACK 500000000'])
  learner.received({ kind: 'proposal', zxid: 0x5_0000_0001n, entry })
  learner.received({ kind: 'commit', zxid: 0x5_0000_0001n })
  assert.deepEqual(said(), [], 'kept until the leader has its quorum')
  learner.received({ kind: 'up-to-date' })
  assert.deepEqual(said(), ['ACK 500000000', 'serve from 500000000', 'append 500000001', 'commit 500000001'])
  learner.received({ kind: 'proposal', zxid: 0x5_0000_0002n, entry })
  learner.received({ kind: 'sync' })
  assert.deepEqual(said(), ['append 500000002', 'synced'])
  assert.deepEqual(
    learner.uncommitted.map(({ zxid }) => zxid),
    [0x5_0000_0002n],
  )
})

test('a learner leaves a leader that has an older epoch, skips a transaction or commits a wrong one', () => {
  assert.throws(() => learnerOf().learner.received({ kind: 'leader-info', epoch: 3n }), LearnerError)
  const again = learnerOf()
  assert.equal(again.learner.received({ kind: 'leader-info', epoch: 4n }), null)
  assert.deepEqual(again.said(), ['ACKEPOCH -1 400000002'], 'accepted before: it does not count twice')
  again.learner.received({ kind: 'diff', zxid: 0x4_0000_0002n })
  assert.throws(
    () => again.learner.received({ kind: 'proposal', zxid: 0x4_0000_0004n, entry }),
    /expected 0x400000003/,
  )
  const other = learnerOf({ acceptedEpoch: 5n })
  other.learner.received({ kind: 'leader-info', epoch: 5n })
  other.learner.received({ kind: 'diff', zxid: 0x4_0000_0002n })
  const wrong = () => other.learner.received({ kind: 'commit', zxid: 0x4_0000_0003n })
  assert.throws(wrong, (error: LearnerError) => error.exitCode === 12)
  for (const zxid of [0x4_0000_0003n, 0x4_0000_0004n])
    other.learner.received({ kind: 'proposal', zxid, entry })
  assert.throws(
    () => other.learner.received({ kind: 'commit', zxid: 0x4_0000_0004n }),
    /next pending is 0x400000003/,
  )
})

test('a learner with a corrupt log counts towards no quorum and accepts only a snapshot', () => {
  // If the leader counted this learner, it could lead without transactions that only this learner has.
  const { learner, said } = learnerOf({ acceptedEpoch: 4n, currentEpoch: 4n, needsDatabase: true })
  learner.received({ kind: 'leader-info', epoch: 5n })
  learner.completed()
  assert.deepEqual(said(), ['ACKEPOCH -1 0'])
  assert.throws(() => learner.received({ kind: 'diff', zxid: 0n }), LearnerError)
})

const newLeader = { kind: 'new-leader', zxid: 5n << 32n } as const
const proposal = (zxid: bigint): FromLeader => ({ kind: 'proposal', zxid, entry })
const commit = (zxid: bigint): FromLeader => ({ kind: 'commit', zxid })
const inform = (zxid: bigint): FromLeader => ({ kind: 'inform', zxid, entry })

/** Gives the packets to a learner that has accepted epoch 5, and completes all work. Returns the work. */
function give(learner: Learner, ...packets: FromLeader[]) {
  return packets.map(packet => {
    const work = learner.received(packet)
    if (work !== null) learner.completed()
    return work
  })
}

test('an observer applies the transactions that it is informed of, in order, before and after it serves', () => {
  const { learner, said } = learnerOf({ acceptedEpoch: 5n })
  const [, , , history] = give(
    learner,
    { kind: 'leader-info', epoch: 5n },
    { kind: 'diff', zxid: 0x4_0000_0003n },
    inform(0x4_0000_0003n),
    newLeader,
  )
  assert.deepEqual(history, {
    kind: 'adopt-history',
    afterRestore: false,
    epoch: 5n,
    committed: [inform(0x4_0000_0003n)],
  })
  said()
  give(learner, inform(0x5_0000_0001n), { kind: 'up-to-date' }, inform(0x5_0000_0002n))
  assert.deepEqual(said(), [
    ...['ACK 500000000', 'serve from 500000000', 'append 500000001', 'commit 500000001'],
    ...['append 500000002', 'commit 500000002'],
  ])
})

test('after a truncation or a snapshot, the next transaction is the one that follows', () => {
  for (const kind of ['trunc', 'snap'] as const) {
    const { learner } = learnerOf({ acceptedEpoch: 5n, lastZxid: 0x4_0000_0009n })
    give(learner, { kind: 'leader-info', epoch: 5n }, { kind, zxid: 0x4_0000_0002n })
    assert.equal(learner.syncMode, kind)
    const [, , history] = give(learner, proposal(0x4_0000_0003n), commit(0x4_0000_0003n), newLeader)
    assert.equal(history?.kind === 'adopt-history' && history.afterRestore, kind === 'snap')
  }
})

test('a learner with a corrupt log recovers from the leader’s snapshot', () => {
  const { learner } = learnerOf({ needsDatabase: true })
  const [, work] = give(learner, { kind: 'leader-info', epoch: 5n }, { kind: 'snap', zxid: 0x4_0000_0002n })
  assert.deepEqual(work, { kind: 'restore', zxid: 0x4_0000_0002n })
})

test('a transaction is pending from its proposal to its commit', () => {
  const { learner } = learnerOf({ acceptedEpoch: 5n })
  const pending = () => [1n, 2n].map(number => learner.isPending((5n << 32n) + number))
  give(learner, { kind: 'leader-info', epoch: 5n }, { kind: 'diff', zxid: 0x4_0000_0002n }, newLeader)
  give(learner, proposal(0x5_0000_0001n), proposal(0x5_0000_0002n))
  assert.deepEqual(pending(), [true, true])
  give(learner, commit(0x5_0000_0001n))
  assert.deepEqual(pending(), [false, true], 'its commit is known, though not carried out')
  give(learner, { kind: 'up-to-date' }, commit(0x5_0000_0002n))
  assert.deepEqual(pending(), [false, false])
})

test('a gap, a foreign epoch or a packet at the wrong time ends the connection in every phase', () => {
  const info = { kind: 'leader-info', epoch: 5n } as const
  const diff = { kind: 'diff', zxid: 0x4_0000_0002n } as const
  const phases: [before: FromLeader[], wrong: FromLeader[]][] = [
    [[], [diff, proposal(0x5_0000_0001n)]],
    [[info], [newLeader, proposal(0x4_0000_0003n)]],
    [
      [info, diff],
      [
        inform(0x4_0000_0004n),
        proposal(0x4_0000_0004n),
        { kind: 'new-leader', zxid: 6n << 32n },
        { kind: 'sync' },
      ],
    ],
    [
      [info, diff, newLeader, proposal(0x5_0000_0001n)],
      [proposal(0x5_0000_0003n), inform(0x5_0000_0003n), newLeader],
    ],
    [
      [info, diff, newLeader, { kind: 'up-to-date' }, proposal(0x5_0000_0001n)],
      [proposal(0x5_0000_0003n), inform(0x5_0000_0003n), commit(0x5_0000_0002n), newLeader],
    ],
  ]
  for (const [before, wrong] of phases)
    for (const packet of wrong) {
      const { learner } = learnerOf({ acceptedEpoch: 5n })
      give(learner, ...before)
      assert.throws(() => learner.received(packet), LearnerError, `${packet.kind} ${learner.phase}`)
    }
})
