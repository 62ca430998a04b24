import { type Api, errorCode } from '@vivarium/kafka-protocol'
import { background, backoff, type Log, sleep } from '@vivarium/platform'
import { onlyIfBug } from '@vivarium/platform/internal/base'
import type { BrokerChannels } from '../../../cluster/broker-channels.ts'
import { autoCreateTopic, type TopicHost } from '../../../metadata/topic-creation.ts'
import { type ShareStateCoordinator, shareStateTopic } from './coordinator.ts'
import type { PartitionRequest, PartitionResponse, StateOperation } from './operations.ts'
import { shareKey } from './progress-of-partition.ts'
import type { SharePartitionId } from './share-progress.ts'

/** The parts of its broker that the store uses. */
export interface ShareStoreHost extends TopicHost {
  readonly id: number
  readonly channels: BrokerChannels
}

interface PendingOperation {
  readonly id: SharePartitionId
  readonly asked: object
  readonly settle: (answer: { errorCode: number }) => void
}

/** Retriable errors: they clear once the coordinator's partition has a leader that has loaded it. */
const retriable: ReadonlySet<number> = new Set([
  errorCode.NOT_COORDINATOR,
  errorCode.COORDINATOR_NOT_AVAILABLE,
  errorCode.COORDINATOR_LOAD_IN_PROGRESS,
  errorCode.NETWORK_EXCEPTION,
])
const retryBackoff = { initialMs: 20, maxMs: 500 }
const retryTimeoutMs = 15_000

/**
 * The client of the share coordinators. It retries requests while a coordinator moves to another broker. A
 * group's operations that arrive while a request is in flight are batched into the next request.
 */
export class ShareStateStore {
  readonly #broker: ShareStoreHost
  readonly #log: Log
  readonly #coordinator: ShareStateCoordinator
  /** By coordinator, operation and group: operations queued behind the request in flight. */
  readonly #waiting = new Map<string, PendingOperation[]>()
  #isStopped = false

  constructor(broker: ShareStoreHost, coordinator: ShareStateCoordinator) {
    this.#broker = broker
    this.#log = broker.log.named('org.apache.kafka.server.share.persister.PersisterStateManager')
    this.#coordinator = coordinator
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves to the partition's response, which carries the error code. */
  async ask<A extends Api>(
    operation: StateOperation<A>,
    id: SharePartitionId,
    details: Omit<PartitionRequest<A>, 'partition'>,
  ): Promise<PartitionResponse<A> & { errorCode: number }> {
    const { clock } = this.#broker
    const asked = { ...details, partition: id.partition }
    const endMs = clock.monotonicMs() + retryTimeoutMs
    for (let retries = 0; ; retries++) {
      const backoffMs = backoff(retryBackoff, retries, this.#broker.random)
      const answer = await this.#sendOnce(operation, id, asked as PartitionRequest<A>)
      const mayRetry = !this.#isStopped && clock.monotonicMs() + backoffMs < endMs
      if (!retriable.has(answer.errorCode) || !mayRetry)
        return answer as PartitionResponse<A> & { errorCode: number }
      await sleep(clock, backoffMs)
    }
  }

  #sendOnce<A extends Api>(
    operation: StateOperation<A>,
    id: SharePartitionId,
    asked: PartitionRequest<A>,
  ): Promise<{ errorCode: number }> {
    const { metadata } = this.#broker
    const failed = Promise.resolve({ errorCode: errorCode.COORDINATOR_NOT_AVAILABLE })
    if (metadata.topic(shareStateTopic) === null) {
      background(autoCreateTopic(this.#broker, shareStateTopic), error =>
        this.#log.error(`Could not create ${shareStateTopic}`, error),
      )
      return failed
    }
    const partition = metadata.partition(shareStateTopic, this.#coordinator.partitionFor(shareKey(id)))
    if (partition === null || !metadata.isAlive(partition.leader)) return failed
    if (partition.leader === this.#broker.id)
      return operation.perform(this.#coordinator, id, asked) as Promise<unknown> as Promise<{
        errorCode: number
      }>
    return new Promise(settle =>
      this.#enqueue(partition.leader, operation.api, { id, asked: asked as object, settle }),
    )
  }

  #enqueue(broker: number, api: Api, pending: PendingOperation): void {
    const key = `${broker} ${api.key} ${pending.id.groupId}`
    const waiting = this.#waiting.get(key)
    if (waiting !== undefined) return void waiting.push(pending)
    const next = [pending]
    this.#waiting.set(key, next)
    // Batch everything that is queued in this tick into one request.
    queueMicrotask(() =>
      background(this.#drain(key, broker, api), error =>
        this.#log.error('Could not send a request to the share coordinator', error),
      ),
    )
  }

  async #drain(key: string, broker: number, api: Api): Promise<void> {
    for (;;) {
      const operations = this.#waiting.get(key)!
      if (operations.length === 0) break
      this.#waiting.set(key, [])
      await this.#send(broker, api, operations)
    }
    this.#waiting.delete(key)
  }

  async #send(broker: number, api: Api, operations: readonly PendingOperation[]): Promise<void> {
    const topics = Array.from(
      Map.groupBy(operations, ({ id }) => id.topicId),
      ([topicId, list]) => ({ topicId, partitions: list.map(({ asked }) => asked) }),
    )
    const { groupId } = operations[0]!.id
    // The coordinator times out a write before that.
    const timeoutMs = 2 * this.#broker.settings.values['share.coordinator.write.timeout.ms']
    try {
      const { results } = (await this.#broker.channels.request(
        broker,
        api,
        api.versions[1],
        { groupId, topics } as never,
        { timeoutMs, purpose: 'share states' },
      )) as { results: { topicId: string; partitions: { partition: number; errorCode: number }[] }[] }
      const answers = new Map(
        results.flatMap(({ topicId, partitions }) =>
          partitions.map(answer => [shareKey({ groupId, topicId, ...answer }), answer] as const),
        ),
      )
      const none = { errorCode: errorCode.UNKNOWN_SERVER_ERROR }
      for (const { id, settle } of operations) settle(answers.get(shareKey(id)) ?? none)
    } catch (error) {
      this.#log.info(
        `Could not reach the share coordinator on broker ${broker}: ${(error as Error).message}`,
        onlyIfBug(error),
      )
      for (const { settle } of operations) settle({ errorCode: errorCode.NETWORK_EXCEPTION })
    }
  }
}
