import assert from 'node:assert/strict'
import { ageOf, World } from '@vivarium/simulator'
import { clientOn } from '../../../test-support/src/simulation/during.ts'
import { caching } from './caching.ts'
import { configuring } from './configuring.ts'
import { counting } from './counting.ts'
import { end } from './ending.ts'
import { disturb, longOutage, recover } from './faults.ts'
import { locking } from './locking.ts'
import { meeting } from './meeting.ts'
import { queueing } from './queueing.ts'
import { registering } from './registering.ts'
import { RecipeSite, type Workload } from './site.ts'

export interface Outcome {
  steps: number
  /** Names of the faults and other events that occurred, so that the test can check that all kinds do. */
  events: ReadonlySet<string>
  acknowledged: number
}

/** Consecutive seeds take turns with these. */
export const workloads: readonly ((site: RecipeSite) => Workload)[] = [
  configuring,
  locking,
  registering,
  queueing,
  counting,
  meeting,
  caching,
]

/**
 * Simulates programs that share one kind of recipe on three servers, while servers and programs are killed,
 * paused and partitioned, replies get lost and sessions expire. Some seeds add a long outage of the
 * ensemble. Then all faults end, and the workload checks its invariants. At last, one more client ends in a
 * random manner.
 */
export async function live(seed: number): Promise<Outcome> {
  const site = new RecipeSite(new World(seed, ageOf(seed)))
  try {
    await run(site, workloads[seed % workloads.length]!(site))
    assert.deepEqual(site.problems, [])
    return { steps: site.world.steps, events: site.events, acknowledged: site.acknowledged }
  } catch (error) {
    if (process.env.LOGS !== undefined) console.log(site.history)
    const [problem = ''] = site.problems
    throw new Error(`replay with SEED=${seed} (LOGS=1 shows what happened) ${problem}`, { cause: error })
  }
}

async function run(site: RecipeSite, workload: Workload): Promise<void> {
  const { world, ensemble } = site
  for (const member of ensemble.members) member.boot()
  await world.until('all servers serve', 30_000, () => ensemble.members.every(({ isServing }) => isServing))
  for (const host of workload.hosts) host.start()
  for (let round = world.chance.between(6, 16); round > 0; round--) {
    await world.pass(world.chance.between(1, 700))
    disturb(site, workload)
    await workload.operate?.()
  }
  await recover(site)
  if (!site.isCalm && world.seed % 4 === 0) {
    await longOutage(site)
    await recover(site)
  }
  const zk = clientOn(site.newAddress(), world, ensemble.connect, { renewsSession: true })
  await site.run(zk.connected())
  await workload.check(zk)
  await site.stop(workload.hosts)
  await end(site)
}
