import { errorCode, metadata } from '@vivarium/kafka-protocol'
import { alterKeptTopic, describeKeptTopics } from '@vivarium/kafka-protocol/internal'
import { Semaphore } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { KafkaError } from '../common/errors.ts'
import { brokersWith, checked, commitRestored } from './own-requests.ts'

export type KeptTopic = Awaited<ReturnType<typeof listKept>>[number]

/** How long to wait for a deletion that has only just been confirmed. */
const deletionTimeoutMs = 3_000
const unfinishedDeletion =
  'a deletion still waits for a broker. Fix: start all brokers that have replicas of a topic of this name'

function askAll<T>(cluster: Cluster, ask: (broker: number) => Promise<T>): Promise<T[]> {
  return cluster.retry(async () =>
    Promise.all((await brokersWith(cluster, describeKeptTopics, 'keep deleted topics')).map(ask)),
  )
}

/** Lists kept topics, oldest first. Each partition's `isr` has the live brokers with the longest log among those that were in sync. */
export async function listKept(cluster: Cluster, name: string | null) {
  const answers = await askAll(cluster, async broker => {
    const { topics } = checked(
      await cluster.broker(broker, describeKeptTopics, { name }),
      'Listing deleted topics',
    )
    return topics.map(topic => ({
      ...topic,
      replicas: topic.replicas.map(replica => ({ broker, ...replica })),
    }))
  })
  const topics = Array.from(Map.groupBy(answers.flat(), ({ topicId }) => topicId).values(), views => {
    const all = views.flatMap(({ replicas }) => replicas)
    const replicas = Map.groupBy(all, ({ partition }) => partition)
    const partitions = views[0]!.partitions.map(({ isr: formerIsr }, index) => {
      const complete = (replicas.get(index) ?? []).filter(({ broker }) => formerIsr.includes(broker))
      const endOffset = Math.max(...complete.map(({ logEndOffset }) => logEndOffset))
      return {
        formerIsr,
        isr: complete.filter(one => one.logEndOffset === endOffset).map(({ broker }) => broker),
      }
    })
    return { ...views[0]!, partitions, sizeBytes: all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) }
  })
  return topics.sort((a, b) => a.deletedMs - b.deletedMs)
}

/** Returns the brokers that may have a replica, but are down. */
export async function purge(cluster: Cluster, { name, topicId, partitions }: KeptTopic): Promise<number[]> {
  await askAll(cluster, async id =>
    checked(await cluster.broker(id, alterKeptTopic, { topicId, isPurge: true }), `Purging ${name}`),
  )
  return [...new Set(partitions.flatMap(({ formerIsr }) => formerIsr))].filter(id => !cluster.brokers.has(id))
}

/** The reason why a kept topic cannot be brought back now; null if it can. */
export async function obstacleToUndelete(
  cluster: Cluster,
  { name, partitions }: KeptTopic,
): Promise<string | null> {
  if ((await cluster.refresh([name])).length > 0)
    return 'another topic has its name. Fix: stop the clients that create it, delete it, and undelete with --topic-id'
  const lost = partitions.findIndex(({ isr }) => isr.length === 0)
  if (lost >= 0)
    return `no live broker has partition ${lost}. It was on brokers ${partitions[lost]!.formerIsr}, which are down or have needed the space`
  return (await listKept(cluster, name)).some(({ isDeleting }) => isDeleting) ? unfinishedDeletion : null
}

/** Brings a topic back, and waits until all brokers know it. The offsets come first, so that no running consumer resets its position. */
export async function undelete(cluster: Cluster, { name, topicId }: KeptTopic): Promise<KeptTopic> {
  const refusal = (reason: string) =>
    new KafkaError(`Cannot undelete topic ${name}: ${reason}`, { isRetriable: true })
  const attempt = async () => {
    const kept = (await listKept(cluster, name)).find(one => one.topicId === topicId)
    if (kept === undefined) throw new KafkaError(`Topic ${name} is no longer kept`)
    // Check before committing the groups' offsets. Otherwise a refused undelete would leave those offsets
    // behind for the next topic with this name.
    const obstacle = await obstacleToUndelete(cluster, kept)
    if (obstacle !== null) throw refusal(obstacle)
    const { partitions, groups } = kept
    const request = { topicId, isPurge: false, partitions }
    const commits = new Semaphore(4)
    await Promise.all(
      groups.map(group => commits.run(() => commitRestored(cluster, { ...group, topic: name, topicId }))),
    )
    const answer = await cluster.any(alterKeptTopic, request)
    // A topic of this name has been created since.
    if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS) throw refusal(unfinishedDeletion)
    checked(answer, `Undeleting ${name}`)
    return kept
  }
  const kept = await cluster.retry(attempt, deletionTimeoutMs)
  await askAll(cluster, async id => {
    const { topics } = await cluster.broker(id, metadata, {
      topics: [{ name }],
      allowAutoTopicCreation: false,
    })
    for (const part of [...topics, ...topics[0]!.partitions]) checked(part, `Topic ${name} on broker ${id}`)
  })
  return kept
}
