import assert from 'node:assert/strict'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { RecordWriter, readTopic, readValues } from '../../test-support/src/kafkajs-client.ts'
import type { RunningCluster } from './running-cluster.ts'

/** The acknowledged writes of this test file. */
export const znodes = new Set<string>()
export const records = new Set<string>()

function zookeeper(cluster: RunningCluster): ZooKeeper {
  return new ZooKeeper({
    connect: cluster.zookeeperConnect,
    sessionTimeoutMs: 30_000,
    network: nodeNetwork,
    clock: nodeClock,
    random: nodeRandom,
  })
}

/** Writes znodes and records until it is stopped. Adds the acknowledged ones to the sets above. */
export async function startWriters(
  cluster: RunningCluster,
): Promise<AsyncDisposable & { stop(): Promise<void> }> {
  let isStopped = false
  const client = zookeeper(cluster)
  await client.createRecursive('/ledger')
  const writeZnodes = async () => {
    while (!isStopped) {
      try {
        znodes.add((await client.create('/ledger/n-', 'x', { mode: 'persistent-sequential' })).path)
      } catch {
        // Without an acknowledgement, it may exist or not.
      }
    }
  }
  const done = writeZnodes()
  const recordWriter = new RecordWriter(cluster.bootstrapServers, 'ledger', records)
  const stop = async () => {
    if (isStopped) return
    isStopped = true
    await client.close()
    await recordWriter.stop()
    await done
  }
  return { stop, [Symbol.asyncDispose]: stop }
}

export async function assertAllKept(cluster: RunningCluster): Promise<void> {
  await using client = zookeeper(cluster)
  await client.sync('/ledger')
  const { children } = await client.getChildren('/ledger')
  const there = new Set(children.map(name => `/ledger/${name}`))
  assert.deepEqual(
    [...znodes].filter(path => !there.has(path)),
    [],
  )
  await readValues(cluster.bootstrapServers, 'ledger', records)
}

export async function read<T>(
  cluster: RunningCluster,
  topic: string,
  isEnough: (records: readonly T[]) => boolean,
): Promise<readonly T[]> {
  const parse = (values: readonly string[]) => values.map(value => JSON.parse(value) as T)
  return parse(await readTopic(cluster.bootstrapServers, topic, values => isEnough(parse(values))))
}
