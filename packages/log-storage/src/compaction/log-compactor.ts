import type { AppendableLog, LogInternals } from '../appendable-log.ts'
import type { LogVerifier } from '../integrity/log-verifier.ts'
import type { Dirtiness } from '../log-catalogue.ts'
import { type Compact, type CompactedGroup, type CompactionBudget, jobOf } from './compaction.ts'

// These narrow types list everything that the compactor may access in the log and its collaborators.
type Log = Pick<
  AppendableLog,
  | 'abortedTransactions'
  | 'cleanedTo'
  | 'config'
  | 'expiredTombstones'
  | 'folder'
  | 'logStartOffset'
  | 'name'
  | 'producers'
> & { flush(): Promise<void> }
type Internals = Pick<LogInternals, 'catalogue' | 'context' | 'files' | 'upkeep'>
type Verifier = Pick<LogVerifier, 'findsDamage' | 'unverified'>

/**
 * Runs the compactions of one log, one at a time. Prepares each compaction job, and replaces the old segments
 * with the segments that the job writes.
 */
export class LogCompactor {
  readonly #log: Log
  readonly #internals: Internals
  readonly #verifier: Verifier
  /** The running compaction. `ended` never rejects. */
  #compaction: { abort: AbortController; ended: Promise<unknown> } | null = null

  constructor(log: Log, internals: Internals, verifier: Verifier) {
    this.#log = log
    this.#internals = internals
    this.#verifier = verifier
  }

  async compact(
    run: Compact,
    budget: CompactionBudget,
    dirtiness: Dirtiness,
    signal: AbortSignal,
  ): Promise<void> {
    const end = dirtiness.cleanable.at(-1)?.nextOffset ?? 0
    if ((end <= dirtiness.firstDirtyOffset && !dirtiness.isDue) || this.#compaction !== null) return
    const abort = new AbortController()
    const { logStartOffset } = this.#log
    const work = this.#compact(run, budget, dirtiness, AbortSignal.any([signal, abort.signal]))
    this.#compaction = { abort, ended: work.catch(() => {}) }
    try {
      await work
    } catch (error) {
      // Segments that were already before the log start offset can be deleted at any time, too.
      const firstBaseOffset = this.#internals.catalogue.segments[0]!.baseOffset
      const mayHaveLostSegments =
        this.#log.logStartOffset > logStartOffset ||
        dirtiness.cleanable.some(({ baseOffset }) => baseOffset < firstBaseOffset)
      const isOutdated = !this.#log.config.cleanupPolicy.includes('compact') || mayHaveLostSegments
      if (abort.signal.aborted || isOutdated) return
      if (signal.aborted || !(await this.#verifier.findsDamage(dirtiness.cleanable))) throw error
    } finally {
      this.#compaction = null
    }
  }

  async #compact(
    run: Compact,
    budget: CompactionBudget,
    dirtiness: Dirtiness,
    signal: AbortSignal,
  ): Promise<void> {
    const { cleanable } = dirtiness
    const replace = async ({ baseOffsets, isUnchanged, deleteHorizonMs, expiredTo }: CompactedGroup) => {
      if (!this.#log.config.cleanupPolicy.includes('compact'))
        throw new Error(`${this.#log.name} is no longer compacted`)
      const merged = cleanable.filter(({ baseOffset }) => baseOffsets.includes(baseOffset))
      const swap = async () =>
        isUnchanged
          ? merged[0]!
          : this.#internals.upkeep.run(async () =>
              signal.aborted
                ? null
                : this.#internals.files.replace(
                    this.#internals.catalogue,
                    merged,
                    this.#log.config.fileDeleteDelayMs,
                  ),
            )
      const result = await (expiredTo === undefined
        ? swap()
        : this.#log.expiredTombstones.remove(expiredTo, swap))
      signal.throwIfAborted()
      // Later segments must keep their tombstones as long as an earlier one has older values of those keys.
      if (result === null) throw new Error(`segments of ${this.#log.name} were removed during its compaction`)
      result.deleteHorizonMs = deleteHorizonMs ?? null
    }
    // Verify the segments first. After compaction, records lost to damage could not be distinguished from
    // records that compaction removed.
    if (await this.#verifier.findsDamage(cleanable.filter(info => this.#verifier.unverified.has(info))))
      return
    // A commit marker can lie in the unsynced end of the log. If a power loss removed that marker, the transaction
    // could be aborted after its records had replaced older values.
    const hasMarkers = this.#log.producers.active().some(({ coordinatorEpoch }) => coordinatorEpoch >= 0)
    if (hasMarkers) await this.#log.flush()
    await this.#internals.context.saveRecoveryPoints()
    const aborted = await this.#log.abortedTransactions(
      cleanable[0]!.baseOffset,
      cleanable.at(-1)!.nextOffset,
    )
    const state = {
      aborted,
      producers: this.#log.producers.active(),
      nowMs: this.#internals.context.clock.wallMs(),
    }
    const job = {
      ...budget,
      ...state,
      ...jobOf(dirtiness, this.#log.config),
      folder: this.#log.folder,
      keepsExpired: this.#log.expiredTombstones.areNeeded(),
    }
    const cleanedTo = await run(job, replace, signal)
    signal.throwIfAborted()
    // Write the expired-tombstone checkpoint before the first cleaner checkpoint. If the expired-tombstone
    // checkpoint had no entry for this log, the next startup would assume that tombstones have been removed
    // from the whole compacted range.
    if (this.#log.cleanedTo === 0) await this.#internals.context.saveExpiredOffsets?.()
    this.#log.cleanedTo = cleanedTo
    await this.#internals.context.saveCleanedOffsets()
    await this.#internals.upkeep.run(() => this.#internals.files.tidySnapshots())
  }

  /** Makes the running compaction end soon, without replacing any further segment. */
  abort(): void {
    this.#compaction?.abort.abort()
  }

  /** Resolves when no compaction is running. */
  async stop(): Promise<void> {
    this.abort()
    await this.#compaction?.ended
  }
}
