// A copy of a replica is not an arrival: its records expire when those of the original would have.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { type Scene, simulated } from '../../../test-support/src/simulation/client-scene.ts'

/** A day of the usual settings lasts this long here. */
const dayMs = 4_000
const configs = { 'segment.ms': `${dayMs - 500}`, 'retention.ms': `${7 * dayMs + dayMs / 2}` }
const settings = { 'log.retention.check.interval.ms': 200, 'log.initial.task.delay.ms': 0 }

function sizeOn({ brokers }: Scene, id: number, topic: string): number {
  const { log } = brokers[id - 1]!.broker!.replicas.partition(topic, 0)!
  return log.logEndOffset - log.logStartOffset
}

for (const [kind, timestamp] of [
  ['current timestamps', {}],
  ['imported records', { timestampMs: 1_000 }],
] as const)
  test(
    `a partition with ${kind} that is moved and restarted holds as much as one that stayed`,
    simulated(
      async scene => {
        const names = ['stayed', 'moved']
        await scene.admin.createTopics(names.map((name, at) => ({ name, replicas: [[at + 1]], configs })))
        const producer = new Producer(scene.cluster)
        const startMs = scene.world.nowMs
        for (let day = 1; day <= 16; day++) {
          await producer.send(names.map(topic => ({ topic, value: `${day}`, ...timestamp })))
          if (day === 8)
            await scene.admin.alterPartitionReassignments([{ topic: 'moved', partition: 0, replicas: [3] }])
          if (day === 10) {
            await scene.brokers[2]!.shutDown()
            scene.brokers[2]!.boot()
          }
          await scene.sleep(startMs + day * dayMs - scene.world.nowMs)
          if (day < 8) continue
          assert.equal(sizeOn(scene, 1, 'stayed'), 7)
          assert.equal(sizeOn(scene, 3, 'moved'), 7, `on day ${day}`)
        }
      },
      { brokers: 3, settings },
    ),
  )
