import { faultOf } from '../common/faults.ts'
import type { Cluster } from './cluster.ts'
import { logOf } from './internals.ts'

/** The delay before a refused request is sent again. */
export const refusalBackoffMs = 1_000
/** Refusals have ended if none has occurred for this long. */
const overMs = 15_000

/**
 * Lets a loop outlast a missing ACL or a rejected password. Such refusals often pass, for example while an
 * operator replaces ACLs. Refusals that last for `retryForMs` end the loop, because somebody must act.
 */
export class Refusals {
  readonly #cluster: Cluster
  #firstMs = 0
  #lastMs = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** If the error is a refusal that may still pass, logs a warning and returns true. */
  tolerate(error: unknown): boolean {
    if (faultOf(error) !== 'refusal') return false
    const nowMs = this.#cluster.clock.monotonicMs()
    if (nowMs - this.#lastMs > overMs) this.#firstMs = nowMs
    this.#lastMs = nowMs
    if (nowMs - this.#firstMs >= this.#cluster.retryForMs) return false
    logOf(this.#cluster).warn(error as Error)
    return true
  }
}
