import { during } from '../../../../test-support/src/simulation/cluster.ts'
import { healDisks, healNetwork } from '../../../../test-support/src/simulation/faults.ts'
import { partitionsWaitingForUncreatedLogs } from '../../../../test-support/src/simulation/uncreated-logs.ts'
import { hasFailedDirectory, isWhole } from '../replicas.ts'
import { changedSetting, undeleteTopic } from './operations.ts'
import { replicaOn, type Stage, topic } from './stage.ts'

const recoveryMs = 45_000

export function heal({ world, cluster }: Stage): void {
  healNetwork(world)
  healDisks(cluster.brokers)
}

/** Ends all faults, undeletes the topic if necessary, and waits until the cluster has recovered by itself. */
export async function recover(stage: Stage): Promise<void> {
  stage.tell('all faults end')
  heal(stage)
  await settle(stage)
  if (stage.topicId === null) {
    stage.request('undelete', undeleteTopic(stage, { mustSucceed: true }))
    await settle(stage)
    if (stage.topicId === null) throw new Error('the topic could not be undeleted')
  }
  await poll(stage, 'every replica has the stored configuration', () => isConfigured(stage))
}

async function settle(stage: Stage): Promise<void> {
  const recovery = async () => {
    await poll(stage, 'all servers run, and all operations are over', () => isQuiet(stage))
    await poll(
      stage,
      'every partition has all its replicas in sync',
      () => isQuiet(stage) && (stage.topicId === null || isReplicated(stage)),
    )
  }
  await recovery().catch(async error => {
    const waiting = [...partitionsWaitingForUncreatedLogs(stage.cluster), ...revertedAfterLoneUndelete(stage)]
    if (waiting.length === 0) throw error
    stage.tell('unclean election, for a log that was never created, or was the only one after an undelete')
    await during(stage.world, 'the unclean election is over', stage.client().electUncleanly(waiting))
    await recovery()
  })
}

/**
 * The story's partition, if it was undeleted while only one of its brokers was up, and that broker has been reverted
 * before another could catch up. No replica is then known to have all records, so the manual asks for an unclean
 * election. The story's records must survive it.
 */
function revertedAfterLoneUndelete({
  cluster,
  controller,
  hasLoneUndelete,
}: Stage): { topic: string; index: number }[] {
  const state = controller?.broker?.metadata.partition(topic, 0)
  if (state?.leader !== -1 || state.isr.length !== 1 || !hasLoneUndelete) return []
  const { log } = cluster.brokers[state.isr[0]! - 1]!
  return log.includes(`does not lead ${topic}-0, because its log is from an older snapshot`)
    ? [{ topic, index: 0 }]
    : []
}

/** These conditions cost too much to check after every event. */
async function poll({ world, failures }: Stage, what: string, isSo: () => boolean): Promise<void> {
  for (const endMs = world.nowMs + recoveryMs; !isSo(); await world.pass(100))
    if (world.nowMs > endMs || failures.length > 0) throw new Error(`timed out waiting until ${what}`)
}

/** Also starts the servers that are down. A failed directory or replica is used again only after a restart. */
function isQuiet(stage: Stage): boolean {
  const { brokers, ensemble } = stage.cluster
  for (const server of brokers)
    if (hasFailedDirectory(server) || (server.isServing && stage.withFailedReplica.has(server.broker!)))
      server.kill()
  for (const server of [...ensemble.members, ...brokers]) if (!server.isUp) server.boot()
  const areUp =
    ensemble.members.every(({ isServing }) => isServing) &&
    brokers.every(
      ({ isServing, broker }) => isServing && broker!.metadata.liveBrokers().length === brokers.length,
    )
  if (brokers.some(({ machine }) => machine.disk.isHung)) return false
  if (!areUp || stage.controller === undefined || stage.pendingCount > 0 || stage.isDeleting) return false
  return stage.controller.broker!.rebalancer.status.state !== 'running'
}

function isReplicated(stage: Stage): boolean {
  const replicas = stage.cluster.brokers.flatMap(server => replicaOn(server) ?? [])
  const led = replicas.find(({ isLeader }) => isLeader)
  if (!led?.isSettled || replicas.length !== 3) return false
  const { logStartOffset: start, logEndOffset: end } = led.log
  return (
    isWhole(stage.cluster) &&
    replicas.every(({ log }) => log.logStartOffset >= start && log.logEndOffset === end)
  )
}

function isConfigured(stage: Stage): boolean {
  const { config } = JSON.parse(String(stage.znode(`/config/topics/${topic}`)!.data))
  return stage.cluster.brokers
    .filter(server => replicaOn(server) !== null)
    .every(({ broker }) => broker!.configs.topicTexts(topic).get(changedSetting) === config[changedSetting])
}
