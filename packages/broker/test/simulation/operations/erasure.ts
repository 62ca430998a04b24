import type { SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import type { Scene } from './scene.ts'
import type { TopicModel } from './topic-model.ts'
import { serialPattern } from './writer.ts'

/** Searches the disks of some brokers for acknowledged records of a topic, and returns the files with any. */
export function filesWithRecords(
  { fleet }: Scene,
  topic: TopicModel,
  brokers: readonly SimulatedBroker[],
): string[] {
  return brokers.flatMap(broker =>
    [...fleet.diskOf(broker).image()]
      // A restored topic has the same records under another name.
      .filter(([path, content]) => path.includes(`/${topic.name}-`) && hasRecordOf(topic, content))
      .map(([path]) => `${path} on broker ${broker.id}`),
  )
}

/** Returns the objects of a topic in remote storage. */
export function remoteObjectsOf({ fleet }: Scene, { topicId }: TopicModel): string[] {
  return [...(fleet.remoteStore?.objects.keys() ?? [])].filter(name => name.includes(topicId))
}

function hasRecordOf({ records }: TopicModel, content: Buffer): boolean {
  return content
    .toString('latin1')
    .matchAll(serialPattern)
    .some(([, serial]) => typeof records.writes.get(Number(serial))?.offset === 'number')
}
