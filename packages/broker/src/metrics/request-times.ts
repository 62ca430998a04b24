import { type Api, fetch } from '@vivarium/kafka-protocol'
import { Quantiles } from '@vivarium/platform'

/** Count and durations of one request type. */
export class RequestTimes {
  readonly name: string
  /** Number of requests, by version. */
  readonly byVersion: number[] = []
  /**
   * The time from the receipt of a request until its handling starts, including the wait for earlier requests
   * on the same connection.
   */
  readonly queued = new Quantiles()
  /** Time from the receipt of a request until its response is written. */
  readonly total = new Quantiles()
  /** Time spent processing a request. Only for requests whose handlers report how long they waited. */
  readonly worked = new Quantiles()
  readonly #whole: RequestTimes | null

  /** `whole` counts these requests, too. */
  constructor(name: string, whole: RequestTimes | null = null) {
    this.name = name
    this.#whole = whole
  }

  answered(version: number, queuedMs: number, waitedMs: number | null, totalMs: number, nowMs: number): void {
    this.byVersion[version] = (this.byVersion[version] ?? 0) + 1
    this.queued.record(queuedMs, nowMs)
    this.total.record(totalMs, nowMs)
    if (waitedMs !== null) this.worked.record(totalMs - queuedMs - waitedMs, nowMs)
    this.#whole?.answered(version, queuedMs, waitedMs, totalMs, nowMs)
  }
}

/**
 * The request timings by request type. Fetches of consumers and of followers are counted separately, because
 * follower fetches constantly wait for new records.
 */
export class RequestsByKind {
  readonly #byKey: (RequestTimes | undefined)[] = []
  readonly #fetches = new RequestTimes(fetch.name)
  readonly #consumers = new RequestTimes('FetchConsumer', this.#fetches)
  readonly #followers = new RequestTimes('FetchFollower', this.#fetches)

  of({ key, name }: Api, body: unknown): RequestTimes {
    if (key === fetch.key) return isFollower(body as FetchedBy) ? this.#followers : this.#consumers
    this.#byKey[key] ??= new RequestTimes(name)
    return this.#byKey[key]
  }

  *[Symbol.iterator](): Generator<RequestTimes> {
    yield* [this.#fetches, this.#consumers, this.#followers]
    // The array is sparse, because our own API keys start at 20000. `Object.values` skips the holes.
    for (const times of Object.values(this.#byKey)) if (times !== undefined) yield times
  }
}

interface FetchedBy {
  readonly replicaId: number
  readonly replicaState: { readonly replicaId: number }
}

/** Version 15 moved the replica's id. */
function isFollower({ replicaId, replicaState }: FetchedBy): boolean {
  return replicaId >= 0 || replicaState.replicaId >= 0
}
