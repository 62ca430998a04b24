/** Windows of this length: quantiles describe the last one to two of them. */
const windowMs = 60_000

/**
 * The number of histogram buckets. There are eight buckets for each power of two, so a quantile is wrong by
 * at most 7 %. The narrowest bucket is 1 µs wide.
 */
const bucketCount = 232

/** A summary of durations: count, sum and quantiles. Recording a duration costs a few additions. */
export class Quantiles {
  #count = 0
  #sumMs = 0
  #minMs = 0
  #maxMs = 0
  #current = new Uint32Array(bucketCount)
  #previous = new Uint32Array(bucketCount)
  #windowStartMs = Number.NEGATIVE_INFINITY

  /** Number of durations since the start. */
  get count(): number {
    return this.#count
  }

  get sumMs(): number {
    return this.#sumMs
  }

  get minMs(): number {
    return this.#minMs
  }

  get maxMs(): number {
    return this.#maxMs
  }

  /** Forgets everything but the quantiles. */
  reset(): void {
    this.#count = 0
    this.#sumMs = 0
    this.#minMs = 0
    this.#maxMs = 0
  }

  /** Records `count` durations that were measured together. `durationMs` is their average. */
  record(durationMs: number, nowMs: number, count = 1): void {
    if (nowMs - this.#windowStartMs >= windowMs) this.#turn(nowMs)
    if (this.#count === 0 || durationMs < this.#minMs) this.#minMs = durationMs
    if (durationMs > this.#maxMs) this.#maxMs = durationMs
    this.#count += count
    this.#sumMs += durationMs * count
    this.#current[bucketOf(durationMs)]! += count
  }

  /**
   * Returns the requested quantiles of the recent durations. `shares` lists the quantiles as fractions in
   * ascending order, such as 0.5 for the median. Each result is 0 if there are no recent durations.
   */
  at(shares: readonly number[], nowMs: number): number[] {
    if (nowMs - this.#windowStartMs >= windowMs) this.#turn(nowMs)
    let total = 0
    for (let bucket = 0; bucket < bucketCount; bucket++) total += this.#in(bucket)
    const found: number[] = []
    let seen = 0
    for (let bucket = 0; bucket < bucketCount && found.length < shares.length; bucket++) {
      seen += this.#in(bucket)
      while (total > 0 && found.length < shares.length && seen >= shares[found.length]! * total)
        found.push(middleMs(bucket))
    }
    return shares.map((_, index) => found[index] ?? 0)
  }

  #in(bucket: number): number {
    return this.#current[bucket]! + this.#previous[bucket]!
  }

  #turn(nowMs: number): void {
    const isNext = nowMs - this.#windowStartMs < 2 * windowMs
    const old = this.#previous
    this.#previous = isNext ? this.#current : old.fill(0)
    this.#current = isNext ? old.fill(0) : new Uint32Array(bucketCount)
    this.#windowStartMs = nowMs
  }
}

function bucketOf(durationMs: number): number {
  const us = Math.min(Math.max(durationMs, 0) * 1000, 2 ** 31 - 1) | 0
  if (us < 8) return us
  const shift = 28 - Math.clz32(us)
  return shift * 8 + (us >>> shift)
}

function middleMs(bucket: number): number {
  if (bucket < 16) return bucket / 1000
  const shift = (bucket >>> 3) - 1
  return ((8 + (bucket & 7) + 0.5) * 2 ** shift) / 1000
}
