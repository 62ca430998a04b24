import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { partitionsOf } from '@vivarium/kafka-client/internal'
import { serviceTopics } from '@vivarium/monitor/internal/system-topics'
import { describeApplication } from '@vivarium/streams'
import type { FlowMap, FlowNode, FlowQuery, TopicProducers } from '../../api/flow.ts'
import { statusOf } from '../../api/group-status.ts'
import type { Cached } from '../cached.ts'
import type { AllOffsets } from '../groups/group-offsets.ts'
import { topicLag, topicsOfGroup } from '../groups/topic-lag.ts'
import { recentRates } from '../history/series.ts'
import type { LiveState } from '../live/live-state.ts'
import { boundsOf } from '../topics/partition-offsets.ts'
import { areOnlyServices, type Topics } from '../topics/topics.ts'
import { chooseTopics, graphOf, groupOf, isInsideApplication, type Write } from './graph.ts'
import { producersOf, readClients, readIdempotent } from './producers.ts'
import { ReadRates } from './read-rates.ts'

/** Tells which topics and groups a user may see. */
export interface Visible {
  topic(name: string): boolean
  group(id: string): boolean
}

interface Sources {
  topics: Pick<Topics, 'all'>
  offsets: Pick<Cached<AllOffsets>, 'get'>
  live: Pick<LiveState, 'group' | 'recentBrokers'>
}

/** The flow of records: from producers to topics, and on to groups and stream applications. */
export class Flow {
  readonly #cluster: Cluster
  readonly #sources: Sources
  readonly #readRates = new ReadRates()

  constructor(cluster: Cluster, sources: Sources) {
    this.#cluster = cluster
    this.#sources = sources
  }

  producers(topic: string): Promise<TopicProducers> {
    return producersOf(this.#cluster, topic)
  }

  async map(query: FlowQuery, visible: Visible): Promise<FlowMap> {
    const cluster = this.#cluster
    const [all, offsets] = await Promise.all([this.#sources.topics.all(), this.#sources.offsets.get()])
    const { clients, unable, problems } = await readClients(cluster, null)
    const rateOf = this.#readRates.add(offsets, cluster.clock.monotonicMs())
    const groups = new Set(offsets.groups.map(({ id }) => id).filter(visible.group))
    const hasOnlyServices = areOnlyServices(
      all.filter(({ name, isInternal }) => !isInternal && visible.topic(name)),
    )
    const isHidden = (name: string) =>
      (serviceTopics.has(name) && !hasOnlyServices) || isInsideApplication(name, groups)
    const topics = all.filter(
      ({ name, isInternal }) =>
        visible.topic(name) &&
        (query.internal === 'true' || name === query.topic || !(isInternal || isHidden(name))),
    )
    // Use the monitor's rates only if some brokers do not report traffic per client. The brokers' own rates
    // are a few seconds more recent.
    const measured = unable.size === 0 ? null : recentRates(this.#sources.live.recentBrokers)
    const rates = new Map(topics.map(({ name }) => [name, measured === null ? 0 : measured(name)]))
    const writes: Write[] = clients
      .filter(({ topic }) => rates.has(topic))
      .map(({ clientId: name, ...client }) => ({ ...client, name, group: groupOf(name, groups) }))
    if (measured === null)
      for (const { topic, recordsPerSecond } of writes)
        rates.set(topic, rates.get(topic)! + recordsPerSecond!)
    const reads = offsets.groups
      .filter(({ id }) => groups.has(id))
      .flatMap(({ id: group, committed, topics }) =>
        topicsOfGroup(topics, this.#sources.live.group(group))
          .filter(topic => rates.has(topic))
          .map(topic => {
            const positions = committed.filter(position => position.topic === topic)
            return { topic, group, positions, recordsPerSecond: rateOf(group, positions) }
          }),
      )
    const { topics: chosen, found } = chooseTopics(rates, writes, reads, query)
    const shown = topics.filter(({ name }) => chosen.includes(name))
    const [idempotent, bounds] = await Promise.all([
      readIdempotent(cluster, shown, unable, problems),
      boundsOf(cluster, partitionsOf(shown)),
    ])
    for (const { topic, producerId, transactionalId, lastTimestampMs } of idempotent ?? []) {
      const name = transactionalId ?? `producer id ${producerId}`
      const idleMs = Math.max(0, cluster.clock.wallMs() - lastTimestampMs)
      writes.push({ topic, name, group: groupOf(name, groups), host: null, recordsPerSecond: null, idleMs })
    }
    const { nodes, edges } = graphOf(
      new Map(chosen.map(name => [name, rates.get(name)!])),
      writes,
      reads
        .filter(({ topic }) => chosen.includes(topic))
        .map(({ positions, ...read }) => {
          const topic = shown.find(({ name }) => name === read.topic)!
          return { ...read, ...topicLag(topic, positions, bounds, this.#sources.live.group(read.group)) }
        }),
    )
    return {
      nodes: await Promise.all(nodes.map(node => this.#withState(node))),
      edges,
      found,
      knowsClients: unable.size === 0,
      problems: [...problems, ...offsets.problems],
      ...(hasOnlyServices && { hasOnlyServices }),
    }
  }

  async #withState(node: FlowNode): Promise<FlowNode> {
    if (node.kind === 'topic' || node.kind === 'producer') return node
    const record = this.#sources.live.group(node.name)
    const sampled: FlowNode =
      record === null
        ? { ...node, verdict: null }
        : {
            ...node,
            verdict: record.verdict,
            status: statusOf(record),
            lag: record.lag,
            ...(record.unknown && { isPartial: true }),
          }
    if (node.kind === 'group' && !(record?.members ?? 1)) return sampled
    try {
      const hasTopology = (await describeApplication(this.#cluster, node.name)) !== null
      return hasTopology ? { ...sampled, kind: 'application', hasTopology } : sampled
    } catch (error) {
      // While its coordinator changes, an application is drawn as a plain group.
      if (!(error instanceof KafkaError)) throw error
      return sampled
    }
  }
}
