import { planRestore, restoreBackup, type SnapshotClient } from '@vivarium/backup/internal'
import { healthyDisk } from '@vivarium/simulator'
import { clusterOf, type SimulatedCluster } from '../../../../test-support/src/simulation/cluster.ts'
import type { SimulatedStore } from '../../../../test-support/src/simulation/remote-store.ts'
import { unprovokedFailures } from '../failures.ts'
import { Auditor } from './auditor.ts'
import { connectionsOf } from './backup-connections.ts'
import type { BackupModel } from './backup-model.ts'
import { command } from './commands.ts'
import type { Scene } from './scene.ts'
import { checkCommittedOffset } from './topic-operations.ts'

const applicationZnode = '/application'
const aclOfOrders = '/kafka-acl/Topic/orders'
/** More than the default retention. */
const backupAgeMs = 10 * 24 * 3_600_000
const neighbourTopic = '/neighbour/brokers/topics/theirs'

/** The znodes of an application, and of another Kafka cluster under a chroot of the same ensemble. */
const foreignZnodes = {
  [applicationZnode]: 'configuration',
  '/neighbour': '',
  '/neighbour/cluster': '',
  '/neighbour/cluster/id': '{"version":"1","id":"bmVpZ2hib3VyLWNsdXN0ZQ"}',
  '/neighbour/controller_epoch': '1',
  '/neighbour/brokers': '',
  '/neighbour/brokers/ids': '',
  '/neighbour/brokers/topics': '',
  [neighbourTopic]: '{"version":1,"partitions":{"0":[1]}}',
}

/** Cleanup is off in the new cluster, so that the audit sees what the restore has written. */
const singleBroker = {
  'default.replication.factor': 1,
  'offsets.topic.replication.factor': 1,
  'min.insync.replicas': 1,
  'log.cleaner.enable': 'false',
  'log.retention.check.interval.ms': 3_600_000,
}

export async function createZnodesToBackUp(zk: SnapshotClient): Promise<void> {
  await createForeignZnodes(zk)
  for (const parent of ['/kafka-acl', '/kafka-acl/Topic']) {
    if ((await zk.exists(parent)) === null) await zk.create(parent)
  }
  const acl = { principal: 'User:shop', permissionType: 'Allow', operation: 'Read', host: '*' }
  await createUnlessPresent(zk, aclOfOrders, JSON.stringify({ version: 1, acls: [acl] }))
}

async function createForeignZnodes(zk: SnapshotClient, except: readonly string[] = []): Promise<void> {
  for (const [path, data] of Object.entries(foreignZnodes)) {
    if (!except.includes(path)) await createUnlessPresent(zk, path, data)
  }
}

async function createUnlessPresent(zk: SnapshotClient, path: string, data: string): Promise<void> {
  await zk.create(path, data).catch(error => {
    if (error.codeName !== 'NODEEXISTS') throw error
  })
}

/** Restores a whole backup into a new cluster, and compares that cluster with the model of the backup. */
export async function recoverFromDisaster(
  scene: Scene,
  backup: BackupModel,
  bucket: SimulatedStore,
): Promise<void> {
  const target = replaceCluster(scene)
  scene.world.skipCalendar(backupAgeMs)
  const failures = unprovokedFailures(target)
  const host = target.brokers[0]!
  const zookeeper = target.ensemble.members[0]!
  zookeeper.boot()
  host.boot()
  await scene.waitFor(10_000, () => host.isServing)

  await command(scene, 'restore a cluster', { subject: backup.id, target, mustSucceed: true }, async tool => {
    const connections = connectionsOf(tool, bucket)
    const { zk } = connections
    // The neighbour has survived, and has deleted its topic since the backup.
    await createForeignZnodes(zk, [applicationZnode, neighbourTopic])
    tool.access.clock.every(5, () => {
      const hasRecords = (host.broker?.replicas.partition('orders', 0)?.log.logEndOffset ?? 0) > 0
      if (hasRecords && zookeeper.server!.database.tree.named(aclOfOrders) === undefined)
        scene.report('restored records of orders are readable before the ACLs of the topic exist')
    })
    const configs = { 'remote.storage.enable': 'false' }
    await restoreBackup(connections, await planRestore(connections, { backupId: backup.id, configs }))
    if ((await zk.exists(applicationZnode)) === null)
      scene.report(`the restore has left out ${applicationZnode}`)
    if ((await zk.exists(neighbourTopic)) !== null)
      scene.report(`the restore has created ${neighbourTopic} in another cluster`)
  })

  const auditor = new Auditor(`the auditor of backup ${backup.id}`, scene, target)
  const restored = backup.topics.map(saved =>
    saved.restoredAs(saved.name, host.broker!.metadata.topic(saved.name)!.topicId),
  )
  // The first pass learns which transactions are in the backup, and the second demands all their records.
  for (const topic of [...restored, ...restored]) await auditor.auditCompletely(topic)
  for (const topic of restored) await checkCommittedOffset(scene, topic, { target })
  // Retention must spare the old records that have just arrived.
  for (const { name } of restored)
    for (const partition of host.broker!.metadata.topic(name)!.partitions.keys())
      host.broker!.replicas.partition(name, partition)!.log.retain()
  for (const topic of restored) await auditor.auditCompletely(topic)
  for (const failure of failures) scene.report(failure)
}

/** Destroys all servers with their data, and installs one ZooKeeper server and one broker in their place. */
function replaceCluster({ fleet, world }: Scene): SimulatedCluster {
  const { brokers, ensemble } = fleet.cluster
  for (const broker of brokers) fleet.duties.set(broker, 'lost')
  for (const server of [...brokers, ...ensemble.members]) server.kill()
  const { disk } = world.machine(brokers[0]!.host)
  disk.replace('/kafka')
  // If this broker was out of service when the faults ended, its disk may still be slow.
  disk.faults = { ...healthyDisk }
  world.machine(ensemble.members[0]!.host).disk.replace('/data')
  return clusterOf(1, world, { settings: singleBroker })
}
