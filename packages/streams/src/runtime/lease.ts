/** An instance processes a task, or keeps a standby replica of its state. */
export type Role = 'active' | 'standby'

/** The period during which an instance holds a task in one role. */
export class Lease {
  readonly role: Role
  /**
   * Whether an assignment has come since restoring began. Another instance may have processed the task in
   * between.
   */
  isStale = false
  /**
   * Whether the state here has caught up, in this lease or the previous one. From then on it lags only a
   * little.
   */
  hasCaughtUp: boolean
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
