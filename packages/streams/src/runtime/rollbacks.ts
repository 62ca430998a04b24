import type { StreamsEvent } from './options.ts'

/** From this many rollbacks in a row on, the instance warns each time that their number has doubled. */
const firstWarningAt = 3

/** Reports the rollbacks of an instance, so that it never repeats work in silence. */
export class Rollbacks {
  readonly #emit: (event: StreamsEvent) => void
  #inARow = 0

  constructor(emit: (event: StreamsEvent) => void) {
    this.#emit = emit
  }

  add(error: Error): void {
    const rollbacks = ++this.#inARow
    this.#emit({ type: 'retrying', error, rollbacks })
    if (rollbacks < firstWarningAt || !Number.isInteger(Math.log2(rollbacks / firstWarningAt))) return
    this.#emit({
      type: 'warning',
      message: `makes no progress: it has gone back to its last commit ${rollbacks} times in a row. Check the brokers, the client's quotas, and whether a function blocks the process for seconds. The last error: ${error.message}`,
    })
  }

  /** Call it when a commit has included work, or there is none. */
  progressed(): void {
    this.#inARow = 0
  }
}

/** Whether a rollback is logged by default. The later ones of a series have their warnings. */
export function isLogged(rollbacks: number | undefined): boolean {
  return rollbacks !== undefined && rollbacks < firstWarningAt
}
