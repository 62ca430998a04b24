import { BatchCursor } from '@vivarium/kafka-protocol'
import type { Scene } from './scene.ts'
import type { Writer } from './writer.ts'

/**
 * Positions in a batch: two bytes of its base offset, which the checksum does not cover, and a byte of a
 * record.
 */
const flippedBytes = [6, 7, 70]

/** Writes batches that no backup has copied yet, and flips a bit of the first batch on the leader's disk. */
export async function flipBitOnLeader(scene: Scene, writer: Writer): Promise<void> {
  const { fleet, chance } = scene
  const topic = scene.topicNamed('orders')
  const host = fleet.serving.find(({ broker }) => broker!.replicas.partition('orders', 0)?.isLeader)
  if (topic === null || host === undefined) return
  const { folder, logEndOffset: offset } = host.broker!.replicas.partition(topic.name, 0)!.log
  for (let batches = chance.between(1, 3); batches > 0; batches--) await writer.requireWrite(topic, 0)
  await scene.pause(500)
  const disk = fleet.diskOf(host)
  for (const [path, bytes] of disk.image()) {
    if (!path.startsWith(`${folder}/`) || !path.endsWith('.log')) continue
    for (const batch = new BatchCursor(bytes); batch.next(); ) {
      if (batch.baseOffset !== offset) continue
      const position = chance.pick(flippedBytes)
      bytes[batch.start + position]! ^= 1 << chance.below(4)
      disk.tamper(path, bytes)
      scene.note(
        `FAULT: flipped a bit in byte ${position} of batch ${offset} in ${path} on broker ${host.id}`,
      )
      scene.events.add('flipped bit')
      return
    }
  }
}
