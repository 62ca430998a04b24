import type { Random } from '@vivarium/platform'
import type { ServerSettings } from '../settings.ts'

/** The kinds of sessions that a client may ask for. With weights, they cost different numbers of tokens. */
export type Admission = 'global' | 'local' | 'renewed'

const resolution = 1_000_000

/**
 * Limits the rate of new sessions with a token bucket. To spread out a reconnect storm, it can also drop
 * clients at random, with a probability that rises while the bucket is empty (the BLUE algorithm). Source:
 * the settings `connection_throttle_*`.
 */
export class ConnectionThrottle {
  readonly #values: ServerSettings['values']
  readonly #random: Random
  #tokens: number
  #filledMs: number
  #dropChance = 0
  #adjustedMs: number

  constructor(settings: ServerSettings, random: Random, nowMs: number) {
    this.#values = settings.values
    this.#random = random
    this.#tokens = settings.values.connection_throttle_tokens
    this.#filledMs = nowMs
    this.#adjustedMs = nowMs
  }

  admits(what: Admission, nowMs: number): boolean {
    const max = this.#values.connection_throttle_tokens
    if (max === 0) return true
    this.#fill(nowMs)
    if (this.#values.connection_throttle_freeze_time !== -1 && this.#shouldDrop(nowMs)) return false
    const cost = this.#costOf(what)
    if (this.#tokens < cost) return false
    this.#tokens -= cost
    return true
  }

  #costOf(what: Admission): number {
    const values = this.#values
    if (!values.connection_throttle_weight_enabled) return 1
    return {
      global: values.connection_throttle_global_session_weight,
      local: values.connection_throttle_local_session_weight,
      renewed: values.connection_throttle_renew_session_weight,
    }[what]
  }

  #fill(nowMs: number): void {
    const { connection_throttle_tokens: max, connection_throttle_fill_time: timeMs } = this.#values
    const times = Math.floor((nowMs - this.#filledMs) / timeMs)
    if (times === 0) return
    this.#tokens = Math.min(max, this.#tokens + times * this.#values.connection_throttle_fill_count)
    this.#filledMs += times * timeMs
  }

  /**
   * Decides at random whether to drop a client. At intervals, raises the probability if the bucket is empty,
   * and lowers it if the bucket is nearly full.
   */
  #shouldDrop(nowMs: number): boolean {
    const values = this.#values
    if (nowMs - this.#adjustedMs > values.connection_throttle_freeze_time) {
      this.#adjustedMs = nowMs
      const max = values.connection_throttle_tokens
      const used = max - this.#tokens
      if (used === max)
        this.#dropChance = Math.min(1, this.#dropChance + values.connection_throttle_drop_increase)
      else if (used <= Math.round(max * values.connection_throttle_decrease_ratio))
        this.#dropChance = Math.max(0, this.#dropChance - values.connection_throttle_drop_decrease)
    }
    return this.#random.below(resolution) < this.#dropChance * resolution
  }
}
