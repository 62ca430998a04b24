/**
 * Describes what a step does at the end of the input.
 *
 * A run with `untilEnd` holds the watermarks, so no clock tells a step that its results are due. A last watermark
 * at the end of time would do that, but it would also expire every window and row, and look like a wrong clock. So each
 * step that holds results back has an ending instead. The results of one ending can feed another step, so the
 * endings run in stages, and `runtime/bounded/` lets all records come to rest between two stages.
 */

/** The highest time that a `Date` can have. */
export const endOfTimeMs = 8.64e15

/** Both methods get the highest timestamp in the step's sources; −1 if there is none. */
export interface Ending {
  /** Whether later records can no longer get the results that they would have had. */
  readonly isFinal: boolean
  /** Emits a small part of the remaining results, and returns whether there was any. A commit can follow each part. */
  emitNext?(newestMs: number): boolean
  /** Runs once, after all parts. */
  finish?(newestMs: number): void
}
