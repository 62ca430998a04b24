import assert from 'node:assert/strict'
import { test } from 'node:test'
import { scene } from './scene.ts'

test('a follower starts its copy again if another broker may have led meanwhile', async () => {
  const site = await scene(1)
  await site.create([1])
  await site.write({ a: '1', b: '1' })
  const partition = site.server(1).broker!.replicas.partition('t', 0)!
  const { log, outdatedFollowers } = partition
  await site.run(log.expiredTombstones.remove(log.logEndOffset, async () => {}))
  const halfway = { logStartOffset: 0, fetchOffset: 1, lastFetchedEpoch: 0 }
  const isOutdatedAfter = (...roles: { leader: number; leaderEpoch: number }[]) => {
    outdatedFollowers.noteFetch(3, { ...halfway, fetchOffset: 0 })
    for (const role of roles) partition.become({ ...partition.state, ...role }, site.world.nowMs)
    return outdatedFollowers.isOutdated(3, halfway)
  }
  assert.equal(isOutdatedAfter({ leader: 1, leaderEpoch: 1 }), false)
  assert.equal(isOutdatedAfter({ leader: 2, leaderEpoch: 2 }, { leader: 1, leaderEpoch: 3 }), true)
  assert.equal(isOutdatedAfter({ leader: 1, leaderEpoch: 5 }), true, 'the leader of epoch 4 is unknown')
})
