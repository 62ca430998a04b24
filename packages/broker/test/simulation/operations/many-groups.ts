import { command } from './commands.ts'
import type { Scene } from './scene.ts'
import { deleteTopic } from './topic-operations.ts'

/** With a tenth of ZooKeeper's usual `jute.maxbuffer`, 1,500 groups stand for 15,000. */
const groupCount = 1_500
const concurrentCommits = 100

/** Deletes a topic whose committed offsets are too many for one ZooKeeper request. */
export async function deleteTopicWithManyGroups(scene: Scene): Promise<void> {
  const topic = scene.topicNamed('orders')!
  const offsets = [{ topic: topic.name, partition: 0, offset: 1 }]
  await command(scene, 'commit for many groups', { mustSucceed: true }, async ({ admin }) => {
    for (let first = 0; first < groupCount; first += concurrentCommits) {
      const groupIds = Array.from({ length: concurrentCommits }, (_, index) => `group-${first + index}`)
      await Promise.all(groupIds.map(groupId => admin.alterConsumerGroupOffsets(groupId, offsets)))
    }
  })
  await deleteTopic(scene, topic)
}
