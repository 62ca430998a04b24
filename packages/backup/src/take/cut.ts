import { paths, readPartitionState } from '@vivarium/broker/metadata'
import { Admin, type Cluster, KafkaError, type TopicInfo } from '@vivarium/kafka-client'
import { pauseCommits } from '@vivarium/kafka-protocol/internal'
import { brokersWith, checked, ifMissing, inParallel } from '../common.ts'
import type { Connections } from '../connections.ts'
import { holdsPositions, retentionKeys, type SavedTopic } from '../repository/format.ts'

const transactionTopic = '__transaction_state'
/** A restored cluster creates its own. */
const unsaved = new Set([transactionTopic, '__remote_log_metadata'])

export interface CutTopic extends Omit<SavedTopic, 'partitions'> {
  partitions: { startOffset: number; endOffset: number; leaderEpoch: number }[]
}

const unsettled = (problem: string) =>
  new KafkaError(`Cannot take a consistent cut: ${problem}`, { isRetriable: true })

/**
 * Finds an end offset for every partition, such that each transaction has all of its commit markers before them, or none. Retries if
 * a leader or a topic changes in the meantime.
 */
export function takeCut(connections: Connections): Promise<{ timeMs: number; topics: CutTopic[] }> {
  const { cluster } = connections
  const admin = new Admin(cluster)
  const offsetsOf = async (topics: readonly TopicInfo[], at: 'earliest' | 'latest') => {
    const wanted = topics.flatMap(({ name, partitions }) =>
      partitions.map((_, partition) => ({ topic: name, partition })),
    )
    return (await admin.listOffsets(wanted, at)).map(
      one => [`${one.topic}-${one.partition}`, one.offset] as const,
    )
  }
  return cluster.retry(async () => {
    const all = await admin.describeTopics()
    const saved = all.filter(({ name }) => !unsaved.has(name))
    const configs = await admin.describeTopicConfigs(saved.map(({ name }) => name))
    const starts = new Map(await offsetsOf(saved, 'earliest'))
    const timeMs = Math.floor(cluster.clock.wallMs())
    const ends = new Map<string, number>()
    // Committed offsets refer to earlier records, and records to earlier schemas.
    const stages = Object.groupBy(saved, ({ name }) =>
      holdsPositions(name) ? 0 : name === '_schemas' ? 2 : 1,
    )
    await withoutCommits(cluster, all, async () => {
      for (const stage of Object.values(stages))
        for (const [key, offset] of await offsetsOf(stage, 'latest')) ends.set(key, offset)
    })
    await checkUnchanged(connections, all)
    const topics = saved.map(({ name, topicId, partitions }) => {
      const entries = configs.get(name)
      if (entries === undefined) throw unsettled(`topic ${name} has no configuration yet`)
      const valuesOf = (some: typeof entries) =>
        Object.fromEntries(some.map(one => [one.name, one.value ?? '']))
      return {
        name,
        topicId,
        replicationFactor: Math.min(...partitions.map(({ replicas }) => replicas.length)),
        configs: valuesOf(entries.filter(({ isOwn }) => isOwn)),
        retention: valuesOf(entries.filter(one => retentionKeys.includes(one.name))),
        partitions: partitions.map(({ leaderEpoch }, index) => ({
          startOffset: starts.get(`${name}-${index}`)!,
          endOffset: ends.get(`${name}-${index}`)!,
          leaderEpoch,
        })),
      }
    })
    return { timeMs, topics }
  })
}

async function withoutCommits(
  cluster: Cluster,
  topics: readonly TopicInfo[],
  task: () => Promise<void>,
): Promise<void> {
  const expected = topics.find(({ name }) => name === transactionTopic)?.partitions
  if (expected === undefined) return task()
  const brokers = await brokersWith(cluster, pauseCommits, 'pause transactions for a backup')
  const pauseId = cluster.random.below(2 ** 31)
  const setPaused = (isPaused: boolean) =>
    Promise.all(
      brokers.map(async id =>
        checked(
          await cluster.broker(id, pauseCommits, { pauseId, isPaused }),
          `Pausing commits on broker ${id}`,
        ),
      ),
    )
  try {
    const paused = (await setPaused(true)).flatMap(({ statePartitions }) => statePartitions)
    for (const [index, { leaderEpoch }] of expected.entries())
      if (!paused.some(one => one.index === index && one.leaderEpoch === leaderEpoch))
        throw unsettled(`${transactionTopic}-${index} has no coordinator`)
    await task()
  } finally {
    await setPaused(false)
  }
}

/** Compares the metadata with ZooKeeper's, because a deposed leader or coordinator may have answered. */
async function checkUnchanged({ zk, chroot }: Connections, topics: readonly TopicInfo[]): Promise<void> {
  const childrenOf = async (path: string) =>
    (await zk.getChildren(chroot + path).catch(ifMissing))?.children ?? []
  const checkTopic = async ({ name, partitions }: TopicInfo) => {
    if (partitions.length === 0 || (await childrenOf(paths.partitions(name))).length !== partitions.length)
      throw unsettled(`the partitions of topic ${name} are changing`)
    await inParallel(partitions.entries(), async ([index, { leaderEpoch }]) => {
      const znode = await zk.getData(chroot + paths.partitionState(name, index)).catch(ifMissing)
      if (znode === null || readPartitionState(name, index, znode.data).leaderEpoch !== leaderEpoch)
        throw unsettled(`the leader of ${name}-${index} is changing`)
    })
  }
  await zk.retry(async () => {
    await zk.sync()
    const known = new Set([...topics.map(({ name }) => name), ...(await childrenOf(paths.deleteTopics))])
    const hidden = (await childrenOf(paths.topics)).find(name => !known.has(name))
    if (hidden !== undefined)
      throw unsettled(`topic ${hidden} is not ready, or this user may not describe it`)
    await inParallel(topics, checkTopic, 32)
  })
}
