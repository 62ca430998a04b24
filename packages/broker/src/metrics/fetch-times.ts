import { keepNewest } from '@vivarium/platform/internal/base'

interface Consumer {
  readonly clientId: string
  readonly clientHost: string
}

const maxConsumers = 20_000
const maxClientIdLength = 250

/**
 * The time of each consumer's latest fetch. A group without commits may keep its offsets elsewhere, or may hang in
 * its first batch, and only its fetches tell which.
 */
export class FetchTimes {
  readonly #lastMs = new Map<string, number>()

  note({ clientHost, clientId }: Consumer, nowMs: number): void {
    if (clientId.length > maxClientIdLength) return
    keepNewest(this.#lastMs.set(`${clientHost} ${clientId}`, nowMs), maxConsumers)
  }

  /** Returns null for a consumer that has never fetched here, or has been forgotten. */
  lastOf({ clientHost, clientId }: Consumer): number | null {
    return this.#lastMs.get(`${clientHost} ${clientId}`) ?? null
  }
}
