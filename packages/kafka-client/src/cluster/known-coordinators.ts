import type { Clock } from '@vivarium/platform'

/** A coordinator is remembered for at least this long after its last use. */
const keptMs = 600_000

/**
 * Remembers which broker coordinates each group and transactional id. Names that are no longer used are
 * forgotten, because a client such as the monitor asks about every name that the cluster has ever had.
 */
export class KnownCoordinators {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #known = new Map<string, { id: number; usedAtMs: number }>()
  #sweptAtMs: number

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#sweptAtMs = clock.monotonicMs()
  }

  get(name: string): number | undefined {
    const known = this.#known.get(name)
    if (known !== undefined) known.usedAtMs = this.#clock.monotonicMs()
    return known?.id
  }

  set(name: string, id: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#known.set(name, { id, usedAtMs: nowMs })
    if (nowMs - this.#sweptAtMs < keptMs) return
    this.#sweptAtMs = nowMs
    for (const [other, { usedAtMs }] of this.#known) if (nowMs - usedAtMs > keptMs) this.#known.delete(other)
  }

  delete(name: string): void {
    this.#known.delete(name)
  }

  clear(): void {
    this.#known.clear()
  }
}
