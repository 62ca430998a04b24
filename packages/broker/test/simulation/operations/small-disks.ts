import type { Scene } from './scene.ts'
import { reserveBytes } from './settings.ts'
import { createTopic } from './topic-operations.ts'
import type { Writer } from './writer.ts'

/** The producers write less than this to a broker in `headroomMs`, so they cannot fill a disk by themselves. */
const headroomBytes = 300_000
/** Few runs last this long, for example while a backup waits for a broker that has lost power. */
const headroomMs = 30_000
const journalReleaseMs = 2_000

/** Writes a large topic, and then gives each disk a size that leaves room for a few more of its replicas. */
export async function setUpSmallDisks(scene: Scene, writer: Writer): Promise<void> {
  const { fleet, chance } = scene
  const bulk = (await createTopic(scene, 'bulk', { mustSucceed: true }))!
  for (const { partition } of fleet.partitions.filter(({ topic }) => topic === bulk.name))
    for (let batches = chance.between(2, 5); batches > 0; batches--)
      await writer.requireWrite(bulk, partition, 30_000)
  // The brokers allocate their ballast files at their first check of the disks.
  await scene.pause(1_000)
  const usedBytes = Math.max(...fleet.serving.map(broker => fleet.diskOf(broker).usedBytes))
  for (const broker of fleet.cluster.brokers) {
    const ownBytes = broker.isUp ? fleet.diskOf(broker).usedBytes : chance.pick([usedBytes / 2, usedBytes])
    fleet.resizeDisk(broker, ownBytes + reserveBytes + headroomBytes + chance.pick([0, 500_000, 2_000_000]))
  }
}

/** Reports a disk that becomes full although neither a fault nor the scenario has taken its space. */
export async function watchDisks(scene: Scene): Promise<void> {
  const { fleet } = scene
  for (let headroomEndsMs = headroomMs; ; ) {
    if (scene.world.nowMs > headroomEndsMs) {
      fleet.enlargeDisks(headroomBytes)
      headroomEndsMs += headroomMs
    }
    for (const broker of fleet.cluster.brokers.filter(broker => fleet.isFull(broker))) {
      fleet.mayLackKeptLogs.add(broker.id)
      if (fleet.filled.has(broker) || scene.events.has('full disk')) continue
      // The copy of all replicas passes through the journal, which must then give that space back.
      if (fleet.withNewDisk.has(broker.id)) await scene.pause(journalReleaseMs)
      if (fleet.isFull(broker) && !fleet.filled.has(broker) && !scene.events.has('full disk'))
        scene.report(`planned operations have filled the disk of broker ${broker.id}`)
    }
    await scene.pause(200)
  }
}
