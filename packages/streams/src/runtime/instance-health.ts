import type { Health } from '@vivarium/kafka-client'
import { healthy, messageWithCauses, notAlive, notReady } from '@vivarium/kafka-client/internal'

/** Follows an instance through its start and its end. Later rebalances and restores leave it ready. */
export class InstanceHealth {
  current: Health = notReady('the application has not joined its group yet')
  #isStarting = true

  /** Call it while the instance has an assignment, with the tasks that it still restores. */
  assigned(restoring: () => string[]): void {
    if (!this.#isStarting) return
    const tasks = restoring().sort()
    this.#isStarting = tasks.length > 0
    this.current = this.#isStarting
      ? notReady(`the application is restoring the state of the tasks ${tasks.join(', ')}`)
      : healthy
  }

  closing(): void {
    this.#isStarting = false
    this.current = notReady('the application is closing')
  }

  /** Without an error, the instance was closed. */
  ended(error?: unknown): void {
    this.#isStarting = false
    this.current = notAlive(
      error === undefined
        ? 'the application is closed'
        : `the application has stopped: ${messageWithCauses(error)}`,
    )
  }
}
