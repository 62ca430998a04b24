import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { type ThreeBrokers, withThreeBrokers } from '../../test-support/src/simulation/three-brokers.ts'
import { RegistryNode } from '../src/node.ts'
import { settingsFor } from '../src/settings.ts'

/** Starts a registry without its HTTP layer, and returns its warnings. */
async function startNode(scene: ThreeBrokers, replicationFactor = 3): Promise<string[]> {
  const warnings: string[] = []
  const settings = settingsFor({ bootstrapServers: [] }, [{ host: 'registry', port: 8081, tls: null }])
  const log = { ...silentLog, warn: (warning: string) => void warnings.push(warning) }
  await new RegistryNode(scene.cluster, { ...settings, replicationFactor }, log).start()
  return warnings
}

async function inSync({ admin }: ThreeBrokers): Promise<number> {
  const [topic] = await admin.describeTopics(['_schemas'])
  return topic!.partitions[0]!.isr.length
}

for (const factor of [2, 3])
  test(
    `the registry warns that _schemas has too few replicas on one broker, and raises it to ${factor} replicas when more brokers start`,
    withThreeBrokers(async scene => {
      await scene.runBrokers(1)
      const warnings = await startNode(scene, factor)
      await scene.cluster.pause(12_000)
      assert.equal(warnings.filter(line => line.startsWith(`_schemas has 1 of ${factor} replicas`)).length, 1)
      await scene.runBrokers(3)
      await scene.cluster.pause(20_000)
      assert.equal(await inSync(scene), factor)

      const replicas = [scene.brokers[0]!.id]
      await scene.admin.alterPartitionReassignments([{ topic: '_schemas', partition: 0, replicas }])
      await scene.cluster.pause(20_000)
      assert.equal(await inSync(scene), 1)
      assert.match(warnings.at(-1)!, /An operator may have chosen this replication factor/)
    }),
  )

test(
  'the registry warns about, but does not change, a single-replica topic that it did not create',
  withThreeBrokers(async scene => {
    const configs = { 'cleanup.policy': 'compact' }
    await scene.admin.createTopics([{ name: '_schemas', partitions: 1, replicationFactor: 1, configs }])
    const warnings = await startNode(scene)
    await scene.cluster.pause(20_000)
    assert.equal(await inSync(scene), 1)
    assert.match(warnings.join(), /_schemas has 1 of 3 replicas.*kafka-reassign-partitions/)
  }),
)
