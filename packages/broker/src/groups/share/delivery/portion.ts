export interface Acquired {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

export interface AcquireLimits {
  readonly maxRecords: number
  /** Whether `maxRecords` may split a record batch. Otherwise the member acquires the whole batch. */
  readonly isStrict: boolean
  /** Maximum number of records that the member should acknowledge together. */
  readonly batchSize: number
  readonly lockEndsMs: number
}

/**
 * Limits how many records a member acquires per fetch. A record that crashes its consumer also fails the
 * delivery of all records in the same fetch. Therefore, the higher a record's delivery count, the fewer other
 * records are delivered with it. From `firstSoloDelivery` on, a record is delivered alone.
 */
export class Portion {
  readonly limits: AcquireLimits
  readonly acquired: Acquired[] = []
  readonly #soloDelivery: number
  #count = 0
  isComplete = false

  constructor(limits: AcquireLimits, soloDelivery: number) {
    this.limits = limits
    this.#soloDelivery = soloDelivery
  }

  /** How many of the next `size` records the member gets. */
  countOf(deliveryCount: number, size: number): number {
    const isSolo = this.#soloDelivery > 2 && deliveryCount >= this.#soloDelivery - 1
    const isSuspicious = deliveryCount >= Math.max(2, Math.ceil(this.#soloDelivery / 2))
    if (isSolo || isSuspicious) {
      this.isComplete = true
      if (this.#count > 0) return 0
      return isSolo ? 1 : Math.max(1, size >> 1)
    }
    const { isStrict, maxRecords } = this.limits
    return isStrict ? Math.min(size, maxRecords - this.#count) : size
  }

  add({ first, last, deliveryCount }: { first: number; last: number; deliveryCount: number }): void {
    const previous = this.acquired.at(-1)
    const continues =
      previous !== undefined &&
      previous.lastOffset + 1 === first &&
      previous.deliveryCount === deliveryCount &&
      previous.lastOffset - previous.firstOffset + 1 < this.limits.batchSize
    if (continues) this.acquired[this.acquired.length - 1] = { ...previous, lastOffset: last }
    else this.acquired.push({ firstOffset: first, lastOffset: last, deliveryCount })
    this.#count += last - first + 1
    if (this.#count >= this.limits.maxRecords) this.isComplete = true
  }
}
