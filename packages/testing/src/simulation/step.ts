import type { CallFault } from './options.ts'

/** A request in the user's terms. Its texts are computed only for the timeline of a failure. */
export interface Operation extends Pick<Step, 'name' | 'isWork' | 'text'> {
  /** Describes the result, as a continuation of `text`. */
  readonly outcome?: () => string
  /** Called when the response reaches the program, which a fault may prevent. */
  readonly onDelivered?: () => void
}

/** A moment at which a process waits for something, and at which a fault can strike. */
export interface Step {
  /** The request, method or timer, such as `OffsetCommit`. Plans count the steps of each name. */
  readonly name: string
  /**
   * `before`: the operation has had no effect yet. `after`: the operation has taken effect, but the process
   * has not received the response.
   */
  readonly phase: 'before' | 'after'
  /** Whether the operation changes or reads the program's data, unlike a heartbeat. */
  readonly isWork: boolean
  /** Describes the operation in the past tense: `committed offset 17 of orders-0`. */
  readonly text: () => string
  /** The faults that the operation itself can have. */
  readonly faults: readonly CallFault[]
  /** The host of the server that gets the request. */
  readonly server?: string
  /** Continues the operation. */
  proceed(): void
  /**
   * Makes the operation fail. This function exists only if the step allows the fault `error` or
   * `dropResponse`.
   */
  fail?(): void
}
