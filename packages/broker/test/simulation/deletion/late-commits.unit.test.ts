import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulated } from '../../../../test-support/src/simulation/client-scene.ts'

for (const isFirst of [true, false])
  test(
    `a new topic does not inherit a group's ${isFirst ? 'first' : 'later'} commit that was being replicated during the deletion`,
    simulated(
      async scene => {
        const { admin, brokers } = scene
        const commit = (topic: string, offset: number) =>
          admin.alterConsumerGroupOffsets('g', [{ topic, partition: 0, offset }])
        await scene.topicWith('orders', 9)
        await scene.topicWith('others', 9)
        await commit('others', 1)
        if (!isFirst) await commit('orders', 2)
        const coordinator = brokers.find(
          ({ broker }) => broker!.replicas.partition('__consumer_offsets', 0)!.isLeader,
        )!
        const resume = brokers.find(other => other !== coordinator)!.machine.disk.hang()
        const commits = Promise.all([
          assert.rejects(commit('orders', 5), /UNKNOWN_TOPIC_OR_PARTITION/),
          commit('others', 7),
        ])
        await scene.sleep(50)
        const deletion = admin.deleteTopics(['orders'])
        await scene.waitFor(() => coordinator.broker!.metadata.topic('orders') === null, 500)
        resume()
        await Promise.all([commits, deletion])
        await scene.sleep(1_000)
        await scene.topicWith('orders', 9)
        assert.deepEqual(await scene.committed('g'), [7])

        coordinator.kill()
        assert.deepEqual(await scene.committed('g'), [7], 'the next coordinator agrees')
      },
      { brokers: 2 },
    ),
  )
