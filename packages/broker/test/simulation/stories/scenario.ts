/**
 * Short stories: 3 to 14 faults and operations around one partition, and then a check.
 *
 * A long run with much traffic hides stuck states, because its next restart cures them before anybody looks.
 * A story draws only a few kinds of step, so that they meet often, and takes each step in the middle of the
 * work that the one before has caused. Then all faults end. Some stories go on with a crash of all
 * brokers and a reverted volume. In the end, these invariants must hold:
 *
 * - Every operation ends, a deleted topic can be undeleted, and all replicas get in sync without a restart.
 * - Every replica has every acknowledged record, unless it was deleted or compacted. No such record returns.
 * - No follower has truncated committed records, of any topic.
 * - Every replica has the topic's stored configuration.
 * - Every transaction ends. Readers see the records and offsets of committed ones, and of no others.
 * - A group keeps its last committed offset, and has none from another topic of the same name.
 * - A share group finishes every record, and gets none again that it has accepted.
 * - No broker has exited, and no directory or partition has gone offline, without an I/O error.
 */
import assert from 'node:assert/strict'
import { errorCode } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { during, start } from '../../../../test-support/src/simulation/cluster.ts'
import { Jobs } from '../jobs.ts'
import type { Outcome } from '../scenario.ts'
import { heal, recover } from './ending.ts'
import { delayZooKeeperFollower, faultsOn, revertAfterCrash, type Steps } from './faults.ts'
import { Offsets } from './offsets.ts'
import { createTopic, operationsOn } from './operations.ts'
import { drawPremise } from './premise.ts'
import { Records } from './records.ts'
import { Stage } from './stage.ts'
import { Transactions } from './transactions.ts'

/** The clients of a story, besides its producers. */
interface Subject {
  /** Starts one piece of work. */
  act?(): void
  /** Returns the broken invariants. */
  check(): Promise<string[]>
}

export async function live(seed: number): Promise<Outcome> {
  const world = new World(seed)
  const stage = new Stage(world, drawPremise(world.chance))
  try {
    const records = new Records(stage)
    const subject = await begin(stage, records)
    const events = await takeSteps(stage, records, subject)
    await recover(stage)
    if (stage.premise.durability === 'default' && world.chance.happens(0.2)) {
      await revertAfterCrash(stage, () => {
        records.write()
        subject?.act?.()
      })
      await recover(stage)
    }
    const problems = [...(await records.check()), ...((await subject?.check()) ?? []), ...stage.failures]
    problems.push(...truncationsOfCommittedRecords(stage))
    if (problems.length > 0) throw new Error(problems.join('\n'))
    return { steps: world.steps, events, acknowledged: records.acknowledgedCount }
  } catch (cause) {
    if (process.env.LOGS !== undefined) console.error(mergedLogs(stage))
    const hint = `replay with SEED=${seed} (LOGS=1 shows what the brokers logged)`
    const story = [hint, JSON.stringify(stage.premise), ...stage.lines, ...stage.failures.slice(0, 1)]
    throw new Error(story.join('\n'), { cause })
  }
}

/** Starts the cluster, and lets the clients work until the topic has records and the internal topics exist. */
async function begin(stage: Stage, records: Records): Promise<Subject | null> {
  const { world, cluster, premise } = stage
  await start(cluster)
  assert.equal(
    await during(world, 'the topic exists', createTopic(stage, stage.controller!.id)),
    errorCode.NONE,
  )
  await world.until('the partition has a leader', 5_000, () => stage.leaderOf() !== undefined)
  const subject = await subjectOf(stage, records)
  for (let left = premise.shape === 'plain' ? 2 : 5; left > 0; left--) {
    records.write()
    subject?.act?.()
    await world.until('the first requests are answered', 10_000, () => stage.pendingCount === 0)
    await world.pass(50)
  }
  if (premise.shape === 'tiered') await world.pass(world.chance.below(1_000))
  return subject
}

async function subjectOf(stage: Stage, records: Records): Promise<Subject | null> {
  switch (stage.premise.subject) {
    case 'records':
      return null
    case 'offsets':
      return new Offsets(stage, 'g')
    case 'transactions':
      return new Transactions(stage, records)
    case 'share groups': {
      const jobs = new Jobs(stage.cluster)
      await stage.world.until('the share group has begun', 30_000, () => jobs.hasBegun)
      return { check: () => jobs.check([0], [], records.mayBeDeletedBefore) }
    }
  }
}

/** Returns the kinds of step that it has taken. */
async function takeSteps(stage: Stage, records: Records, subject: Subject | null): Promise<Set<string>> {
  const { world, cluster, premise } = stage
  const { chance } = world
  const steps: Steps = {
    ...faultsOn(stage),
    ...operationsOn(stage),
    ...(premise.shape !== 'compacted' && { trim: () => records.trim() }),
  }
  const kinds = drawKinds(stage, Object.keys(steps))
  const taken = new Set<string>()
  stage.isLosingResponses = premise.losesResponses
  for (let left = chance.between(3, 14); left > 0; left--) {
    for (let writes = premise.shape === 'plain' ? 1 : 3; writes > 0; writes--)
      if (chance.happens(0.6)) records.write()
    if (chance.happens(0.6)) subject?.act?.()
    if (chance.happens(0.3)) delayZooKeeperFollower(stage)
    if (chance.happens(0.3)) await world.pass(chance.between(1, 10))
    const kind = chance.pick(kinds)
    taken.add(kind)
    steps[kind]!()
    // The next step comes after a few effects of this one, however long those take.
    const activity = stage.activity + chance.between(1, chance.pick([3, 10, 40]))
    await world.timeline.run(world.nowMs + chance.pick([50, 500, 2_500]), () => stage.activity >= activity)
    if (chance.happens(0.15)) {
      stage.tell('the network and the disks recover')
      heal(stage)
    }
    for (const broker of cluster.brokers) {
      if (broker.isUp || !chance.happens(0.25)) continue
      stage.tell(`start of broker ${broker.id}`)
      broker.boot()
    }
  }
  return taken
}

function drawKinds({ world: { chance }, premise }: Stage, all: readonly string[]): string[] {
  let kinds = chance.shuffled(all).slice(0, chance.between(2, 6))
  if (chance.happens(0.4)) kinds.push('reassign')
  if (chance.happens(0.25)) kinds.push('delete or undelete')
  if (chance.happens(0.15)) kinds.push('delete or create')
  // The workers of the share group know only one topic.
  if (premise.subject === 'share groups') kinds = kinds.map(kind => kind.replace('or create', 'or undelete'))
  // A full disk erases the kept logs of deleted topics, by design.
  return kinds.some(kind => kind.startsWith('delete')) ? kinds.filter(kind => kind !== 'full disk') : kinds
}

function truncationsOfCommittedRecords({ cluster }: Stage): string[] {
  return cluster.brokers.flatMap(({ log }) => log.match(/^.* below high watermark .*$/gm) ?? [])
}

function mergedLogs({ lines, cluster }: Stage): string {
  const labelled = (label: string, all: readonly string[]) =>
    all.filter(line => /^\d/.test(line)).map(line => line.replace(' ', ` ${label} `))
  const logged = cluster.brokers.flatMap(({ id, log }) => labelled(`[${id}]`, log.split('\n')))
  return [...labelled('>>>', lines), ...logged].sort((a, b) => parseFloat(a) - parseFloat(b)).join('\n')
}
