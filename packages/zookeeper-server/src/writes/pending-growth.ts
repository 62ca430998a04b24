import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Quotas } from '../tree/quotas.ts'
import type { PendingZnode } from './pending-znode.ts'

export interface Growth {
  count: number
  bytes: number
}

const noGrowth: Readonly<Growth> = { count: 0, bytes: 0 }

/**
 * Sums what the pending changes add to the usage of each quota, so that a check need not visit all of them. The
 * sums are kept only from the first check on, and are computed again when a quota is added or removed.
 */
export class PendingGrowth {
  readonly #quotas: Quotas
  readonly #changes: Iterable<PendingZnode>
  readonly #byQuota = new Map<string, Growth>()
  /** The generation of the quotas for which the sums are valid. */
  #generation = -1

  /** `changes` always holds all pending changes. */
  constructor(quotas: Quotas, changes: Iterable<PendingZnode>) {
    this.#quotas = quotas
    this.#changes = changes
  }

  of(limitedPath: string): Readonly<Growth> {
    if (this.#generation !== this.#quotas.generation) {
      this.#generation = this.#quotas.generation
      this.#byQuota.clear()
      for (const change of this.#changes) this.count(change, 1)
    }
    return this.#byQuota.get(limitedPath) ?? noGrowth
  }

  /** Call with 1 for a new change, and with −1 for one that is applied or undone. */
  count({ path, addedZnodes, addedBytes }: PendingZnode, sign: 1 | -1): void {
    const limited = this.#generation === this.#quotas.generation ? this.#quotas.covering(path) : null
    if (limited === null) return
    const growth = getOrInsert(this.#byQuota, limited, () => ({ ...noGrowth }))
    growth.count += sign * addedZnodes
    growth.bytes += sign * addedBytes
  }
}
