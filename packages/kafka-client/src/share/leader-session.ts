import {
  type Api,
  type Encodable,
  errorCode,
  type Fields,
  type Infer,
  shareAcknowledge,
  shareFetch,
} from '@vivarium/kafka-protocol'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { firstCount, nextCount } from '@vivarium/platform/internal/base'
import type { Cluster } from '../cluster/cluster.ts'
import type { Lane } from '../cluster/connection-pool.ts'
import { logOf } from '../cluster/internals.ts'
import { check, KafkaError, ServerError } from '../common/errors.ts'
import { type Acknowledgement, batchesOf, verdict } from './acknowledgements.ts'
import type { HeldJob } from './job.ts'
import type { SharedPartition } from './shared-partition.ts'

/** News for a leader about the jobs of each partition. */
export type Report = ReadonlyMap<SharedPartition, readonly Acknowledgement[]>

/** Versions since Kafka 4.1. Older ones were for previews. */
const versions = [1, 2] as const
const renewingVersion = 2
/** Session epochs with a special meaning. */
const opening = 0
const closing = -1
/** Makes brokers acquire no more records than requested, instead of whole batches. */
const exactCount = 1
const maxFetchBytes = 16 * 1024 * 1024
const answerMs = 10_000
/** The only sign of a group that has `share.renew.acknowledge.enable=false`. */
const noRenewal = /renew.*not enabled/i

/**
 * A member's share session with one partition leader. Each request carries the next session epoch, so only
 * one request can be in flight. If the connection breaks, the broker releases the member's jobs as soon as
 * the broker notices. The next session tries to renew the locks on those jobs, and the response shows which
 * jobs were lost.
 */
export class LeaderSession {
  readonly #cluster: Cluster
  readonly #brokerId: number
  readonly #member: { groupId: string; memberId: string }
  /**
   * The session uses a dedicated connection, because the broker answers no other request on a connection
   * while a fetch is waiting there for records.
   */
  readonly #lane: Lane
  #epoch = opening
  #canRenew = false
  /** The partitions from which the broker takes records for this session. */
  #partitions: ReadonlySet<SharedPartition> = new Set()

  constructor(cluster: Cluster, brokerId: number, member: { groupId: string; memberId: string }, lane: Lane) {
    this.#cluster = cluster
    this.#brokerId = brokerId
    this.#member = member
    this.#lane = lane
  }

  /** Whether the broker takes reports. A `fetch` opens the session. */
  get isOpen(): boolean {
    return this.#epoch !== opening
  }

  /** Whether the broker extends the locks of jobs (KIP-1222). */
  get canRenew(): boolean {
    return this.#canRenew
  }

  has(partition: SharedPartition): boolean {
    return this.#partitions.has(partition)
  }

