import type { Task } from '../../task.ts'
import type { BoundedRun } from './bounded-run.ts'
import { runNotes } from './run-notes.ts'

/** Runs the endings of one task's steps, and keeps the notes by which all instances follow a run. */
export class TaskEnding {
  readonly #task: Task
  readonly #run: BoundedRun
  readonly #stages: { value: number }
  readonly #isWaiting: { value: number }
  readonly #hasClosed: { value: number }

  constructor(task: Task, run: BoundedRun) {
    this.#task = task
    this.#run = run
    this.#stages = task.note(runNotes.stages)
    this.#isWaiting = task.note(runNotes.isWaiting)
    this.#hasClosed = task.note(runNotes.hasClosed)
    const id = task.note(runNotes.id)
    if (id.value === run.id) return
    id.value = run.id
    this.#stages.value = 0
    this.#hasClosed.value = -1
  }

  /** Call it before a commit. `isBusy` says that the task has other work left. */
  noteWaiting(isBusy: boolean): void {
    const hasRecords = this.#task.time.rooms.some(({ earliestMs }) => Number.isFinite(earliestMs))
    this.#isWaiting.value = isBusy || hasRecords ? 1 : -1
  }

  /** Whether the notes differ from those of the last commit. */
  hasNews(committed: ReadonlyMap<string, number>): boolean {
    return Object.values(runNotes).some(name => this.#task.note(name).value !== committed.get(name))
  }

  /** Emits up to `maxParts` parts of the results of the current stage, if that may begin. Returns their number. */
  run(maxParts: number): number {
    const task = this.#task
    if (this.#stages.value >= this.#run.allowedStages) return 0
    const endings = this.#run.stages[this.#stages.value]!.flatMap(step => {
      const ending = task.time.endings.get(step)
      return ending === undefined ? [] : { ...ending, newestMs: this.#run.newestMsOf(step) }
    })
    let parts = 0
    for (const { emitNext, isFinal, newestMs } of endings)
      while (emitNext !== undefined) {
        if (parts >= maxParts || task.isBlocked) return parts
        if (!task.betweenRecords(() => emitNext(newestMs))) break
        if (isFinal) this.#hasClosed.value = 1
        parts++
      }
    for (const { finish, isFinal, newestMs } of endings) {
      if (finish === undefined) continue
      task.betweenRecords(() => finish(newestMs))
      if (isFinal && newestMs >= 0) this.#hasClosed.value = 1
    }
    this.#stages.value++
    return parts + 1
  }
}
