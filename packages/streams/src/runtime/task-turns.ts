import type { Clock } from '@vivarium/platform'
import type { RunningTask } from './running-task.ts'
import type { TransactionBudget } from './transaction-budget.ts'

/** Maximum number of records that a task processes before the clock is checked and the next task runs. */
const maxBatchSize = 32
/** Maximum time for which a busy task may block the event loop. */
const maxTurnMs = 10
/** The bytes that a record takes in a transaction besides its key and value. */
const recordOverheadBytes = 50

/** Shares each turn of the event loop among the running tasks of an instance, in rounds. */
export class TaskTurns {
  readonly #tasks: ReadonlyMap<string, RunningTask>
  readonly #clock: Clock
  /**
   * The number of records that each task processes per round. The number starts small, and grows only while
   * rounds finish quickly. If records are slow to process, a large batch could make a round exceed the
   * session or transaction timeout.
   */
  #batchSize = 1
  readonly #budget: TransactionBudget | null
  /** The number of tasks that have run in the current round. A commit can interrupt a round. */
  #served = 0

  constructor(tasks: ReadonlyMap<string, RunningTask>, clock: Clock, budget: TransactionBudget | null) {
    this.#tasks = tasks
    this.#clock = clock
    this.#budget = budget
  }

  /** Runs the tasks for one turn. Returns whether they may have more work. */
  run(): boolean {
    const tasks = [...this.#tasks.values()]
    for (const task of tasks) task.tick()
    const startedMs = this.#clock.monotonicMs()
    let nowMs = startedMs
    let isBusy: boolean
    do {
      const roundMs = nowMs
      isBusy = this.#runRound(tasks)
      if (this.#budget?.isSpent) {
        this.#batchSize = 1
        return true
      }
      nowMs = this.#clock.monotonicMs()
      if (nowMs - roundMs > maxTurnMs) this.#batchSize = 1
      else if (isBusy) this.#batchSize = Math.min(2 * this.#batchSize, maxBatchSize)
    } while (isBusy && nowMs - startedMs < maxTurnMs)
    return isBusy
  }

  /** Returns whether the tasks may have more work. */
  #runRound(tasks: readonly RunningTask[]): boolean {
    let isBusy = this.#served > 0
    while (this.#served < tasks.length) {
      const task = tasks[this.#served++]!
      const bytesBefore = task.takenBytes
      const count = task.run(this.#batchSize)
      if (count === 0) continue
      isBusy = true
      this.#budget?.spend(task.takenBytes - bytesBefore + count * recordOverheadBytes)
      if (this.#budget?.isSpent) return true
    }
    this.#served = 0
    return isBusy
  }
}
