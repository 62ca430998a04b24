import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type Candidate,
  chooseLeader,
  type Finding,
  type LogExtent,
} from '../../src/controller/leader-choice.ts'

/** A log from the leader epochs of its records: `log('1112')` has three records of epoch 1 and one of epoch 2. */
function log(records: string, startOffset = 0): LogExtent {
  const all = [...records].map(Number)
  const epochs = all.flatMap((epoch, at) => (epoch === all[at - 1] ? [] : { epoch, startOffset: at }))
  return {
    startOffset,
    endOffset: all.length,
    lastEpoch: startOffset < all.length ? all.at(-1)! : -1,
    epochs,
  }
}

type Replica = Omit<Candidate, 'id'>

const answering = (finding: Finding) => (standing: Candidate['standing'], extent: LogExtent | null) =>
  ({ standing, presence: 'online', answer: { finding, log: extent }, isPastGrace: false }) satisfies Replica
const intact = answering('intact log')
const crashed = answering('recovered log')
const outdated = answering('outdated log')
const lost = (standing: Candidate['standing']) => answering('no log')(standing, null)
const late = (replica: Replica) => ({ ...replica, isPastGrace: true })
const silent = (standing: Candidate['standing'], presence: Candidate['presence'] = 'down') =>
  ({ standing, presence, answer: null, isPastGrace: false }) satisfies Replica

/** The replicas get the ids 1, 2, 3. */
function choose(replicas: Replica[], { quorum = 2, isUncleanAllowed = false } = {}) {
  return chooseLeader(
    replicas.map((replica, at) => ({ id: at + 1, ...replica })),
    { quorum, isUncleanAllowed },
  )
}

const leaderOf = (...given: Parameters<typeof choose>) => choose(...given)?.leader ?? null
const unclean = { isUncleanAllowed: true }

test('an in-sync or eligible replica that has not crashed leads at once, and no other does', () => {
  assert.equal(leaderOf([intact('in sync', log('1')), silent('eligible'), intact('behind', log('11'))]), 1)
  assert.equal(leaderOf([silent('in sync'), intact('eligible', log('1')), silent('behind')]), 2)
  assert.equal(
    leaderOf([silent('in sync'), silent('eligible'), late(intact('behind', log('1')))], { quorum: 1 }),
    null,
  )
})

test('an eligible replica waits for an in-sync one that may still answer', () => {
  const eligible = late(intact('eligible', log('1')))
  for (const presence of ['online', 'unreachable'] as const)
    assert.equal(leaderOf([silent('in sync', presence), eligible], unclean), null)
  assert.equal(leaderOf([crashed('in sync', log('11')), eligible, silent('behind')]), 1)
  assert.equal(leaderOf([crashed('in sync', log('')), eligible, silent('behind')]), 2)
})

test('a replica that has crashed waits for all replicas, or for a quorum and the grace period', () => {
  const [first, second] = [crashed('in sync', log('1')), crashed('behind', log('1'))]
  assert.equal(leaderOf([first, second, second]), 1)
  assert.equal(leaderOf([late(first), silent('eligible'), silent('behind')]), null)
  assert.equal(leaderOf([late(first), second, silent('eligible')]), null)
  assert.equal(leaderOf([late(first), late(second), silent('eligible')]), 1)
})

test('the grace period of other replicas does not count for a witness that has just answered', () => {
  const others = [late(crashed('behind', log('1'))), silent('behind')]
  assert.equal(leaderOf([crashed('in sync', log('1')), ...others], { quorum: 1 }), null)
})

test('an unclean election ends the wait, once the running replicas have had time to answer', () => {
  const witness = crashed('in sync', log('1'))
  assert.deepEqual(choose([witness, silent('eligible')], unclean), {
    leader: 1,
    isUnclean: false,
    overridesRefusal: false,
  })
  assert.equal(leaderOf([witness, silent('behind', 'online')], unclean), null)
  assert.equal(leaderOf([late(witness), silent('behind', 'online')], unclean), 1)
})

test('after a crash, the log with the highest epoch and offset leads', () => {
  const witness = crashed('in sync', log('11'))
  assert.equal(leaderOf([witness, crashed('behind', log('111')), crashed('behind', log('1111'))]), 3)
  assert.equal(leaderOf([witness, crashed('behind', log('1111')), crashed('behind', log('112'))]), 3)
  assert.equal(leaderOf([crashed('in sync', log('111')), crashed('eligible', log('12'))]), 2)
  assert.equal(leaderOf([crashed('in sync', log('')), crashed('behind', log('1'))]), 2)
  assert.equal(leaderOf([crashed('in sync', log('11', 2)), crashed('behind', log('111', 2))]), 2)
})

test('a later epoch does not beat a witness whose committed records it lacks', () => {
  const witness = crashed('in sync', log('444'))
  for (const records of ['45', '4555', '455566'])
    assert.equal(leaderOf([witness, crashed('behind', log(records))]), 1)
})

test('an answer without a log end never beats a witness, and neither does one of release 0.7', () => {
  const witness = crashed('in sync', log(''))
  assert.equal(leaderOf([intact('behind', null), witness]), 2)
  assert.equal(leaderOf([intact('behind', { ...log('11'), startOffset: -1, epochs: [] }), witness]), 2)
  assert.equal(leaderOf([intact('in sync', null), crashed('eligible', log('11')), silent('behind')]), 1)
})

test('a longer replica must first delete what the witness has deleted', () => {
  const witness = crashed('in sync', log('11', 1))
  const longer = (startOffset: number) => choose([witness, crashed('behind', log('111', startOffset))])!
  assert.deepEqual([longer(0).leader, longer(0).deleteBefore], [2, 1])
  assert.deepEqual([longer(1).leader, longer(1).deleteBefore], [2, undefined])
})

test('an in-sync replica that has lost records leads by itself only if no replica has more', () => {
  const forced = { leader: 1, isUnclean: false, overridesRefusal: true }
  assert.deepEqual(choose([lost('in sync'), intact('behind', log('')), lost('behind')]), forced)
  assert.deepEqual(choose([outdated('in sync', log('12')), intact('behind', log('111'))]), forced)
  for (const other of [intact('behind', log('11')), intact('behind', null), silent('behind')])
    assert.equal(leaderOf([late(outdated('in sync', log('1'))), other], { quorum: 1 }), null)
})

test('an unclean election chooses the longest log, unless a better replica is about to answer', () => {
  const others = [intact('behind', log('1')), intact('behind', log('11'))]
  assert.deepEqual(choose([lost('in sync'), ...others], unclean), {
    leader: 3,
    isUnclean: true,
    overridesRefusal: false,
  })
  assert.equal(leaderOf([silent('in sync'), silent('eligible', 'unreachable'), ...others], unclean), null)
  assert.equal(leaderOf([lost('in sync'), silent('behind', 'unreachable')], unclean), null)
  assert.equal(leaderOf([lost('in sync'), silent('behind')], unclean), 1)
})
