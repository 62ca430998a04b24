import type { CallFault } from './options.ts'

/**
 * Describes a Kafka or ZooKeeper request for the timeline in a failure report. The texts are functions, so
 * that they are formatted only when needed.
 */
export interface Operation extends Pick<Step, 'name' | 'isWork' | 'text'> {
  /** Describes the result, as a continuation of `text`. */
  readonly outcome?: () => string
  /** Called when the response reaches the program, which a fault may prevent. */
  readonly onDelivered?: () => void
}

/**
 * A point at which a fault can be injected into a process: just before a request takes effect, a response is
 * delivered, or a timer fires.
 */
export interface Step {
  /**
   * The name of the request or method, such as `OffsetCommit`, or `timer`. A planned fault refers to the nth
   * step with a given name.
   */
  readonly name: string
  /**
   * `before`: the operation has had no effect yet. `after`: the operation has taken effect, but the process
   * has not received the response.
   */
  readonly phase: 'before' | 'after'
  /**
   * Whether the operation changes or reads the program's data. This is false for a heartbeat, for example.
   */
  readonly isWork: boolean
  /** Describes the operation in the past tense: `committed offset 17 of orders-0`. */
  readonly text: () => string
  /**
   * Which of the faults `delay`, `error` and `dropResponse` are possible at this step. Other faults, such as
   * `kill`, are possible at every step.
   */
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
