import { Admin, type Cluster } from '@vivarium/kafka-client'
import type { DescribedMinIsr } from '@vivarium/kafka-protocol/internal'

const key = 'min.insync.replicas'
/** How long the setting is cached for an under-replicated topic, and for any other. */
const urgentAgeMs = 60_000
const ageMs = 10 * 60_000
/** Limits the requests of one scrape. */
const topicsPerScrape = 500

/** Caches `min.insync.replicas` for all topics. */
export class MinIsr {
  readonly #cluster: Cluster
  readonly #known = new Map<string, { described: DescribedMinIsr; readMs: number }>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Returns undefined until the setting has been read. */
  of(topic: string): DescribedMinIsr {
    return this.#known.get(topic)?.described
  }

  /** Reads missing and stale values: first the `urgent` topics, then some of the others. */
  async refresh(topics: readonly string[], urgent: ReadonlySet<string>, nowMs: number): Promise<void> {
    const existing = new Set(topics)
    for (const name of this.#known.keys()) if (!existing.has(name)) this.#known.delete(name)
    const isDue = (name: string, age: number) =>
      nowMs - (this.#known.get(name)?.readMs ?? Number.NEGATIVE_INFINITY) > age
    const due = [
      ...[...urgent].filter(name => isDue(name, urgentAgeMs)),
      ...topics.filter(name => !urgent.has(name) && isDue(name, ageMs)).slice(0, topicsPerScrape),
    ]
    if (due.length === 0) return
    for (const [name, [entry]] of await new Admin(this.#cluster).describeTopicConfigs(due, [key]))
      this.#known.set(name, {
        described: entry && { value: entry.value, source: entry.source },
        readMs: nowMs,
      })
  }
}
