/**
 * Saves and reports the committed records that a follower must truncate.
 *
 * A follower truncates below its high watermark only if its leader has lost acknowledged records, and has given
 * their offsets to others. That follows an unclean election, or a snapshot that neither `generations.ts` nor
 * `controller/leader-choice.ts` could notice in time. Two such logs cannot be merged, but the follower may have the
 * last copy of the records. So it keeps them in a file, as MongoDB does at a rollback.
 */
import type { PartitionLog } from '@vivarium/log-storage'
import { type Clock, type Log, Semaphore } from '@vivarium/platform'
import type { Partition } from './partition.ts'

/** A reverted volume can affect thousands of partitions, and each copy needs a buffer and a file. */
const maxCopies = 8

export class CommittedTruncations {
  /** When the last committed records were truncated, on the monotonic clock. */
  lastMs = Number.NEGATIVE_INFINITY
  readonly #clock: Clock
  readonly #log: Log
  readonly #acceptsLosses: (topic: string) => boolean
  readonly #copies = new Semaphore(maxCopies)

  /** `acceptsLosses` tells whether a topic enables unclean elections. Its files would pile up unread. */
  constructor(clock: Clock, log: Log, acceptsLosses: (topic: string) => boolean) {
    this.#clock = clock
    this.#log = log
    this.#acceptsLosses = acceptsLosses
  }

  /** Call this before a follower truncates to `offset`, because the leader lacks the later records. */
  async before({ log, topic }: Partition, offset: number): Promise<void> {
    if (!removesCommitted(log, offset)) return
    const { name, highWatermark, localLogStartOffset, logEndOffset } = log
    const truncation = `Truncating ${name} to offset ${offset} below high watermark ${highWatermark}`
    if (this.#acceptsLosses(topic)) return this.#log.warn(truncation)
    const saved = await this.#copies.run(() => log.saveRecordsFrom(Math.max(offset, localLogStartOffset)))
    const first = Math.min(offset, saved?.startOffset ?? offset)
    const copy =
      saved === null
        ? 'They could not be saved'
        : `Offsets ${saved.startOffset} to ${saved.endOffset - 1} are saved in ${saved.path}`
    this.#log.error(
      `${truncation}: the leader lacks the records from offset ${first} to ${logEndOffset - 1}. ${copy}. See "Truncated records" in docs/guides/disks.md`,
    )
    this.lastMs = this.#clock.monotonicMs()
  }
}

export function removesCommitted({ logStartOffset, highWatermark }: PartitionLog, offset: number): boolean {
  return Math.max(offset, logStartOffset) < highWatermark
}
