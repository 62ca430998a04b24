import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { alterReplicaLogDirs, buildBatch, describeLogDirs, errorCode } from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'

const timeoutMs = 15_000

test('a replica moves to the log directory that a client names, with all its records', async () => {
  await using cluster = await InspectableCluster.start(0)
  const [first, second] = [join(cluster.folder, 'first'), join(cluster.folder, 'second')]
  const broker = await cluster.startBroker(0, [`log.dirs=${first},${second}`])
  await cluster.createTopic('t')
  const records = buildBatch({ records: [{ key: null, value: Buffer.from('a'), timestampMs: 1 }] })
  const append = { topic: 't', partition: 0, acks: -1, timeoutMs, origin: 'client' } as const
  for (let i = 0; i < 10; i++)
    await broker.replicas.appends.append({ ...append, records: Buffer.from(records) })
  const address = cluster.address(0)
  const directoryOf = async () => {
    const { results } = await cluster.client.requestTo(
      address,
      describeLogDirs,
      4,
      { topics: null },
      { timeoutMs },
    )
    return results
      .filter(({ topics }) =>
        topics.some(({ partitions }) => partitions.some(({ isFutureKey }) => !isFutureKey)),
      )
      .map(({ logDir }) => logDir)
  }
  const [from] = await directoryOf()
  const to = from === first ? second : first
  const move = async (path: string, topic = 't') => {
    const dirs = [{ path, topics: [{ name: topic, partitions: [0] }] }]
    const { results } = await cluster.client.requestTo(
      address,
      alterReplicaLogDirs,
      2,
      { dirs },
      { timeoutMs },
    )
    return results[0]!.partitions[0]!.errorCode
  }
  assert.equal(await move('/nowhere'), errorCode.LOG_DIR_NOT_FOUND)
  assert.equal(await move(to, 'unknown'), errorCode.REPLICA_NOT_AVAILABLE)
  assert.equal(await move(to), errorCode.NONE)
  await until(
    async () => (await directoryOf())[0] === to,
    () => `the replica stays in ${from}:\n${cluster.log()}`,
  )
  // The last step of a move rejects records, and producers retry them.
  let baseOffset = -1
  await until(
    async () => {
      baseOffset = (await broker.replicas.appends.append({ ...append, records: Buffer.from(records) }))
        .baseOffset
      return baseOffset >= 0
    },
    () => `nothing is appended after the move:\n${cluster.log()}`,
  )
  assert.equal(baseOffset, 10)
})
