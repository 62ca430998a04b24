import type { Engine } from '../state/engine.ts'

/** An instance processes a task, or keeps a standby replica of its state. */
export type Role = 'active' | 'standby'

/** The period during which an instance holds a task in one role. */
export class Lease {
  readonly role: Role
  /**
   * Whether a new assignment has arrived since the restore began. If so, another instance may have processed
   * the task in the meantime.
   */
  isStale = false
  /**
   * Whether the local state has caught up with the changelogs, at some point during this lease or the
   * previous lease of the same task. State that has caught up once lags only a little afterwards.
   */
  hasCaughtUp: boolean
  /** The task's state and the wall-clock time at which it was opened; null before that. */
  opened: { readonly engine: Engine; readonly atMs: number } | null = null
  isOver = false
  readonly #end = Promise.withResolvers<void>()
  readonly ended = this.#end.promise

  constructor(role: Role, hasCaughtUp: boolean) {
    this.hasCaughtUp = hasCaughtUp
    this.role = role
  }

  end(): void {
    this.isOver = true
    this.#end.resolve()
  }
}
