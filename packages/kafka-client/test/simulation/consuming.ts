import type { Process, Program } from '../../../test-support/src/simulation/host.ts'
import { disbeliefMs } from '../../src/cluster/known-topics.ts'
import {
  type Cluster,
  DamagedRecordsError,
  GroupConsumer,
  type GroupConsumerOptions,
  KafkaError,
  type ReceivedRecord,
} from '../../src/index.ts'
import type { VisibleLog } from './logs.ts'
import { type ClientSite, fleetingTopic, topics } from './site.ts'

const commitIntervalMs = 500
/** Time in which a healthy member commits a record after the interval: one rebalance and a few requests. */
const slackMs = 1_500
/** Longer than a commit waits for a topic that may be deleted. */
const maxPollIntervalMs = 8_000

/** Longest time of a slow handler, in the seeds that have them. */
const slowMs = 7_000

interface Handling {
  by: string
  atMs: number
  /** Time at which the program got the record, perhaps with others. */
  receivedMs: number
  /** With `orderBy: 'key'`, the time at which the handler began; otherwise null. */
  keyBeganMs: number | null
}

/** Remembers the records that the members of a group have handled, and compares them with the logs. */
export class HandledRecords {
  readonly startAt: 'earliest' | 'latest'
  /** The assignor and protocol of the group. */
  readonly terms: Pick<GroupConsumerOptions, 'assignor' | 'protocol'>
  readonly topics: readonly string[]
  /** Whether handlers may take nearly `maxPollIntervalMs`, for which rebalances must wait. */
  readonly hasSlowHandlers: boolean
  readonly #site: ClientSite
  readonly #handled = new Map<string, Handling[]>()

  constructor(site: ClientSite) {
    const { chance } = site.world
    this.startAt = chance.pick(['earliest', 'earliest', 'latest'])
    this.terms = chance.pick([
      { assignor: 'range' },
      { assignor: 'cooperative-sticky' },
      { protocol: 'consumer' },
    ])
    // A group that starts at the end skips the first records of a topic that is created while it has no
    // running members.
    this.topics = topics.filter(name => this.startAt === 'earliest' || name !== fleetingTopic)
    this.hasSlowHandlers = site.world.seed % 6 === 3
    this.#site = site
  }

  add(value: string, handling: Handling): void {
    const before = this.#handled.get(value)
    if (before === undefined) this.#handled.set(value, [handling])
    else before.push(handling)
  }

  /**
   * Returns a function that tells whether every visible record has been handled. It must be fast, because it
   * is called after each event.
   */
  completionOf(logs: readonly VisibleLog[]): () => boolean {
    const left = this.#visible(logs).map(({ value }) => value)
    return () => {
      while (left.length > 0 && this.#handled.has(left.at(-1)!)) left.pop()
      return left.length === 0
    }
  }

  #visible(logs: readonly VisibleLog[]): { value: string; name: string }[] {
    return logs
      .filter(({ topic }) => this.topics.includes(topic))
      .flatMap(({ name, values }) => values.map(value => ({ value, name })))
  }

