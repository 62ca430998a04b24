/**
 * Simulates an operator who does everything, at random and with several operations at a time.
 *
 * Drains, rebalances, deletions and backups each have their own tests. This simulation looks for the faults
 * that appear only when they overlap with one another, with compaction and transactions, with small disks,
 * and with the failures of machines. A run has three phases:
 *
 * 1. The operator works, producers write, and an auditor reads. In some seeds, faults hit the cluster.
 * 2. The faults end. The operator removes the obstacles that a waiting operation may name.
 * 3. The operator undeletes or purges every deleted topic, and restores every backup into a new cluster.
 *
 * Every fourth seed then resizes a second cluster, which has no replication settings (`default-settings.ts`).
 *
 * Invariants:
 * - No acknowledged record or committed offset is lost, and no aborted record is visible (`record-model.ts`).
 * - No deleted key or topic returns, unless the operator undeletes or restores it (`topic-model.ts`).
 *   The records of a purged topic are in no file (`erasure.ts`).
 * - No planned operation fills a disk (`small-disks.ts`) or stops the writes to a partition (`writer.ts`).
 * - Every operation finishes, is refused, or says what it is waiting for (`commands.ts`, `final-checks.ts`).
 * - Every successful backup restores the contents of its cut, and nothing else (`backups.ts`).
 * - No request to ZooKeeper exceeds `jute.maxbuffer` (`scene.ts`).
 * - No broker logs a programming error, or exits without an I/O error (`../failures.ts`).
 */
import { start } from '../../../../test-support/src/simulation/cluster.ts'
import type { Outcome } from '../scenario.ts'
import { Auditor } from './auditor.ts'
import { Backups } from './backups.ts'
import { flipBitOnLeader } from './bit-flip.ts'
import { brokerOperations } from './broker-operations.ts'
import { liveWithDefaults } from './default-settings.ts'
import { causeFaults } from './disturbances.ts'
import { featuresOf, hasRequiredFeatures } from './features.ts'
import {
  checkDeletedTopics,
  checkErasure,
  checkLiveTopics,
  checkRebalanceIsNotSilent,
  removeObstacles,
} from './final-checks.ts'
import { deleteTopicWithManyGroups } from './many-groups.ts'
import { type Operation, Scene } from './scene.ts'
import { setUpSmallDisks, watchDisks } from './small-disks.ts'
import { activeTopicNames, commitOffset, createTopic, topicOperations } from './topic-operations.ts'
import { Writer } from './writer.ts'

const maxConcurrentOperations = 4

export async function live(seed: number): Promise<Outcome> {
  const features = featuresOf(seed)
  if (!hasRequiredFeatures(features)) return { steps: 0, events: new Set(), acknowledged: 0 }
  const scene = new Scene(seed, features)
  try {
    await run(scene)
    if (seed % 4 === 0) await liveWithDefaults(seed)
  } catch (error) {
    if (process.env.LOGS !== undefined) printLogs(scene)
    throw new Error(`replay with SEED=${seed} (LOGS=1 shows what the operator did and the brokers logged)`, {
      cause: error,
    })
  }
  const { world, topics, events } = scene
  const acknowledged = topics
    .values()
    .reduce((sum, { records }) => sum + records.committedBefore(world.nowMs).length, 0)
  return { steps: world.steps, events, acknowledged }
}

async function run(scene: Scene): Promise<void> {
  const { features } = scene
  await start(scene.fleet.inService)
  const writer = new Writer('writer', scene)
  const transactor = new Writer('transactor', scene)
  const auditor = new Auditor('the auditor', scene)
  const backups = features.hasBackups ? new Backups(scene) : null
  await scene.run('the cluster is set up', Promise.all([setUp(scene, writer), backups?.setUp()]))

  void scene.spawn(watchDisks(scene))
  const clients = scene.spawn(
    Promise.all([writer.runPlain(), auditor.run(), features.hasTransactions && transactor.runTransactions()]),
  )
  await scene.run(
    'the operator has finished',
    Promise.all([operate(scene, chooseOperations(scene, backups)), features.hasFaults && causeFaults(scene)]),
  )
  for (const client of [writer, transactor, auditor]) client.stop()
  await scene.run('the clients have stopped', clients)

  await scene.run('the rebalance has ended or is waiting', checkRebalanceIsNotSilent(scene))
  await scene.run('the cluster is healthy', removeObstacles(scene))
  if (backups !== null) await scene.run('the interrupted restores are complete', backups.finishRestores())

  await scene.run('the live topics are checked', checkLiveTopics(scene, writer, auditor))
  await scene.run('the deleted topics are checked', checkDeletedTopics(scene, writer, auditor))
  await scene.run('the purged topics are erased', checkErasure(scene))
  if (backups === null) return

  if (features.hasFlippedBit) await scene.run('a bit has flipped', flipBitOnLeader(scene, writer))
  await scene.run('the last backup is complete', backups.backUp({ mustSucceed: true }))
  await scene.run('all backups are restored', backups.restoreAll())
}

async function setUp(scene: Scene, writer: Writer): Promise<void> {
  for (const name of activeTopicNames(scene)) {
    const topic = (await createTopic(scene, name, { mustSucceed: true }))!
    for (let batches = 0; batches < 4; batches++) await writer.requireWrite(topic, 0)
    await commitOffset(scene, topic)
  }
  if (scene.features.hasSmallDisks) await setUpSmallDisks(scene, writer)
  else if (scene.features.hasManyGroups) await deleteTopicWithManyGroups(scene)
}

/** Chooses a random subset of the operations that the features of the seed allow. */
function chooseOperations({ features, chance }: Scene, backups: Backups | null): Operation[] {
  const chosen = Object.values({
    ...(features.changesTopics && topicOperations),
    ...(features.changesBrokers && brokerOperations),
    ...backups?.operations,
  }).filter(() => chance.happens(0.7))
  return chosen.length > 0 ? chosen : Object.values({ ...topicOperations, ...brokerOperations })
}

/** Starts operations at random times, without waiting for the earlier operations. */
async function operate(scene: Scene, operations: readonly Operation[]): Promise<void> {
  const { world, chance } = scene
  const running = new Set<Promise<unknown>>()
  const endMs = world.nowMs + chance.between(6_000, 16_000)
  while (world.nowMs < endMs) {
    await scene.pause(0, chance.pick([30, 1_000, 2_000]))
    if (running.size === maxConcurrentOperations) continue
    const operation: Promise<unknown> = scene
      .spawn(chance.pick(operations)(scene))
      .then(() => running.delete(operation))
    running.add(operation)
  }
  scene.isEnding = true
  await Promise.all(running)
}

/** Prints the operator's journal and the logs of the brokers, merged by time. */
function printLogs({ fleet, journal, features }: Scene): void {
  const logged = fleet.cluster.brokers.flatMap(({ id, log }) =>
    log === ''
      ? []
      : log
          .trimEnd()
          .split(/\n(?=\d)/)
          .map(entry => entry.replace(' ', ` [broker ${id}] `)),
  )
  const entries = [...journal, ...logged].sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b))
  console.error([JSON.stringify(features), ...entries].join('\n'))
}
