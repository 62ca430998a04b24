// The checks at the end of a run, when all faults have ended and the operator puts the cluster in order.
import type { SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import { partitionsWaitingForUncreatedLogs } from '../../../../test-support/src/simulation/uncreated-logs.ts'
import { isWhole } from '../replicas.ts'
import type { Auditor } from './auditor.ts'
import { askRebalancer, drainedBrokers, replicationFactor } from './broker-operations.ts'
import { command } from './commands.ts'
import { filesWithRecords, remoteObjectsOf } from './erasure.ts'
import { hasLostNothingCommitted } from './reported-losses.ts'
import type { Scene } from './scene.ts'
import type { TopicModel } from './topic-model.ts'
import {
  checkCommittedOffset,
  deleteTopic,
  findKept,
  mayBeCutShort,
  purgeTopic,
  recreateByConsumer,
  undeleteTopic,
} from './topic-operations.ts'
import type { Writer } from './writer.ts'

const settleTimeoutMs = 60_000
/** Longer than a deletion's timeout and a session's timeout together. */
const lateDeletionMs = 10_000
/** The time from the last copied byte to the end of a rebalance. */
const lastMoveMs = 10_000
/** The time until a change that the controller has made shows in its broker's metadata. */
const metadataDelayMs = 200
/** Within this time, the controller has asked the replicas of a partition whether any has records. */
const surveyMs = 3_000
/** Brokers look for purged and expired topics every 30 seconds, and remote segments go after that. */
const erasureTimeoutMs = 100_000
/** A broker keeps reporting the damage that a failing disk has caused, although nothing is left to do. */
const finishedRepair = 'files, which are repaired'
/**
 * A broker reports a read that timed out during a fault for two minutes, unless its consumer tries again. The
 * auditor checks separately that all records can be read.
 */
const earlierRemoteTimeout =
  /unable to read from remote storage .*: (remote storage does not answer|connect ETIMEDOUT)/
const lostRecords = 'Partitions whose records are lost'

/**
 * Waits until `obstacle` returns nothing, and otherwise fails the run with the last obstacle. A throttled
 * rebalance also gets the time that its throttle demands for the remaining bytes.
 */
async function settle(scene: Scene, obstacle: () => string | undefined): Promise<void> {
  const isSettled = () => obstacle() === undefined
  if (await scene.waitFor(settleTimeoutMs, isSettled)) return
  const status = scene.fleet.controller?.broker?.rebalancer.status
  const throttledMs =
    status?.state === 'running' ? Math.ceil((1_000 * status.bytesLeft) / status.throttle) : 0
  if (throttledMs > 0 && (await scene.waitFor(throttledMs + lastMoveMs, isSettled))) return
  scene.report(`after ${settleTimeoutMs + throttledMs} ms without faults, ${obstacle()}`)
}

/** A deletion that has timed out still takes effect if the controller's request reaches ZooKeeper afterwards. */
async function awaitLateDeletions(scene: Scene): Promise<void> {
  const failed = [...scene.topics.values()].flatMap(({ deletions }) =>
    deletions.filter(one => !one.hasSucceeded),
  )
  const isRecent = ({ startedMs }: { startedMs: number }) => scene.world.nowMs < startedMs + lateDeletionMs
  await scene.waitFor(lateDeletionMs, () => !failed.some(isRecent))
}

function membershipObstacle({ fleet }: Scene, brokers = fleet.inService.brokers): string | undefined {
  const outsider = brokers.find(
    host =>
      !host.isServing ||
      // The session of a broker that is still disconnected may have expired.
      !host.broker!.zookeeper.isConnected ||
      host.broker!.metadata.liveBrokers().length !== brokers.length ||
      host.broker!.metadata.controllerId !== fleet.controller?.id,
  )
  return outsider && `broker ${outsider.id} does not know the controller and the live brokers`
}

function healthObstacle(scene: Scene): string | undefined {
  const { fleet } = scene
  const obstacle = membershipObstacle(scene)
  if (obstacle !== undefined) return obstacle
  const stalled = fleet.serving.find(({ machine }) => machine.disk.isStalled)
  if (stalled !== undefined) return `the disk of broker ${stalled.id} still stalls`
  const { rebalancer, controller } = fleet.controller!.broker!
  if (rebalancer.status.state === 'running')
    return `the rebalance still runs: ${JSON.stringify(rebalancer.status)}`
  const deleting = scene.liveTopics.find(({ name }) => controller.isDeleting(name))
  if (deleting !== undefined) return `the deletion of ${deleting} has not finished`
  if (isWhole(fleet.inService)) return fleet.serving.flatMap(host => unexplainedProblemsOf(scene, host))[0]
  const odd = fleet.partitions.find(
    ({ leader, isr, replicas }) =>
      leader < 0 || isr.length !== replicationFactor || replicas.length !== replicationFactor,
  )
  return `a partition does not have exactly three replicas, all in sync: ${JSON.stringify(odd)}`
}

function unexplainedProblemsOf({ fleet }: Scene, host: SimulatedBroker): string[] {
  const others = fleet.cluster.brokers.filter(other => other !== host)
  return host
    .broker!.problems()
    .filter(problem => !problem.includes(finishedRepair) && !earlierRemoteTimeout.test(problem))
    .filter(problem => !(problem.includes(lostRecords) && hasLostNothingCommitted(host, others)))
    .map(problem => `broker ${host.id} reports: ${problem}`)
}

/** A rebalance must finish or say what it is waiting for, even while disks are full and brokers are lost. */
export function checkRebalanceIsNotSilent(scene: Scene): Promise<void> {
  const { fleet } = scene
  // A broker cannot finish its start while its disk has no room for a single file.
  const waitsForSpace = ({ state, broker }: SimulatedBroker) =>
    state === 'starting' && broker?.replicas.disks.reserves.values().some(disk => disk.hasWaitingWrites)
  return settle(scene, () => {
    const status = fleet.controller?.broker?.rebalancer.status
    const isSilent = status?.state === 'running' && status.problem === ''
    return isSilent
      ? `the rebalance neither ends nor names a problem: ${JSON.stringify(status)}`
      : membershipObstacle(
          scene,
          fleet.inService.brokers.filter(broker => !waitsForSpace(broker)),
        )
  })
}

/**
 * Does what a waiting operation can ask for: enlarges the disks, provides brokers, and drains lost brokers.
 */
export async function removeObstacles(scene: Scene): Promise<void> {
  const { fleet } = scene
  await awaitLateDeletions(scene)
  for (const broker of fleet.cluster.brokers) fleet.resizeDisk(broker, Number.POSITIVE_INFINITY)
  await settle(scene, () =>
    fleet.serving.some(broker => fleet.isFull(broker))
      ? 'an enlarged disk is still full'
      : membershipObstacle(scene),
  )
  await electForUncreatedLogs(scene)
  const { brokers } = fleet.inService
  const drained = drainedBrokers(scene).filter(broker => brokers.includes(broker))
  if (brokers.length - drained.length < replicationFactor)
    await askRebalancer(scene, 'undrain', drained, { mustSucceed: true })
  await finishDrains(scene)
}

/** The manual promises that this election loses no acknowledged record, which the later checks verify. */
async function electForUncreatedLogs(scene: Scene): Promise<void> {
  const waiting = () => partitionsWaitingForUncreatedLogs(scene.fleet.inService)
  if (await scene.waitFor(surveyMs, () => waiting().length === 0)) return
  const partitions = waiting().map(({ topic, index }) => ({ topic, partition: index }))
  await command(scene, 'unclean election', { mustSucceed: true }, ({ admin }) =>
    admin.electLeaders(partitions, { isUnclean: true }),
  )
}

/** Drains the lost brokers, and repeats any cancelled drain. The cluster must then become healthy. */
async function finishDrains(scene: Scene): Promise<void> {
  const { fleet } = scene
  const lost = fleet.withDuty('lost')
  const occupied = () => [...lost, ...drainedBrokers(scene)].find(broker => fleet.hasReplicas(broker))
  if (lost.length > 0 || occupied() !== undefined) {
    const drain = await askRebalancer(scene, 'drain', lost)
    // The controller refuses to drain a lost broker of which no trace is left. A rebalance may just have moved its last replica.
    const isGone = () => lost.some(broker => !fleet.hasReplicas(broker))
    if (!drain.isOk && !(await scene.waitFor(metadataDelayMs, isGone)))
      scene.report(`the last drain has failed in a healthy cluster: ${drain.reason}`)
    if (!drain.isOk) await askRebalancer(scene, 'rebalance', [], { mustSucceed: true })
  }
  await settle(
    scene,
    () => healthObstacle(scene) ?? (occupied() && `the drained broker ${occupied()!.id} still has replicas`),
  )
}

/** Checks that exactly the right topics exist, and that they have the right contents and accept writes. */
export async function checkLiveTopics(scene: Scene, writer: Writer, auditor: Auditor): Promise<void> {
  for (const topic of scene.topics.values()) {
    if (scene.exists(topic) && topic.mustNotExist) scene.report(`the deleted topic ${topic} exists`)
    if (!scene.exists(topic) && topic.mustExist && topic.hasRecords)
      scene.report(`the topic ${topic} has vanished`)
  }
  await Promise.all(scene.liveTopics.map(topic => checkTopic(scene, topic, writer, auditor)))
}

async function checkTopic(scene: Scene, topic: TopicModel, writer: Writer, auditor: Auditor): Promise<void> {
  if (topic.hasRecords)
    for (const { partition } of scene.fleet.partitions.filter(partition => partition.topic === topic.name))
      await writer.requireWrite(topic, partition)
  await auditor.auditCompletely(topic)
  await checkCommittedOffset(scene, topic)
}

/** Undeletes or purges each deleted topic. Only the loss of all in-sync replicas excuses a refusal. */
export async function checkDeletedTopics(scene: Scene, writer: Writer, auditor: Auditor): Promise<void> {
  const { fleet, chance } = scene
  if (scene.features.expiresKeptTopics) return
  const deleted = [...scene.topics.values()].filter(
    topic => !scene.exists(topic) && topic.hasRecords && !topic.isPurged && !topic.isBeingRestored,
  )
  for (const topic of deleted) {
    const kept = await command(
      scene,
      'list kept',
      { subject: topic, mustSucceed: topic.purges.length === 0 },
      tool => findKept(tool, topic),
    )
    if (!kept.isOk) continue
    // The last in-sync replica of a partition without records may never have created its log.
    const neverHadRecords = (index: number) =>
      topic.records.writes.values().every(({ partition, offset }) => partition !== index || offset === null)
    const isLost = kept.value.partitions.some(
      ({ isr, formerIsr }, index) =>
        isr.length === 0 && (neverHadRecords(index) || formerIsr.every(id => fleet.mayLackKeptLogs.has(id))),
    )
    if (isLost || mayBeCutShort(scene, kept.value) || topic.purges.length > 0 || chance.happens(0.3)) {
      await purgeTopic(scene, topic, { mustSucceed: true })
      continue
    }
    const namesake = scene.liveTopics.find(({ name }) => name === topic.name)
    if (
      namesake !== undefined &&
      (namesake.hasProducers || namesake.hasRecords || fleet.hasBatches(namesake.name))
    )
      await deleteTopic(scene, namesake)
    else if (chance.happens(0.3)) await recreateByConsumer(scene, topic.name)
    await undeleteTopic(scene, topic, { mustSucceed: true })
    await finishDrains(scene)
    await checkTopic(scene, topic, writer, auditor)
  }
}

/**
 * The records of purged and expired topics must disappear from all running brokers and from remote storage.
 */
export async function checkErasure(scene: Scene): Promise<void> {
  for (const topic of scene.topics.values()) {
    if (!topic.isPurged && (scene.exists(topic) || !scene.features.expiresKeptTopics)) continue
    const findRemains = () => [
      ...remoteObjectsOf(scene, topic),
      ...filesWithRecords(scene, topic, scene.fleet.serving),
    ]
    if (!(await scene.waitFor(erasureTimeoutMs, () => findRemains().length === 0, 3_000)))
      scene.report(`the purged or expired topic ${topic} still has records in ${findRemains()[0]}`)
  }
}
