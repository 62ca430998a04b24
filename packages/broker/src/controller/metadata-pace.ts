/**
 * Limits the rate of UpdateMetadata requests to one broker while many partitions change one after another.
 *
 * Every change of a partition is sent to every broker, and every such request lists all brokers. A
 * reassignment makes about six changes, so its cost would grow with the square of the number of brokers.
 * Instead, each broker has a token bucket. When the bucket is empty, updates are held back briefly, and are
 * then merged into a single request.
 *
 * Invariants:
 * - Only changes of partition states are held back. A change of the broker list, a topic deletion or a full
 *   update is sent at once, and refills the bucket, so that the elections after a failure are not delayed.
 * - No request overtakes another. The held updates are sent as soon as another kind of request is queued for
 *   the broker, or a client waits for the broker to learn of a change (`control-queues.ts`).
 */
import { updateMetadataType } from '@vivarium/kafka-protocol'
import { leaderDuringDelete } from './control-batch.ts'
import type { ControlRequest } from './effects.ts'

/** The number of consecutive metadata updates that are sent before rate limiting begins. */
const burst = 20
/**
 * The interval between rate-limited updates grows by this much per broker, so that the controller's total
 * request rate does not depend on the cluster's size.
 */
const intervalMsPerBroker = 4
const maxIntervalMs = 250
/**
 * With at least this many brokers, delayed metadata updates are sent at multiples of the rate limit's
 * interval. The queues of all brokers then send the same updates at the same moment, and share the work of
 * merging and encoding them (`shared-metadata.ts`).
 */
const minBrokersToAlign = 10

/** Caches `summaryOf` for each UpdateMetadata body, because the same body is queued for every broker. */
const summaries = new WeakMap<object, { onlyChangesStates: boolean; brokerIds: string }>()

function summaryOf(body: Extract<ControlRequest, { api: 'UpdateMetadata' }>['body']) {
  let summary = summaries.get(body)
  if (summary === undefined) {
    const deletes = body.topicStates.some(({ partitionStates }) =>
      partitionStates.some(({ leader }) => leader === leaderDuringDelete),
    )
    summary = {
      onlyChangesStates: body.type !== updateMetadataType.full && !deletes,
      brokerIds: body.liveBrokers.map(({ id }) => id).join(),
    }
    summaries.set(body, summary)
  }
  return summary
}

export class MetadataPace {
  #brokerIds = ''
  #brokerCount = 0
  /** The time at which the token bucket will be full again. */
  #refilledMs = Number.NEGATIVE_INFINITY

  /**
   * Whether a request may be delayed. Only metadata updates that change nothing but partition states may be
   * delayed.
   */
  mayHold(request: ControlRequest): boolean {
    if (request.api !== 'UpdateMetadata') return false
    const { onlyChangesStates, brokerIds } = summaryOf(request.body)
    return onlyChangesStates && brokerIds === this.#brokerIds
  }

  /** How long to hold back the next update; 0 if the bucket has a token. */
  waitMs(nowMs: number): number {
    const untilTokenMs = Math.max(0, this.#refilledMs - (burst - 1) * this.#intervalMs - nowMs)
    if (untilTokenMs === 0 || this.#brokerCount < minBrokersToAlign) return untilTokenMs
    return Math.ceil(this.#intervalMs - (nowMs % this.#intervalMs))
  }

  noteSent(request: ControlRequest, nowMs: number): void {
    if (request.api !== 'UpdateMetadata') return
    if (this.mayHold(request)) {
      const afterToken = Math.max(this.#refilledMs, nowMs) + this.#intervalMs
      this.#refilledMs = Math.min(afterToken, nowMs + burst * this.#intervalMs)
    } else {
      this.#brokerIds = summaryOf(request.body).brokerIds
      this.#brokerCount = request.body.liveBrokers.length
      this.#refilledMs = nowMs
    }
  }

  get #intervalMs(): number {
    return Math.min(maxIntervalMs, intervalMsPerBroker * this.#brokerCount)
  }
}
