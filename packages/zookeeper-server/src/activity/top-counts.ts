/** Sums for one key, and the other party that accounts for most of its requests. */
export class Counts {
  requests = 0
  bytes = 0
  errors = 0
  #candidate = ''
  #lead = 0
  /** The requests of the candidate since it became the candidate, which is a lower bound on its requests. */
  #proven = 0

  /** For a path, the client with most of its requests, and the other way round; null if there is none. */
  get partner(): string | null {
    return 2 * this.#proven > this.requests ? this.#candidate : null
  }

  /** Follows the majority in constant space (Boyer and Moore, "MJRTY", 1981). */
  add(partner: string, requests: number, bytes: number, errors: number): void {
    this.requests += requests
    this.bytes += bytes
    this.errors += errors
    if (partner === this.#candidate) this.#proven += requests
    this.#lead += partner === this.#candidate ? requests : -requests
    if (this.#lead >= 0) return
    this.#candidate = partner
    this.#proven = requests
    this.#lead = -this.#lead
  }
}

const maxKeys = 512
const keptPerMeasure = 64

/**
 * Counts by key in bounded memory. A full table keeps only the leaders in each measure, so a key with a
 * noticeable share survives any number of rare keys.
 */
export class TopCounts {
  #byKey = new Map<string, Counts>()

  get entries(): ReadonlyMap<string, Counts> {
    return this.#byKey
  }

  of(key: string): Counts {
    let counts = this.#byKey.get(key)
    if (counts !== undefined) return counts
    if (this.#byKey.size >= maxKeys) {
      const measures = (['requests', 'bytes', 'errors'] as const).map(
        name => (entry: [string, Counts]) => entry[1][name],
      )
      this.#byKey = new Map(leaders([...this.#byKey], measures, keptPerMeasure))
    }
    counts = new Counts()
    this.#byKey.set(key, counts)
    return counts
  }
}

/** Returns the rows that are among the `count` highest in at least one measure, and above zero there. */
export function leaders<Row>(
  rows: readonly Row[],
  measures: readonly ((row: Row) => number)[],
  count: number,
): Row[] {
  const highest = (measure: (row: Row) => number) =>
    rows
      .filter(row => measure(row) > 0)
      .sort((a, b) => measure(b) - measure(a))
      .slice(0, count)
  return [...new Set(measures.flatMap(highest))]
}
