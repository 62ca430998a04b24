import { Admin, type Cluster, KafkaError, ServerError, type TopicInfo } from '@vivarium/kafka-client'
import { describeProducerTraffic, errorCode } from '@vivarium/kafka-protocol'
import type { ClientProducer, IdempotentProducer, TopicProducers } from '../../api/flow.ts'
import { maxProducers } from '../../api/limits.ts'

/** A broker that hangs must not hold up the page. */
const timeoutMs = 3_000

/** The answers of all brokers about the clients that have written. */
export interface Clients extends Pick<TopicProducers, 'clients' | 'completeForMs' | 'problems'> {
  /** Brokers that do not count clients, such as Apache's. */
  unable: ReadonlySet<number>
}

/** The producers of a topic: clients where the brokers count them, and else idempotent producers. */
export async function producersOf(cluster: Cluster, name: string): Promise<TopicProducers> {
  const [topic] = await cluster.refresh([name])
  if (topic === undefined) throw new ServerError(errorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`)
  const { clients, completeForMs, unable, problems } = await readClients(cluster, [name])
  for (const id of new Set(topic.partitions.flatMap(({ replicas }) => replicas)))
    if (!cluster.brokers.has(id)) problems.push(`Producers on broker-${id} are missing: it is down.`)
  const idempotent = await readIdempotent(cluster, [topic], unable, problems)
  return {
    clients: clients
      .sort((a, b) => b.recordsPerSecond - a.recordsPerSecond || a.idleMs - b.idleMs)
      .slice(0, maxProducers),
    clientCount: clients.length,
    completeForMs,
    idempotent:
      idempotent?.sort((a, b) => b.lastTimestampMs - a.lastTimestampMs).slice(0, maxProducers) ?? null,
    problems,
  }
}

/** Asks every broker, because former leaders remember their producers, too. `topics`: null for all. */
export async function readClients(cluster: Cluster, topics: string[] | null): Promise<Clients> {
  const merged = new Map<string, ClientProducer>()
  const unable = new Set<number>()
  const problems: string[] = []
  const completeFor: number[] = []
  const ask = async (id: number) => {
    if (!(await cluster.connection(id)).versions.has(describeProducerTraffic.key)) return void unable.add(id)
    const answer = await cluster.broker(id, describeProducerTraffic, { topics }, { timeoutMs })
    if (answer.errorCode !== errorCode.NONE) throw new ServerError(answer.errorCode, 'listing producers')
    completeFor.push(answer.completeForMs)
    for (const { hasDisconnected: _, ...producer } of answer.producers) {
      const key = JSON.stringify([producer.topic, producer.clientId, producer.principal, producer.host])
      const known = merged.get(key)
      merged.set(key, known === undefined ? producer : sumOf(known, producer))
    }
  }
  await Promise.all(
    [...cluster.brokers.keys()].map(id =>
      ask(id).catch(error => note(problems, `Producers on broker-${id} are missing`, error)),
    ),
  )
  const completeForMs = completeFor.length === 0 ? null : Math.min(...completeFor)
  return { clients: [...merged.values()], completeForMs, unable, problems }
}

function sumOf(a: ClientProducer, b: ClientProducer): ClientProducer {
  return {
    ...a,
    records: a.records + b.records,
    bytes: a.bytes + b.bytes,
    recordsPerSecond: a.recordsPerSecond + b.recordsPerSecond,
    bytesPerSecond: a.bytesPerSecond + b.bytesPerSecond,
    idleMs: Math.min(a.idleMs, b.idleMs),
  }
}

/**
 * Returns the idempotent producers of the partitions led by the brokers in `leaders`; null if these brokers
 * lead none of the partitions. Appends errors to `problems`.
 */
export async function readIdempotent(
  cluster: Cluster,
  topics: readonly TopicInfo[],
  leaders: ReadonlySet<number>,
  problems: string[],
): Promise<IdempotentProducer[] | null> {
  const partitions = topics.flatMap(({ name: topic, partitions: all }) =>
    all.flatMap(({ leader }, partition) => (leaders.has(leader) ? [{ topic, partition }] : [])),
  )
  if (partitions.length === 0) return null
  const admin = new Admin(cluster)
  const found = await admin
    .describeProducers(partitions)
    .catch(error => note(problems, 'Idempotent producers are missing', error))
  if (found.length === 0) return []
  const transactions = await admin
    .listTransactions({ producerIds: [...new Set(found.map(({ producerId }) => producerId))] })
    .catch(error => note(problems, 'Transactional ids are missing', error))
  const names = new Map(transactions.map(({ producerId, transactionalId }) => [producerId, transactionalId]))
  return Array.from(
    Map.groupBy(found, ({ topic, producerId }) => `${topic} ${producerId}`).values(),
    states => ({
      topic: states[0]!.topic,
      producerId: states[0]!.producerId,
      transactionalId: names.get(states[0]!.producerId) ?? null,
      lastTimestampMs: Math.max(...states.map(({ lastTimestampMs }) => lastTimestampMs)),
      hasOpenTransaction: states.some(({ openSince }) => openSince !== null),
    }),
  )
}

function note(problems: string[], consequence: string, error: unknown): never[] {
  if (!(error instanceof KafkaError)) throw error
  problems.push(`${consequence}: ${error.message}`)
  return []
}
