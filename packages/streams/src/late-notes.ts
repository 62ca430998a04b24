/**
 * Tells the monitor about the records that steps drop as late, through the notes that a task commits with its offsets.
 *
 * The notes describe a step's current series of drops, so a reader needs no history of its own. The monitor's
 * `collect/kafka/late-records.ts` relies on their names.
 */
import type { TaskContext } from './step.ts'

/** A drop begins a new series after a pause of this length. */
const seriesGapMs = 3_600_000

export class LateNotes {
  readonly #task: Pick<TaskContext, 'note' | 'wallClockMs'>

  /** Loads the notes of the steps, because a commit includes only loaded notes, and clears those of past series. */
  constructor(task: Pick<TaskContext, 'note' | 'wallClockMs'>, steps: readonly string[]) {
    this.#task = task
    for (const step of steps) this.#seriesOf(step)
  }

  add(step: string, lateByMs: number): void {
    const { records, by, at } = this.#seriesOf(step)
    records.value = Math.max(0, records.value) + 1
    by.value = Math.max(0, by.value, Math.floor(lateByMs))
    at.value = Math.floor(this.#task.wallClockMs)
  }

  #seriesOf(step: string) {
    const note = (field: string) => this.#task.note(`late:${step}:${field}`)
    const series = { records: note('records'), by: note('by'), at: note('at') }
    if (this.#task.wallClockMs - series.at.value > seriesGapMs)
      for (const field of Object.values(series)) field.value = -1
    return series
  }
}
