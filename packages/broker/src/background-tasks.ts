/**
 * Runs a broker's periodic tasks, and makes the bugs of all its background work visible.
 *
 * Nobody waits for the result of a background task. If its errors were only logged and retried, a bug would
 * look like a slow peer forever. If a bug crashed the process, then stored data that triggers the bug would
 * crash every broker that reads it, after every restart. So a bug (see `isBug`) has these consequences:
 *
 *     kind of task                                      operational error      bug
 *     periodic: scrubbing, retention, rebalancing       retried next time      the task stops until a restart
 *     single job: loading a partition, one upload       logged                 the job ends
 *     request loop: fetching, ISR changes, markers      retried                retried, as writes depend on it
 *
 * In all three cases, `BackgroundBugs` keeps reporting the bug, and it fails a
 * simulation. Tasks that this class does not run only have to pass the error to their logger, because all
 * loggers of a broker derive from `log`.
 *
 * The timers that expire group members, shrink ISRs and detect crashes are different. They read no stored
 * data, and a broker without them would stall its clients, so a bug in them crashes the process and other
 * brokers take over.
 */
import { type Clock, type Log, sleep, type Timer } from '@vivarium/platform'
import { BackgroundBugs, everyAligned, isBug } from '@vivarium/platform/internal/base'

/**
 * The name of the logger for failed client requests. Its errors are not recorded as bugs in background tasks,
 * because a client must not be able to trigger the alert BackgroundTaskFailed.
 */
const requestLogger = 'kafka.network.Processor'

/** A task may return a promise. */
type Task = () => unknown

export interface NamedTask {
  readonly name: string
  readonly run: Task
}

export class BackgroundTasks {
  /**
   * The broker's root logger. When a bug is logged through it or through a derived logger, the bug is
   * recorded with the logger's name as the task name.
   */
  readonly log: Log
  readonly bugs: BackgroundBugs
  readonly #clock: Clock
  readonly #plainLog: Log

  constructor({ clock, log }: { clock: Clock; log: Log }) {
    this.#clock = clock
    this.#plainLog = log
    this.bugs = new BackgroundBugs({ clock, log })
    this.log = this.bugs.recording(log, 'kafka.Kafka', [requestLogger])
  }

  /** Starts a task at a fixed rate, even if its previous run has not ended. */
  every(name: string, intervalMs: number, task: Task): Timer {
    const timer = this.#clock.every(intervalMs, async () => {
      await this.#run(name, task)
      if (this.bugs.byTask.has(name)) timer.cancel()
    })
    return timer
  }

  /**
   * Starts several tasks at a fixed rate from one timer, so that an idle broker wakes up once for all of
   * them. A task whose previous run has not ended is skipped, and delays no other task. The caller may
   * append to `tasks` later.
   */
  everyTogether(intervalMs: number, stopping: AbortSignal, tasks: readonly NamedTask[]): void {
    if (stopping.aborted) return
    const running = new Set<NamedTask>()
    const timer = everyAligned(this.#clock, intervalMs, () => {
      for (const task of tasks) {
        if (running.has(task)) continue
        running.add(task)
        // A task with a bug stays in `running`, so it never starts again.
        void this.#run(task.name, task.run, stopping).then(
          () => this.bugs.byTask.has(task.name) || running.delete(task),
        )
      }
    })
    stopping.addEventListener('abort', () => timer.cancel())
  }

  /** Runs a task repeatedly, waiting `pauseMs` before each run, until `stopping` is aborted. */
  repeat(name: string, pauseMs: number, stopping: AbortSignal, task: Task): void {
    void sleep(this.#clock, pauseMs, stopping).then(async () => {
      if (stopping.aborted) return
      await this.#run(name, task, stopping)
      if (!this.bugs.byTask.has(name)) this.repeat(name, pauseMs, stopping, task)
    })
  }

  /** Reports that a task has stopped because of a bug. */
  reportStopped(name: string, error: Error): void {
    this.#plainLog.error(`${name} has stopped because of a bug. Report it, and restart the broker`, error)
    this.bugs.record(name, error)
  }

  async #run(name: string, task: Task, stopping?: AbortSignal): Promise<void> {
    try {
      await task()
    } catch (error) {
      if (isBug(error)) this.reportStopped(name, error as Error)
      else if (!stopping?.aborted) this.#plainLog.warn(`${name} has failed`, error)
    }
  }
}