  /**
   * Every visible record must have been handled. A record may be handled twice only if a fault occurred
   * before its offset was committed.
   */
  check(logs: readonly VisibleLog[], aborted: readonly string[]): void {
    const site = this.#site
    const { problems } = site
    // No member can commit while a rebalance waits for slow handlers, or for a commit that names a deleted topic.
    const rebalanceMs = (this.hasSlowHandlers ? 3 * slowMs : 0) + (site.era > 0 ? disbeliefMs : 0)
    const commitMs = commitIntervalMs + slackMs + rebalanceMs
    for (const { value, name } of this.#visible(logs))
      if (!this.#handled.has(value)) problems.push(`nobody handled ${value} in ${name}`)
    for (const value of aborted)
      if (this.#handled.has(value)) problems.push(`${value} was handled, but its transaction was aborted`)
    for (const [value, handlings] of this.#handled)
      for (const [i, { by, atMs, receivedMs, keyBeganMs }] of handlings.slice(0, -1).entries()) {
        const again = handlings[i + 1]!
        // A record may overtake one that fails. Only a reader that also orders by key learns that from the commit.
        const exposedMs = again.keyBeganMs === null ? (keyBeganMs ?? receivedMs) : receivedMs
        if (!site.hadTrouble(exposedMs, Math.min(atMs + commitMs, again.atMs)))
          problems.push(
            `${value} was handled by ${by} at ${atMs.toFixed()} ms, and again by ${again.by} at ${again.atMs.toFixed()} ms`,
          )
      }
  }
}

/** A member of a group. Its handler can be slow, throw or hang. */
export function consuming(handled: HandledRecords): Program {
  return async process => {
    await using cluster = process.connect()
    while (!process.isStopping) {
      try {
        await consume(process, cluster, handled)
      } catch (error) {
        // `eachRecord` names the record, and gives the handler's error as the cause.
        if (![error, (error as Error).cause].some(one => one instanceof HandlerError)) throw error
      }
    }
  }
}

class HandlerError extends Error {}

async function consume(process: Process, cluster: Cluster, handled: HandledRecords): Promise<void> {
  const { site } = process
  const { chance } = site.world
  const { topics: names, startAt, terms } = handled
  await using consumer = new GroupConsumer(cluster, {
    ...terms,
    topics: names,
    ...(startAt === 'latest' && { startAt }),
    groupId: 'work',
    commitIntervalMs,
    maxPollIntervalMs,
    sessionTimeoutMs: 2_000,
    heartbeatMs: 300,
    // A rebalance must outlast a commit that waits to see whether a topic was deleted.
    ...(!handled.hasSlowHandlers && { rebalanceTimeoutMs: disbeliefMs + 3_000 }),
    onAssigned: partitions => void (partitions.length > 0 && site.note('partitions assigned')),
  })
  // Records that were handled since then are handled again if the program fails. `eachRecord` commits those
  // that it has finished.
  let polledAtMs = Number.POSITIVE_INFINITY
  const mishap = (name: string) => site.mishap(name, Math.min(polledAtMs, site.world.nowMs))
  let orderBy: 'partition' | 'key' = 'partition'
  const handle = async ({ value }: ReceivedRecord) => {
    const keyBeganMs = orderBy === 'key' ? site.world.nowMs : null
    if (chance.happens(0.05)) await process.pause(chance.between(1, 300))
    if (
      handled.hasSlowHandlers &&
      polledAtMs === Number.POSITIVE_INFINITY &&
      !site.isRecovered &&
      chance.happens(0.03)
    ) {
      site.note('handler is slow')
      await process.pause(chance.between(1_000, slowMs))
    }
    if (chance.happens(0.002)) {
      mishap('handler failed')
      throw new HandlerError()
    }
    if (chance.happens(0.0005) && !site.isRecovered) {
      mishap('handler hangs')
      await process.hang()
    }
    const atMs = site.world.nowMs
    handled.add(String(value), { by: process.name, atMs, receivedMs: Math.min(polledAtMs, atMs), keyBeganMs })
  }
  if (chance.happens(0.5)) {
    void process.stopping.then(() => consumer.close())
    orderBy = chance.pick(['partition', 'key'] as const)
    return await consumer.eachRecord(handle, { orderBy, retries: chance.pick([0, 20]), retryBackoffMs: 50 })
  }
  while (!process.isStopping) {
    const records = await poll(process, consumer)
    polledAtMs = site.world.nowMs
    for (const record of records) await handle(record)
    // A commit may wait for seconds, because a topic was deleted.
    if (chance.happens(0.05)) await commit(process, consumer)
  }
  await commit(process, consumer)
  await consumer.close()
}

async function poll({ site }: Process, consumer: GroupConsumer): Promise<ReceivedRecord[]> {
  try {
    return await consumer.poll(500)
  } catch (error) {
    // The next call reads the same records again.
    if (!(error instanceof DamagedRecordsError)) throw error
    site.note('damage noticed')
    return []
  }
}

async function commit(process: Process, consumer: GroupConsumer): Promise<void> {
  try {
    await consumer.commit()
  } catch (error) {
    const isLost = error instanceof KafkaError && error.message.includes('to another member')
    if (!isLost) process.blame(`it could not commit: ${error}`)
    process.site.note('commit refused')
  }
}
