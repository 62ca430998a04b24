import { type AlterPartitionRequest, alterPartition, errorCode, errorName } from '@vivarium/kafka-protocol'
import { background, type Clock, type Log, sleep } from '@vivarium/platform'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import { FailureStreak } from '../failure-streak.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { BrokerMetrics } from '../metrics/broker-metrics.ts'
import { byTopicId } from './by-topic-id.ts'
import type { Partition } from './partition.ts'

/** Backoff before a proposal is retried. */
const retryMs = 50
/** How long the controller's newer state may take to arrive here before a rejected proposal is retried. */
const staleRetryMs = 500

const oldestVersion = 0
/** The last version that names topics, for those without an id. */
const versionWithNames = 1
const versionWithIds = 2
/** KIP-903: includes the broker epoch of each member. */
const versionWithBrokerEpochs = 3

export interface IsrChangesOptions {
  broker: { readonly id: number; readonly epoch: number }
  channels: BrokerChannels
  clock: Clock
  log: Log
  metadata: MetadataCache
  metrics: BrokerMetrics
  timeoutMs: number
  /** Whether the other brokers support Kafka 3.5's protocol. */
  sendsBrokerEpoch: boolean
}

interface Proposal {
  partition: Partition
  isr: readonly number[]
  leaderEpoch: number
  partitionEpoch: number
}

interface ProposedTopic {
  topicName: string
  topicId: string
  partitions: Omit<
    AlterPartitionRequest['topics'][number]['partitions'][number],
    'newIsr' | 'leaderRecoveryState'
  >[]
}

/**
 * Asks the controller to change the ISR (AlterPartition). Sends one request at a time, with all waiting
 * proposals. If the response is lost, the controller may still have stored a proposal, and a member of the
 * proposed ISR may become the next leader. So a proposal is retried until the controller has responded or
 * sent a newer state. Until then, records must reach both the old and the new in-sync replicas.
 */
export class IsrChanges {
  readonly #options: IsrChangesOptions
  #waiting: Proposal[] = []
  #isSending = false
  #isStopped = false

  /** The pending request. */
  #asked: { controllerId: number | null; reject: (error: Error) => void } | null = null

