/**
 * Saves and reports the committed records that a follower must truncate.
 *
 * A follower truncates below its high watermark only if its leader has lost acknowledged records, and has given
 * their offsets to others. That follows an unclean election, or a snapshot that neither `generations.ts` nor
 * `longer-followers.ts` could notice in time. Two such logs cannot be merged, but the follower may have the last
 * copy of the records. So it keeps them in a file, as MongoDB does at a rollback.
 */
import type { Clock, Log } from '@vivarium/platform'
import type { Partition } from './partition.ts'

export class CommittedTruncations {
  /** When the last committed records were truncated, on the monotonic clock. */
  lastMs = Number.NEGATIVE_INFINITY
  readonly #clock: Clock
  readonly #log: Log
  readonly #acceptsLosses: (topic: string) => boolean

  /** `acceptsLosses` tells whether a topic enables unclean elections. Its files would pile up unread. */
  constructor(clock: Clock, log: Log, acceptsLosses: (topic: string) => boolean) {
    this.#clock = clock
    this.#log = log
    this.#acceptsLosses = acceptsLosses
  }

  /** Call this before a follower truncates to `offset`, because the leader lacks the later records. */
  async before({ log, topic }: Partition, offset: number): Promise<void> {
    const { name, highWatermark, logEndOffset, logStartOffset } = log
    const first = Math.max(offset, logStartOffset)
    if (first >= highWatermark) return
    const truncation = `Truncating ${name} to offset ${offset} below high watermark ${highWatermark}`
    if (this.#acceptsLosses(topic)) return this.#log.warn(truncation)
    const saved = await log.saveRecordsFrom(Math.max(first, log.localLogStartOffset))
    const copy =
      saved === null
        ? 'They could not be saved'
        : `Those before offset ${saved.endOffset} are saved in ${saved.path}`
    this.#log.error(
      `${truncation}: the leader lacks the records from offset ${first} to ${logEndOffset - 1}. ${copy}. See "Truncated records" in docs/guides/disks.md`,
    )
    this.lastMs = this.#clock.monotonicMs()
  }
}