  /**
   * Acquires at most `count` jobs. `report` holds the acknowledgements to send with the fetch. `report` must
   * not contain lock renewals, or partitions that are not in the session yet.
   */
  async fetch(
    partitions: ReadonlySet<SharedPartition>,
    report: Report,
    { count, waitMs }: { count: number; waitMs: number },
  ): Promise<{ jobs: HeldJob[]; problem: KafkaError | null }> {
    const before = this.isOpen ? this.#partitions : new Set<SharedPartition>()
    const mentioned = [...partitions].filter(partition => !before.has(partition) || report.has(partition))
    const forgotten = [...before].filter(partition => !partitions.has(partition))
    const sentMs = this.#cluster.clock.monotonicMs()
    const answer = await this.#send(shareFetch, report, waitMs, {
      maxWaitMs: waitMs,
      minBytes: Math.min(count, 1),
      maxBytes: count === 0 ? 0 : maxFetchBytes,
      maxRecords: count,
      batchSize: count,
      shareAcquireMode: exactCount,
      topics: topicsOf(mentioned, report),
      forgottenTopicsData: [...Map.groupBy(forgotten, ({ topicId }) => topicId)].map(([topicId, list]) => ({
        topicId,
        partitions: list.map(({ partition }) => partition),
      })),
    })
    this.#partitions = new Set(partitions)
    const jobs: HeldJob[] = []
    let problem: KafkaError | null = null
    for (const [partition, result] of resultsOf(partitions, answer.responses)) {
      if (report.has(partition))
        problem =
          this.#conclude(partition, result?.acknowledgeErrorCode, result?.acknowledgeErrorMessage, sentMs) ??
          problem
      if (result === undefined) continue
      if (result.errorCode !== errorCode.NONE)
        problem = new ServerError(
          result.errorCode,
          `jobs of ${partitionName(partition)}`,
          result.errorMessage,
        )
      for (const job of partition.acquire(result.acquiredRecords, result.records, {
        sentMs,
        lockMs: answer.acquisitionLockTimeoutMs,
        warn: error => logOf(this.#cluster).warn(error),
      }))
        jobs.push(job)
    }
    return { jobs, problem }
  }

  /** Only sends a report. */
  async acknowledge(report: Report): Promise<KafkaError | null> {
    const sentMs = this.#cluster.clock.monotonicMs()
    const renews = [...report.values()].some(list =>
      list.some(acknowledgement => acknowledgement.verdict === verdict.renew),
    )
    const answer = await this.#send(shareAcknowledge, report, 0, {
      ...(renews && { isRenewAck: true }),
      topics: topicsOf([...report.keys()], report),
    })
    let problem: KafkaError | null = null
    for (const [partition, result] of resultsOf(report.keys(), answer.responses))
      problem = this.#conclude(partition, result?.errorCode, result?.errorMessage, sentMs) ?? problem
    return problem
  }

  /**
   * Closes the connection in order to abort a fetch that is waiting for jobs. That also ends the share
   * session. The broker releases any job that it was about to send.
   */
  async interrupt(): Promise<void> {
    const connection = await this.#cluster.connection(this.#brokerId, this.#lane)
    connection.close()
  }

  /** Ends the session. The broker releases the jobs that this member still has from it. */
  async close(): Promise<void> {
    if (!this.isOpen) return
    this.#epoch = closing
    await this.#send(shareAcknowledge, new Map(), 0, { topics: [] })
  }

  /** Sends a request with the next epoch. After an error, the next one opens a new session. */
  async #send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    report: Report,
    waitMs: number,
    body: Partial<Encodable<Infer<Q>>>,
  ): Promise<Infer<R>> {
    const epoch = this.#epoch
    this.#epoch = opening
    try {
      const answer = await this.#cluster.broker(
        this.#brokerId,
        api,
        { ...this.#member, shareSessionEpoch: epoch, ...body } as Encodable<Infer<Q>>,
        {
          lane: this.#lane,
          timeoutMs: Math.min(this.#cluster.requestTimeoutMs, answerMs) + waitMs,
          versions,
        },
      )
      const { errorCode: code, errorMessage } = answer as { errorCode: number; errorMessage: string | null }
      check(code, `the session of queue ${this.#member.groupId} with broker ${this.#brokerId}`, errorMessage)
      if (epoch === opening) await this.#learnVersion()
      if (epoch !== closing)
        this.#epoch = epoch === opening ? firstCount(this.#cluster.clock, 1) : nextCount(epoch)
      return answer
    } catch (error) {
      for (const partition of report.keys()) partition.takeBack()
      throw error
    }
  }

  async #learnVersion(): Promise<void> {
    const connection = await this.#cluster.connection(this.#brokerId, this.#lane)
    this.#canRenew = connection.versionOf(shareAcknowledge, versions) === renewingVersion
  }

  /**
   * Handles the broker's response to the acknowledgements for one partition. Returns an error if the
   * acknowledgements must be sent again.
   *
   * A new leader does not know the locks that the old leader granted. Until a member fetches from the
   * partition, the new leader responds with UNKNOWN_TOPIC_OR_PARTITION. After such a fetch, the new leader
   * may respond with INVALID_REQUEST to acknowledgements for offsets that it does not know.
   */
  #conclude(
    partition: SharedPartition,
    code: number | undefined,
    message: string | null | undefined,
    sentMs: number,
  ): KafkaError | null {
    if (code === errorCode.NONE) partition.confirm(sentMs)
    else if (code === errorCode.INVALID_REQUEST && noRenewal.test(message ?? '')) {
      this.#canRenew = false
      partition.takeBack()
    } else if (code === errorCode.UNKNOWN_TOPIC_OR_PARTITION)
      this.#reportLost(partition, partition.refuseAll())
    else if (code === errorCode.INVALID_RECORD_STATE || code === errorCode.INVALID_REQUEST)
      this.#reportLost(partition, partition.refuse())
    else {
      partition.takeBack()
      return new ServerError(
        code ?? errorCode.UNKNOWN_SERVER_ERROR,
        `what became of jobs of ${partitionName(partition)}`,
      )
    }
    return null
  }

  #reportLost(partition: SharedPartition, offsets: readonly number[]): void {
    if (offsets.length === 0) return
    const others = offsets.length > 1 ? ` (and ${offsets.length - 1} more)` : ''
    const problem = `${partitionName(partition)}: the job at offset ${offsets[0]}${others} will be delivered again, because this worker has lost the job's lock`
    logOf(this.#cluster).warn(new KafkaError(problem))
  }
}

function topicsOf(partitions: readonly SharedPartition[], report: Report) {
  return [...Map.groupBy(partitions, ({ topicId }) => topicId)].map(([topicId, list]) => ({
    topicId,
    partitions: list.map(partition => ({
      partitionIndex: partition.partition,
      acknowledgementBatches: batchesOf(report.get(partition) ?? []),
    })),
  }))
}

/** Pairs partitions with their part of a response. */
function* resultsOf<T extends { partitionIndex: number }>(
  partitions: Iterable<SharedPartition>,
  topics: readonly { topicId: string; partitions: readonly T[] }[],
): Generator<[SharedPartition, T | undefined]> {
  const results = new Map(
    topics.flatMap(({ topicId, partitions: list }) =>
      list.map(result => [`${topicId} ${result.partitionIndex}`, result] as const),
    ),
  )
  for (const partition of partitions)
    yield [partition, results.get(`${partition.topicId} ${partition.partition}`)]
}
