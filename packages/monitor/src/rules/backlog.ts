/** One sample of a group: records that wait, and records written until then. */
export interface Point {
  ts: number
  waiting: number
  written: number
}

/** Commits within this time are one point, with the fewest records that waited. */
const pointMs = 30_000
const maxPoints = 20
/** Records arrive in bursts, and are read in batches, so only the fewest that waited during this time and this many points count. */
const levelMs = 5 * 60_000
const levelPoints = 3
/** Share of the arriving records that a group may leave unread without falling behind. */
const tolerableShare = 0.03
/** A change of the backlog is clear if it is larger than this share of what arrives while `maxPoints` are collected. */
const clearShare = 0.05

/**
 * Decides whether the backlog of a group grows in the long run: from a clear rise above its lowest level until a clear fall below its
 * highest one. A comparison of two moments would change with each small variation if a group is nearly fast enough.
 */
export class Backlog {
  #points: Point[] = []
  #lowest = 0
  #highest = 0
  #isGrowing = false

  get isGrowing(): boolean {
    return this.#isGrowing
  }

  /** Called when the group has caught up. */
  clear(): void {
    this.#points = []
    this.#isGrowing = false
  }

  /** Called after each commit. */
  add(now: Point): void {
    const last = this.#points.at(-1)
    const arrived = last === undefined ? 0 : now.written - last.written
    // Only a group that was moved back can have more to read than has arrived.
    if (last === undefined || now.waiting - last.waiting > arrived) this.#begin(now)
    else if (now.ts - last.ts < pointMs) last.waiting = Math.min(last.waiting, now.waiting)
    else {
      this.#points = [...this.#points, now].slice(-maxPoints)
      this.#judge(arrived)
    }
  }

  #begin(now: Point): void {
    this.#points = [now]
    this.#lowest = this.#highest = now.waiting
    this.#isGrowing = false
  }

  #judge(arrived: number): void {
    const [first, now] = [this.#points[0]!, this.#points.at(-1)!]
    const recent = this.#points.filter(
      ({ ts }, index) => now.ts - ts <= levelMs || index >= this.#points.length - levelPoints,
    )
    const level = Math.min(...recent.map(({ waiting }) => waiting))
    const pace = (now.written - first.written) / (now.ts - first.ts)
    const clear = clearShare * pace * Math.max(now.ts - first.ts, maxPoints * pointMs)
    this.#lowest = Math.min(level, this.#lowest + tolerableShare * arrived)
    this.#highest = Math.max(level, this.#highest)
    if (this.#isGrowing ? level < this.#highest - clear : level > this.#lowest + clear) {
      this.#isGrowing = !this.#isGrowing
      this.#lowest = this.#highest = level
    }
  }
}
