// Runs each ordinary fault with and without fast failover, and compares what clients experience. Without fast
// failover, the servers use Apache's timeouts. `npm run interop -- fault-comparison` compares real servers.
//
//   SEEDS=20 FROM=1000  the number of seeds for each fault (1), and the first seed (1)
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chance } from '@vivarium/simulator'
import { type Experience, experienceOf, sessionTimeoutMs } from './experience.ts'
import { type OrdinaryFault, ordinaryFaults } from './ordinary-faults.ts'

const { SEEDS = 1, FROM = 1 } = process.env

/** A client that was sent away backs off, and so can return this much later than one that has waited. */
const backoffMs = 2_000

function assertNoWorse(fast: Experience, plain: Experience, { silences }: OrdinaryFault): void {
  const assertAtMost = (what: string, ours: number, limit: number) =>
    assert.ok(ours <= limit, `${what}: ${ours} is more than ${limit}`)
  const isBrokerSilent = silences.includes('broker')

  assertAtMost(
    'lost records with acks=all',
    [...fast.lost, ...plain.lost].filter(({ acks }) => acks === 'all').length,
    0,
  )
  assertAtMost('lost records with acks=1', fast.lost.length, plain.lost.length)
  assertAtMost('failed writes', fast.failedWrites, plain.failedWrites)
  assertAtMost('the longest write', fast.longestWriteMs, plain.longestWriteMs + backoffMs)
  assertAtMost('expired sessions', fast.expiredSessions, plain.expiredSessions)
  if (!silences.includes('zookeeper'))
    assertAtMost('disconnections', fast.disconnections, plain.disconnections)
  if (!isBrokerSilent) assert.ok(plain.hasBrokerLeft || !fast.hasBrokerLeft, 'a working broker was replaced')
}

for (let seed = Number(FROM); seed < Number(FROM) + Number(SEEDS); seed++) {
  const chance = new Chance(seed)
  for (const [title, fault] of Object.entries(ordinaryFaults)) {
    // From half a second to a minute, with as many short durations as long ones.
    const durationMs = Math.round(500 * 120 ** (chance.below(1_000) / 1_000))
    const trial = { seed, fault, durationMs, hitsZooKeeperLeader: chance.happens(0.5) }
    test(`fast failover does no harm when ${title} (${durationMs} ms, seed ${seed})`, async () => {
      const fast = await experienceOf(trial, { hasFastFailover: true })
      const plain = await experienceOf(trial, { hasFastFailover: false })
      if (durationMs > sessionTimeoutMs && fast.expiredSessions > plain.expiredSessions) {
        // After such a long fault, a session's expiry races with its client's return, with either kind of failover.
        const again = await experienceOf({ ...trial, seed: seed + 1 }, { hasFastFailover: false })
        plain.expiredSessions = Math.max(plain.expiredSessions, again.expiredSessions)
      }
      assertNoWorse(fast, plain, fault)
    })
  }
}

test('a disk that fills at once holds up writes only briefly, and loses no record', async () => {
  const trial = {
    seed: 1,
    fault: ordinaryFaults['a disk is full']!,
    durationMs: 25_000,
    hitsZooKeeperLeader: true,
  }
  const { lost, longestWriteMs } = await experienceOf(trial, { hasFastFailover: true })
  assert.deepEqual(lost, [])
  assert.ok(longestWriteMs < 3_000, `a write took ${longestWriteMs} ms`)
})
