import assert from 'node:assert/strict'
import { subscribe } from 'node:diagnostics_channel'
import { ageOf, World } from '@vivarium/simulator'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import {
  ended,
  ensureOneWorks,
  Host,
  Process,
  type Program,
} from '../../../test-support/src/simulation/host.ts'
import { BrokerSite, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { Admin } from '../../src/index.ts'
import { blame, blamedTopic } from './blaming.ts'
import { consuming, HandledRecords } from './consuming.ts'
import { copying, copyingGroup, wrongCopies } from './copying.ts'
import { crash, jobsTopic } from './crashing.ts'
import { depend, dependentTopic } from './depending.ts'
import { disturb, killMembers, restart, type Scene } from './faults.ts'
import { flush, flushedTopic } from './flushing.ts'
import { FollowedRecords } from './following.ts'
import { keep, keptTopic } from './keeping.ts'
import { lag, rackedTopic } from './lagging.ts'
import { groupsWithPlainCommits, logsOf } from './logs.ts'
import { keyedTopic, order } from './ordering.ts'
import { pipeline, pipelinedTopic } from './pipelining.ts'
import { narrowTopic, producing, SentRecords } from './producing.ts'
import { recreate, recreatedTopic } from './recreating.ts'
import { quietTopic, rest } from './resting.ts'
import { ClientSite, copiesTopic, topics } from './site.ts'
import { Transactions, transacting } from './transacting.ts'
import { truncate, uncleanTopic } from './truncating.ts'

// Faults cause warnings, which would otherwise go to stderr.
subscribe('vivarium:kafka-client:warning', () => {})

export interface Outcome {
  steps: number
  /** Names of the faults and other events that occurred, so that the test can check that all kinds do. */
  events: ReadonlySet<string>
  acknowledged: number
}

/** The records that programs have sent and handled. */
interface Books {
  sent: SentRecords
  transactions: Transactions
  handled: HandledRecords
  followed: FollowedRecords
}

const unclean = { topic: uncleanTopic, run: truncate }
const blamed = { topic: blamedTopic, run: blame }
/** Scenes with programs and faults of their own, by the remainder of the seed divided by 20. */
const specials: Readonly<Record<number, { topic: string; run(site: BrokerSite): Promise<number> }>> = {
  3: { topic: quietTopic, run: rest },
  4: { topic: pipelinedTopic, run: pipeline },
  6: { topic: keyedTopic, run: order },
  7: { topic: jobsTopic, run: crash },
  8: unclean,
  10: { topic: recreatedTopic, run: recreate },
  11: { topic: flushedTopic, run: flush },
  13: { topic: keptTopic, run: keep },
  14: blamed,
  16: { topic: rackedTopic, run: lag },
  17: blamed,
  18: unclean,
  19: { topic: dependentTopic, run: depend },
}

/**
 * Simulates programs that use the client. They write, also in transactions, and read as members of a group,
 * while members start and stop, topics grow and, in most seeds, random faults occur. Then all faults end, and
 * the logs and the handled records are checked. Every tenth seed has unclean elections instead, which lose
 * acknowledged records. One in twenty each has crashing jobs, jobs that never succeed, a lagging preferred replica, a recreated
 * cluster, long outages of a handler's database, bursts of records that nobody awaits, several batches in
 * flight, concurrency by key, or quiet weeks. One in ten has a worker that is refused and stopped.
 */
export async function live(seed: number): Promise<Outcome> {
  const world = new World(seed, ageOf(seed))
  const { chance } = world
  const special = specials[seed % 20]
  if (special !== undefined) {
    const site = new BrokerSite(world, [special.topic])
    return outcomeOf(site, () => special.run(site))
  }
  const site = new ClientSite(world)
  const books = {
    sent: new SentRecords(site),
    transactions: new Transactions(),
    handled: new HandledRecords(site),
    followed: new FollowedRecords(),
  }
  // Without faults before the end, no record may be handled twice.
  const isCalm = seed % 3 === 0
  return outcomeOf(site, async () => {
    const scene = await begin(site, books)
    for (let round = chance.between(3, 8); round > 0; round--) {
      await world.pass(chance.between(1, 1_000))
      disturb(scene, isCalm)
    }
    // Rebalances commit, too. Only a time without them shows whether members commit at intervals.
    if (seed % 12 === 0) await world.pass(4_000)
    if (isCalm) killMembers(scene)
    await site.recover()
    await world.pass(1_500)
    await finish(scene, books)
    return books.sent.acknowledged
  })
}

/** `run` returns the number of acknowledged records. */
async function outcomeOf(site: BrokerSite, run: () => Promise<number>): Promise<Outcome> {
  try {
    const acknowledged = await run()
    assert.deepEqual(site.problems, [])
    return { steps: site.world.steps, events: site.events, acknowledged }
  } catch (error) {
    if (process.env.LOGS !== undefined) site.tell()
    const [problem = ''] = site.problems
    throw new Error(`replay with SEED=${site.world.seed} (LOGS=1 shows what happened) ${problem}`, {
      cause: error,
    })
  }
}

/** Starts brokers and programs. */
async function begin(site: ClientSite, { sent, transactions, handled, followed }: Books): Promise<Scene> {
  const { world, cluster } = site
  await start(cluster)
  const admin = new Process('admin', '10.0.5.1', site).connect()
  const created = [...topics, copiesTopic].map((name, i) => ({ name, partitions: i + 1 }))
  const narrow = { name: narrowTopic, partitions: 1, configs: { 'max.message.bytes': '1000' } }
  await during(world, 'the topics are there', new Admin(admin).createTopics([...created, narrow]))
  let lastAddress = 10
  const hosts = (name: string, count: number, program: Program) =>
    Array.from(
      { length: count },
      (_, i) => new Host(`${name}${i + 1}`, `10.0.5.${lastAddress++}`, site, program),
    )
  const producers = hosts('p', 2, producing(sent))
  const rivals = hosts('t', 2, transacting(sent, transactions))
  const members = hosts('m', 3, consuming(handled))
  const copiers = hosts('c', world.seed % 4 === 1 ? 2 : 0, copying)
  const followers = hosts('f', world.seed % 4 === 2 ? 1 : 0, followed.program)
  members[0]!.start()
  // A group that starts at the end need not read records that were written before it started.
  await world.until('the group reads', 10_000, () => site.events.has('partitions assigned'))
  await world.pass(300)
  // The next member must find the start of this one, although the group has read nothing yet.
  if (world.seed % 8 === 3) restart(members[0]!)
  for (const host of [...producers, rivals[0]!, ...copiers, ...followers]) host.start()
  return { site, producers, rivals, members, copiers, followers, admin }
}

/** Lets the programs finish their work, and checks it. */
async function finish(scene: Scene, { sent, transactions, handled, followed }: Books): Promise<void> {
  const { site, members } = scene
  const { world } = site
  const writers = [...scene.producers, ...scene.rivals]
  await ended(site, writers)
  await checkCopies(scene)
  const { logs, aborted } = await logsOf(site)
  sent.check(logs)
  transactions.check(site, new Set(logs.flatMap(({ values }) => values)))
  for (const member of members) {
    if (!member.isHanging) continue
    // `eachRecord` goes on with the records of other partitions.
    site.mishap('hanging program killed', world.nowMs)
    member.kill()
  }
  await ensureOneWorks(site, members)
  // If this fails, the check below reports the missing records.
  await world.until('all records are handled', recoveryMs, handled.completionOf(logs)).catch(() => {})
  await ended(site, members)
  handled.check(logs, aborted)
  if (scene.followers.length > 0) await checkFollowers(scene, followed)
}

async function checkFollowers({ site, followers }: Scene, followed: FollowedRecords): Promise<void> {
  for (const deadlineMs = site.world.nowMs + recoveryMs; ; await site.world.pass(500)) {
    const differences = followed.differences((await logsOf(site)).logs)
    if (differences.length === 0) return ended(site, followers)
    if (site.world.nowMs > deadlineMs) return void site.problems.push(...differences)
  }
}

/** Waits until every record is copied. */
async function checkCopies({ site, copiers }: Scene): Promise<void> {
  if (copiers.length === 0) return
  const { world } = site
  const deadlineMs = world.nowMs + recoveryMs
  for (;;) {
    const { logs } = await logsOf(site)
    const wrong = wrongCopies(logs)
    if (wrong.length === 0) break
    if (world.nowMs > deadlineMs) return void site.problems.push(...wrong)
    await world.pass(500)
  }
  // Such a commit can overwrite the offsets of a later transaction, but seldom does, so the copies would not
  // show it.
  if ((await groupsWithPlainCommits(site)).has(copyingGroup))
    site.problems.push('a program that copies exactly once committed offsets outside of its transactions')
  await ended(site, copiers)
}