  constructor(options: IsrChangesOptions) {
    this.#options = options
    const { metadata } = options
    metadata.onUpdate(() => {
      if (this.#asked !== null && this.#asked.controllerId !== metadata.controllerId)
        this.#asked.reject(new Error('another controller has been elected'))
    })
  }

  propose(partition: Partition, isr: readonly number[]): void {
    partition.propose(isr)
    const { leaderEpoch, partitionEpoch } = partition.state
    this.#add({ partition, isr, leaderEpoch, partitionEpoch })
  }

  #add(proposal: Proposal): void {
    this.#waiting.push(proposal)
    if (this.#isSending) return
    this.#isSending = true
    background(this.#sendAll(), error => this.#options.log.error('Changing in-sync replicas failed', error))
  }

  stop(): void {
    this.#isStopped = true
  }

  async #sendAll(): Promise<void> {
    const { clock, log } = this.#options
    const failures = new FailureStreak(clock, log)
    for (;;) {
      this.#waiting = this.#waiting.filter(({ partition, isr }) => partition.isProposed(isr))
      if (this.#waiting.length === 0 || this.#isStopped) break
      const sent = this.#waiting
      this.#waiting = []
      try {
        const stale = await this.#sendUnlessReplaced(sent)
        for (const proposal of stale) clock.after(staleRetryMs, () => this.#add(proposal))
        failures.succeeded()
      } catch (error) {
        failures.failed('The ISR cannot be changed at the moment', error)
        this.#waiting.push(...sent)
        await sleep(clock, retryMs)
      }
    }
    this.#isSending = false
  }

  /** Like `#send`, but rejects when another controller is elected, because the old one may never respond. */
  #sendUnlessReplaced(proposals: readonly Proposal[]): Promise<Proposal[]> {
    const { promise, resolve, reject } = Promise.withResolvers<Proposal[]>()
    this.#asked = { controllerId: this.#options.metadata.controllerId, reject }
    this.#send(proposals).then(resolve, reject)
    return promise
  }

  /**
   * Sends the proposals in one request. Returns the proposals that are still undecided, because the
   * controller has a newer partition state that has not reached this broker yet.
   */
  async #send(proposals: readonly Proposal[]): Promise<Proposal[]> {
    const { broker, channels, clock, log, metadata, metrics, timeoutMs, sendsBrokerEpoch } = this.#options
    const { controllerId } = metadata
    if (controllerId === null) throw new Error('no controller is known')
    const hasIds = proposals.every(({ partition }) => partition.log.topicId !== null)
    const versionOfIds = sendsBrokerEpoch ? versionWithBrokerEpochs : versionWithIds
    const newest = hasIds ? versionOfIds : versionWithNames
    const request = { brokerId: broker.id, brokerEpoch: broker.epoch, topics: this.#topicsOf(proposals) }
    let usesIds = hasIds
    const response = await channels.request(
      controllerId,
      alterPartition,
      [oldestVersion, newest],
      version => {
        usesIds = version >= versionWithIds
        return { ...request, topics: request.topics.map(topic => inVersion(topic, version)) }
      },
      { timeoutMs },
    )
    if (response.errorCode !== errorCode.NONE)
      throw new Error(`the controller returned ${errorName(response.errorCode)}`)
    const results = response.topics.flatMap(({ topicId, topicName, partitions }) =>
      partitions.map(result => ({
        ...result,
        key: `${usesIds ? topicId : topicName} ${result.partitionIndex}`,
      })),
    )
    const byKey = new Map(results.map(result => [result.key, result]))
    return proposals.filter(({ partition, isr }) => {
      // A newer state has arrived in the meantime, and ended the proposal.
      if (!partition.isProposed(isr)) return false
      const { topic, partition: index } = partition
      const result = byKey.get(`${usesIds ? partition.log.topicId : topic} ${index}`)
      const code = result?.errorCode ?? errorCode.UNKNOWN_SERVER_ERROR
      if (result !== undefined && code === errorCode.NONE) {
        if (result.isr.length < partition.isr.length) metrics.isrShrinks++
        const hasGrown = result.isr.length > partition.isr.length
        if (hasGrown) metrics.isrExpands++
        partition.settle(result, clock.monotonicMs())
        // Check now whether another follower has caught up during this ISR change. If the partition is idle,
        // no later fetch would trigger that check.
        const next = hasGrown ? partition.grownIsr(clock.monotonicMs()) : null
        if (next !== null) this.propose(partition, next)
      } else if (isRefusal(code)) {
        log.info(
          `[Partition ${partition.log.name}] the controller rejected the ISR change: ${errorName(code)}`,
        )
        partition.settle(null, clock.monotonicMs())
      } else return true
      return false
    })
  }

  #topicsOf(proposals: readonly Proposal[]): ProposedTopic[] {
    const topics = byTopicId(
      proposals,
      ({ partition }) => partition,
      ({ partition, isr, leaderEpoch, partitionEpoch }) => ({
        partitionIndex: partition.partition,
        leaderEpoch,
        partitionEpoch,
        newIsrWithEpochs: isr.map(id => ({ brokerId: id, brokerEpoch: this.#epochOf(partition, id) })),
      }),
    )
    return topics.map(({ topic, topicId, partitions }) => ({ topicName: topic, topicId, partitions }))
  }

  #epochOf(partition: Partition, member: number): number {
    const { broker } = this.#options
    return member === broker.id ? broker.epoch : (partition.followers.get(member)?.brokerEpoch ?? -1)
  }
}

/** Leaves out the broker epochs if the version has none. */
function inVersion(topic: ProposedTopic, version: number) {
  if (version >= versionWithBrokerEpochs) return topic
  const partitions = topic.partitions.map(({ newIsrWithEpochs, ...partition }) => ({
    ...partition,
    newIsr: newIsrWithEpochs.map(({ brokerId }) => brokerId),
  }))
  return { ...topic, partitions }
}

/** Whether the controller has rejected a proposal, so that the old ISR stays. */
function isRefusal(code: number): boolean {
  return code === errorCode.INELIGIBLE_REPLICA || code === errorCode.OPERATION_NOT_ATTEMPTED
}
