import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { clusterOf } from '../../../test-support/src/simulation/cluster.ts'
import { episodes, exactlyOnceSettings, runExactlyOnce } from './exactly-once.ts'

const powerLosses = Number(process.env.POWER_LOSSES ?? 10)
const lossesPerSeed = 10

async function check(seed: number, plan: readonly (typeof episodes)[number][]): Promise<number> {
  const cluster = clusterOf(3, new World(seed), { settings: exactlyOnceSettings })
  const { problems, acknowledged } = await runExactlyOnce(cluster, new Set(), plan)
  assert.deepEqual(problems, [], `seed ${seed}`)
  return acknowledged
}

test(`${powerLosses} power losses of all machines lose no commit or offset, and block no partition`, async t => {
  let commits = 0
  for (let seed = 1; seed <= powerLosses / lossesPerSeed; seed++)
    commits += await check(seed, Array(lossesPerSeed).fill('power loss of all machines'))
  t.diagnostic(`${commits} acknowledged commits`)
})

test('exactly-once semantics hold for old clients despite delayed requests, a power loss and weeks of idleness', async () => {
  assert.ok((await check(1, episodes)) > 20)
})
