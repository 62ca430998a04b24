import { describeLogDirs, errorCode } from '@vivarium/kafka-protocol'
import { alterKeptTopic, describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { KafkaError } from '../common/errors.ts'
import { brokersWith, checked } from './own-requests.ts'

export type KeptTopic = Awaited<ReturnType<typeof listKept>>[number]

/** Sends a request to every live broker. After a retriable error, retries on all brokers. */
export function askAll<T>(cluster: Cluster, ask: (broker: number) => Promise<T>): Promise<T[]> {
  return cluster.retry(async () =>
    Promise.all((await brokersWith(cluster, describeKeptTopics, 'keep deleted topics')).map(ask)),
  )
}

/** Lists the deleted topics whose data the brokers still keep, oldest first. */
export async function listKept(cluster: Cluster, name: string | null) {
  const answers = await askAll(cluster, async broker => {
    const { topics, drainedBrokers } = checked(
      await cluster.broker(broker, describeKeptTopics, { name }),
      'Listing deleted topics',
    )
    const views = topics.map(topic => ({
      ...topic,
      replicas: topic.replicas.map(replica => ({ broker, ...replica })),
    }))
    return { broker, drainedBrokers, views }
  })
  const accountedFor = new Set(answers.flatMap(({ broker, drainedBrokers }) => [broker, ...drainedBrokers]))
  const viewsByTopic = Map.groupBy(
    answers.flatMap(({ views }) => views),
    ({ topicId }) => topicId,
  )
  const topics = Array.from(viewsByTopic.values(), views => {
    const all = views.flatMap(({ replicas }) => replicas)
    const replicas = Map.groupBy(all, ({ partition }) => partition)
    const partitions = views[0]!.partitions.map(({ isr }, index) =>
      sourcesOf(isr, replicas.get(index) ?? [], accountedFor),
    )
    // When a topic is deleted, each coordinator saves its groups' committed offsets for a later undelete.
    // While that is in progress, brokers can report different numbers of offsets for the same group. Use the
    // report with the most offsets. That report is complete, because the group's own coordinator responds
    // only after it has saved the offsets.
    const groupViews = views.flatMap(view => view.groups).sort((a, b) => a.offsets.length - b.offsets.length)
    const groups = [...new Map(groupViews.map(group => [group.groupId, group])).values()]
    return {
      ...views[0]!,
      groups,
      partitions,
      sizeBytes: all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    }
  })
  return topics.sort((a, b) => a.deletedMs - b.deletedMs)
}

/**
 * Chooses the brokers from which a partition can be restored, `isr`: those of `formerIsr`, the ISR at the time of the
 * deletion, that have the longest log.
 *
 * A deletion freezes the ISR, so it may include a broker that had just lost unsynced records. If only such
 * unconfirmed logs are at hand, the undelete waits for the other members (`awaited`), because they would
 * truncate their logs when they return. It does not wait for those in `accountedFor`, which are live or drained.
 *
 * A log from an older snapshot of its volume is chosen only if no other is as long (`isOutdated`). Its broker then
 * refuses to lead until the controller has compared all replicas.
 *
 * A shorter log that is confirmed and not outdated lacks only uncommitted records. It is among the `eligibleLeaders`,
 * which take over if the longest logs are lost before the others have caught up.
 */
function sourcesOf(
  formerIsr: number[],
  replicas: readonly { broker: number; logEndOffset: number; isUnconfirmed: boolean; isOutdated: boolean }[],
  accountedFor: ReadonlySet<number>,
) {
  const candidates = replicas.filter(({ broker }) => formerIsr.includes(broker))
  const missing = formerIsr.filter(id => !candidates.some(({ broker }) => broker === id))
  const mayLackRecords =
    candidates.length > 0 && missing.length > 0 && candidates.every(({ isUnconfirmed }) => isUnconfirmed)
  const awaited = mayLackRecords ? missing.filter(id => !accountedFor.has(id)) : []
  const endOffset = Math.max(0, ...candidates.map(({ logEndOffset }) => logEndOffset))
  const longest = candidates.filter(({ logEndOffset }) => logEndOffset === endOffset)
  const trusted = longest.filter(({ isOutdated }) => !isOutdated)
  const isOutdated = longest.length > 0 && trusted.length === 0
  const isr = awaited.length > 0 ? [] : (isOutdated ? longest : trusted).map(({ broker }) => broker)
  const eligibleLeaders = (isOutdated ? [] : candidates)
    .filter(log => log.logEndOffset < endOffset && !log.isUnconfirmed && !log.isOutdated)
    .map(({ broker }) => broker)
  return { formerIsr, isr, eligibleLeaders, awaited, mayLackRecords, isOutdated, endOffset }
}

/**
 * Permanently removes a deleted topic's data from all live brokers. Returns the ids of the brokers that may
 * still hold a replica, because they are down or have a failed disk.
 */
export async function purge(
  cluster: Cluster,
  { name, topicId, partitions, absentBrokers }: KeptTopic,
): Promise<number[]> {
  const answered = await askAll(cluster, async id => {
    const answer = await cluster.broker(id, alterKeptTopic, { topicId, isPurge: true })
    if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS)
      throw new KafkaError(`Cannot purge topic ${name}: it has been undeleted in the meantime`)
    checked(answer, `Purging ${name}`)
    const { results } = await cluster.broker(id, describeLogDirs, { topics: [] })
    return { id, hasFailedDisk: results.some(result => result.errorCode !== errorCode.NONE) }
  })
  const holders = new Set([...partitions.flatMap(({ formerIsr }) => formerIsr), ...absentBrokers])
  for (const { id, hasFailedDisk } of answered) {
    if (hasFailedDisk) holders.add(id)
    else holders.delete(id)
  }
  return [...holders]
}
