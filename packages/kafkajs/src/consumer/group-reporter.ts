import type { Cluster, ConsumerEvent, TopicPartition } from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { assignmentOf } from './assigners.ts'
import { progressOf } from './messages.ts'

/** Emits kafkajs's events for the steps of a group member. */
export class GroupReporter {
  /** The time at which the running rebalance began; null if there is none. */
  rebalancingSinceMs: number | null = Date.now()
  readonly #connection: Connection
  readonly #topics: readonly string[]
  readonly #idleTimer: NodeJS.Timeout
  #joined: (ConsumerEvent & { type: 'joined' }) | null = null
  #hasFetched = false

  /** `isIdle` tells whether there is nothing to fetch. Liveness probes expect fetch events then, too. */
  constructor(
    connection: Connection,
    cluster: Cluster,
    topics: readonly string[],
    isIdle: () => boolean,
    intervalMs: number,
  ) {
    this.#connection = connection
    this.#topics = topics
    this.#idleTimer = setInterval(() => {
      const [brokerId] = cluster.brokers.keys()
      if (brokerId !== undefined && !this.#hasFetched && this.rebalancingSinceMs === null && isIdle()) {
        this.report({ type: 'fetching', brokerId })
        this.report({ type: 'fetched', brokerId, partitions: 0, durationMs: 0 })
      }
      this.#hasFetched = false
    }, intervalMs)
  }

  report(event: ConsumerEvent): void {
    const { emitter } = this.#connection
    switch (event.type) {
      case 'joined':
        this.#joined = event
        return
      case 'heartbeat': {
        const { groupId, memberId, generationId: groupGenerationId } = event.membership
        return emitter.emit('HEARTBEAT', { groupId, memberId, groupGenerationId })
      }
      case 'rebalancing': {
        const { groupId, memberId } = event.membership
        this.rebalancingSinceMs = Date.now()
        return emitter.emit('REBALANCING', { groupId, memberId })
      }
      case 'fetching':
        return emitter.emit('FETCH_START', { nodeId: nodeIdOf(event) })
      case 'fetched':
        this.#hasFetched = true
        return emitter.emit('FETCH', {
          numberOfBatches: event.partitions,
          duration: event.durationMs,
          nodeId: nodeIdOf(event),
        })
      case 'skipped':
        emitter.emit('START_BATCH_PROCESS', progressOf(event, 0))
        return emitter.emit('END_BATCH_PROCESS', { ...progressOf(event, 0), duration: 0 })
    }
  }

  /** Reports the end of a rebalance, once the start offsets of these partitions are known. */
  assigned(partitions: readonly TopicPartition[]): void {
    const { emitter, logger } = this.#connection
    const { membership, leaderId, assignor: groupProtocol, partitions: offered } = this.#joined!
    const { groupId, memberId, generationId } = membership
    const assignedTopics = [...new Set(offered.map(({ topic }) => topic))]
    const topicsNotSubscribed = [...new Set(assignedTopics).difference(new Set(this.#topics))]
    if (topicsNotSubscribed.length > 0)
      emitter.emit('RECEIVED_UNSUBSCRIBED_TOPICS', {
        groupId,
        generationId,
        memberId,
        assignedTopics,
        topicsSubscribed: [...this.#topics],
        topicsNotSubscribed,
      })
    const duration = Date.now() - (this.rebalancingSinceMs ?? Date.now())
    const payload = {
      groupId,
      memberId,
      leaderId,
      isLeader: leaderId === memberId,
      memberAssignment: assignmentOf(partitions),
      groupProtocol,
      duration,
    }
    this.rebalancingSinceMs = null
    logger.info('Consumer has joined the group', payload)
    emitter.emit('GROUP_JOIN', payload)
  }

  close(): void {
    clearInterval(this.#idleTimer)
  }
}

/** kafkajs reports a string here, although it declares a number. */
function nodeIdOf({ brokerId }: { brokerId: number }): number {
  return `${brokerId}` as unknown as number
}
