/**
 * Finds intact copies of damaged batches on the other replicas and in remote storage.
 *
 * Truncating a log at its first damaged batch would discard the intact batches after it, which may be the
 * last copy. Instead, a log keeps its intact batches and replaces only the damaged offset ranges (Alagappan
 * et al., "Protocol-Aware Recovery for Consensus-Based Storage", 2018). `PartitionLog.repair` decides whether
 * a copy fits, and rewrites the segment. This module supplies the copies, first from each replica
 * (ReadReplica) and then from remote storage, and retries with backoff for as long as the log is damaged.
 *
 * A copy normally fits only if its leader epochs match the local leader epoch checkpoint. That checkpoint can
 * be wrong too, so a copy that is marked as committed (`isCommitted`) may be used even if its epochs differ.
 * This is the last resort: it happens only if no source had a matching copy, and every source has responded
 * or is overdue.
 *
 * Invariants:
 * - Only one log is repaired at a time, which bounds the disk and network load of repairs.
 * - A copy is marked as committed only if it lies below the high watermark of an in-sync replica, because
 *   other replicas may have diverged. A replica outside the ISR is trusted in the same way only if the local
 *   leader epochs may themselves be corrupt.
 * - A source that does not respond may still have the records. Offsets are reported as lost only after all
 *   sources have responded, or after `overdueRetries` retries.
 * - Lost offsets are never skipped automatically. They block readers until a copy appears, or until an
 *   operator runs `vivarium skip-damaged`.
 */

import { BatchCursor, errorCode } from '@vivarium/kafka-protocol'
import { readReplica } from '@vivarium/kafka-protocol/internal'
import type { PartitionLog } from '@vivarium/log-storage'
import { backoff, Semaphore } from '@vivarium/platform'
import { isBug, nullOnFailure } from '@vivarium/platform/internal/base'
import type { ClusterFeatures } from '../../metadata/cluster-features.ts'
import type { Partition } from '../../replication/partition.ts'
import type { ReplicaManager } from '../../replication/replica-manager.ts'
import type { ReplicationHost } from '../../replication/replication-host.ts'
import type { TieredStorage } from '../../tiering/tiered-storage.ts'

interface RepairHost extends ReplicationHost {
  readonly replicas: ReplicaManager
  readonly features: ClusterFeatures
  readonly tiered: TieredStorage | null
}

type Sources = Parameters<PartitionLog['repair']>[0]
type Range = NonNullable<Sources['skipped']>

const retrying = { initialMs: 500, maxMs: 15_000 }
/**
 * After this many retries, damaged offsets are reported as lost even if some replica has not responded. The
 * repair is still retried afterwards.
 */
const overdueRetries = 6
/** The timeout is long because the other replica verifies its whole segment before it responds. */
const requestOptions = { timeoutMs: 20_000, purpose: 'repair' }
const remoteOptions = { maxBytes: 1024 * 1024, wantsAborted: false }

export function lostRanges(log: PartitionLog): Range[] {
  return [...log.damage.values()].flatMap(({ lost }) => lost ?? [])
}

/** Repairs damaged logs, one at a time, from the other replicas and from remote storage. */
export class Repairs {
  /** When a segment was last repaired. */
  lastMs = Number.NEGATIVE_INFINITY
  readonly #broker: RepairHost
  readonly #semaphore = new Semaphore(1)
  readonly #retries = new WeakMap<PartitionLog, { count: number; dueMs: number }>()

  constructor(broker: RepairHost) {
    this.#broker = broker
  }

  async runDue(): Promise<void> {
    const { replicas, clock } = this.#broker
    for (const log of replicas.disks.damaged) {
      const partition = replicas.partition(log.topic, log.partition)
      const { count = 0, dueMs = 0 } = this.#retries.get(log) ?? {}
      if (partition?.log === log && dueMs <= clock.monotonicMs()) {
        await this.#repair(partition, { isOverdue: count >= overdueRetries })
        this.#retries.set(log, { count: count + 1, dueMs: clock.monotonicMs() + backoff(retrying, count) })
      }
      if (log.isDamaged && log.isOpen && log.failure === null) continue
      replicas.disks.damaged.delete(log)
      this.#retries.delete(log)
    }
  }

  /**
   * Skips the lost offsets in a range, after a final repair attempt. Resolves to the number of offsets that
   * were skipped.
   */
  async skip(partition: Partition, skipped: Range): Promise<number> {
    const lostAfter = async (range?: Range) => {
      await this.#repair(partition, { isOverdue: true, skipped: range })
      return lostRanges(partition.log).reduce((sum, { offset, nextOffset }) => sum + nextOffset - offset, 0)
    }
    return (await lostAfter()) - (await lostAfter(skipped))
  }

  async #repair(partition: Partition, options: Pick<Sources, 'isOverdue' | 'skipped'>): Promise<void> {
    const { log } = partition
    const failed = new Set<number | 'remote'>()
    const sources: Sources = {
      ...options,
      copiesOf: range => this.#copiesOf(partition, range, failed),
      get haveAllResponded() {
        return failed.size === 0
      },
    }
    const known = new Set(lostRanges(log).map(({ offset }) => offset))
    try {
      if ((await this.#semaphore.run(() => log.repair(sources))) > 0)
        this.lastMs = this.#broker.clock.monotonicMs()
    } catch (error) {
      if (isBug(error)) throw error
      if (log.isOpen)
        this.#broker.log.warn(`The repair of ${log.name} has failed, and will be retried`, error)
    }
    for (const { offset, nextOffset } of lostRanges(log))
      if (!known.has(offset))
        this.#broker.log.error(
          `Offsets ${offset}-${nextOffset - 1} of ${log.name} are damaged, and no good copy was found`,
        )
    partition.wake()
  }

  async *#copiesOf(
    { log, state, topic, partition }: Partition,
    range: Range,
    failed: Set<number | 'remote'>,
  ) {
    const { id, channels, features, metadata, tiered } = this.#broker
    const request = { topic, partition, topicId: log.topicId ?? '', ...range }
    const mayHaveCorruptEpochs =
      log.hasRebuiltEpochs ||
      log.damage.values().some(({ parts }) => parts.some(({ kind }) => kind === 'doubtful'))
    for (const peer of state.replicas) {
      if (peer === id || failed.has(peer)) continue
      const copy = features.hasDiskRecovery
        ? await channels.request(peer, readReplica, 0, request, requestOptions).catch(nullOnFailure)
        : null
      if (copy?.errorCode !== errorCode.NONE) {
        failed.add(peer)
        continue
      }
      if (copy.isDoubtful && log.leaderEpochs.epochOf(range.offset) === -1) continue
      // Normally only in-sync replicas are trusted, because other replicas may have diverged after an unclean
      // election. If the local leader epochs may be corrupt, any replica is trusted, because corrupt epochs
      // on a leader can keep a healthy follower out of the ISR.
      const isTrusted =
        mayHaveCorruptEpochs || metadata.partition(topic, partition)?.isr.includes(peer) === true
      const committedEnd = Math.min(
        copy.highWatermark,
        state.leader === id ? log.logEndOffset : log.highWatermark,
      )
      yield { ...copy, isCommitted: isTrusted && copy.nextOffset <= committedEnd }
    }
    if (tiered === null || range.offset >= log.remoteEndOffset || range.offset < log.logStartOffset) return
    const remote = await tiered.reads.tryToRead(log, range.offset, remoteOptions)
    if (remote === null) failed.add('remote')
    else if (new BatchCursor(remote.bytes).baseOffset <= range.offset)
      yield { records: remote.bytes, nextOffset: remote.endOffset, isCommitted: false }
  }
}
