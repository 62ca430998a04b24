import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { ReplicationKeeper } from '@vivarium/kafka-client/internal'
import type { Log } from '@vivarium/platform'

const checkMs = 5_000
/** The interval at which a persistent replication problem is logged again. */
const remindMs = 3_600_000

/**
 * Adds replicas to the schemas topic as brokers become available, and logs warnings until the topic has
 * reached its replication factor. Runs until the client is closed.
 */
export async function keepReplicated(
  cluster: Cluster,
  { topic, replicationFactor }: { topic: string; replicationFactor: number },
  log: Log,
): Promise<void> {
  const setting = 'kafkastore.topic.replication.factor'
  const keeper = new ReplicationKeeper(cluster, { names: [topic], replicationFactor, setting })
  let logged: { problem: string; atMs: number } | null = null
  const warn = (problem: string) => {
    const atMs = cluster.clock.monotonicMs()
    if (logged?.problem === problem && atMs - logged.atMs < remindMs) return
    logged = { problem, atMs }
    log.warn(problem)
  }
  for (; !cluster.isClosed; await cluster.pause(checkMs))
    try {
      const { shortfalls, raised } = await keeper.check()
      if (raised.length > 0) log.info(`Adding replicas to ${topic}`)
      else if (shortfalls.length > 0) warn(keeper.describe(shortfalls))
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      // Do not log retriable errors here, because the consumer of the schemas topic already reports
      // unreachable brokers.
      if (!error.isRetriable && !cluster.isClosed)
        warn(`The replicas of ${topic} cannot be checked or added: ${error.message}`)
    }
}
