import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { freePort } from '../../test-support/src/free-ports.ts'
import { prepareResize } from '../src/container/tasks/prepare-resize.ts'
import { provision } from '../src/container/tasks/provision.ts'
import type { TaskContext } from '../src/container/tasks/task.ts'
import { connectTo } from '../src/kafka-tools/cluster.ts'
import { runCommand } from './run-command.ts'

/** Returns the context of a task in a namespace that has `podCount` broker pods. */
function contextFor(bootstrapServers: string, podCount: number, env: Record<string, string>) {
  const lines: string[] = []
  const context: TaskContext = {
    env,
    connect: () => connectTo({ bootstrapServers }),
    runCommand: async ([name, ...args]) =>
      (await runCommand(name!, [...args, '--bootstrap-server', bootstrapServers])).exitCode,
    hasPod: async id => id < podCount,
    report: line => lines.push(line),
  }
  return { ...context, lines }
}

test('declared topics are created and grown, and brokers are removed only after they were drained', async () => {
  await using servers = await startCluster({ brokers: 3 })
  const bootstrapServers = servers.bootstrapServers.join()
  await using cluster = await connectTo({ bootstrapServers })
  const declareTopic = (partitions: number) => {
    const topics = [{ name: 'orders', partitions, replicationFactor: 2, config: { 'retention.ms': 60_000 } }]
    return provision(
      contextFor(bootstrapServers, 3, { BROKER_COUNT: '3', PROVISION: JSON.stringify({ topics }) }),
    )
  }
  await declareTopic(3)
  await declareTopic(6)
  await assert.rejects(declareTopic(2), /partitions cannot be removed/)

  await cluster.refresh([])
  const [first, second, third] = [...cluster.brokers.keys()].sort()
  const removeFrom = (id: number) =>
    prepareResize(contextFor(bootstrapServers, 3, { BROKER_COUNT: String(id) }))
  await assert.rejects(removeFrom(second!), /could not be drained, so no broker is removed/)
  await removeFrom(third!)
  const [orders] = await new Admin(cluster).describeTopics(['orders'])
  assert.deepEqual(
    orders!.partitions.map(({ replicas }) => replicas.toSorted()),
    Array(6).fill([first, second]),
  )
})

test('while the cluster is down, an upgrade continues only if it removes no broker', async () => {
  const address = `127.0.0.1:${await freePort()}`
  const unchanged = contextFor(address, 3, { BROKER_COUNT: '3' })
  await prepareResize(unchanged)
  assert.match(unchanged.lines.join(), /so the upgrade continues/)
  const withFourPods = contextFor(address, 4, { BROKER_COUNT: '3' })
  const withPendingPods = contextFor(address, 0, { BROKER_COUNT: '3', PREVIOUS_BROKER_COUNT: '4' })
  for (const context of [withFourPods, withPendingPods])
    await assert.rejects(prepareResize(context), /cannot be removed now/)
})
