/**
 * Keeps a record from overtaking the row that it joins, in a task that reads both topics itself.
 *
 * The task merges its topics by timestamp. If it has no record of the table's topic, a row may still be on its way: the
 * last fetch of that topic may be older than the record, or its leader may be changing. So the task asks for the end of
 * the table's partition after it has fetched the record, and takes the record once it has read up to there. One
 * question covers everything that was fetched before it, so a backlog pays nothing for each record.
 *
 * Invariant: a row that was acknowledged before a record was written is in the task before that record is taken.
 */
import type { Cluster } from '@vivarium/kafka-client'
import { confirmedEnds } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import type { Node } from '../step.ts'
import type { SubTopology, Topology } from '../topology.ts'
import type { PartitionQueue } from './partition-queue.ts'
import { catchRecoverable, retryDelayMs } from './record-errors.ts'

/** A stream's partition, and the partition of a table in which it looks up rows. */
interface Pair {
  readonly stream: PartitionQueue
  readonly table: PartitionQueue
  /** The number of the stream's fetch results that are older than the table's confirmed end. */
  confirmed: number
  isAsking: boolean
}

export class TableEnds {
  readonly #pairs: Pair[] = []

  constructor({ nodes }: SubTopology, queues: readonly PartitionQueue[]) {
    const queuesOf = (node: Node) => queues.filter(({ topic }) => topicsOf(node).includes(topic))
    // The other joins keep their records in a waiting room.
    for (const { operator, inputs } of nodes)
      if (operator.looksUpTable && operator.waitsFor === undefined)
        for (const stream of queuesOf(inputs[0]!))
          for (const table of queuesOf(inputs[1]!))
            if (table !== stream && !this.precedes(table, stream))
              this.#pairs.push({ stream, table, confirmed: 0, isAsking: false })
  }

  /** Whether the records of `stream` look up the rows of `table`. */
  precedes(table: PartitionQueue, stream: PartitionQueue | null): boolean {
    return this.#pairs.some(pair => pair.table === table && pair.stream === stream)
  }

  /** Whether the next record of a queue must wait for the end of a table's partition. */
  holdsUp(queue: PartitionQueue): boolean {
    for (const { stream, table, confirmed } of this.#pairs)
      if (stream === queue && table.head === null && confirmed < stream.headResult) return true
    return false
  }

  /** The pairs whose stream has records that no answer covers yet. */
  get wanted(): Pair[] {
    return this.#pairs.filter(({ stream, confirmed }) => stream.head !== null && confirmed < stream.received)
  }
}

function topicsOf({ source, inputs }: Node): readonly string[] {
  return source === null ? inputs.flatMap(topicsOf) : source.topics
}

/** The parts of an instance that `askForEnds` uses. */
interface Asker {
  readonly cluster: Cluster
  readonly topology: Topology
  readonly tasks: { readonly running: ReadonlyMap<string, { readonly tableEnds: TableEnds }> }
}

/** Asks each leader separately, so that a broker that is down delays only its own partitions. */
export async function askForEnds(
  asker: Asker,
  wake: () => void,
  onRetry: (error: Error) => void,
): Promise<void> {
  const byLeader = new Map<number | null, Pair[]>()
  for (const { tableEnds } of asker.tasks.running.values())
    for (const pair of tableEnds.wanted)
      if (!pair.isAsking)
        pushTo(byLeader, asker.cluster.leaderOf(pair.table.topic, pair.table.partition), pair)
  await Promise.all(byLeader.values().map(pairs => ask(pairs, asker, onRetry).then(wake)))
}

async function ask(
  pairs: readonly Pair[],
  { cluster, topology }: Asker,
  onRetry: (error: Error) => void,
): Promise<void> {
  const received = pairs.map(({ stream }) => stream.received)
  const tables = new Set(pairs.map(({ table }) => table))
  const partitions = Array.from(tables, ({ topic, partition }) => ({ topic, partition }))
  for (const pair of pairs) pair.isAsking = true
  const error = await catchRecoverable(async () => {
    const { ends } = await confirmedEnds(cluster, topology.applicationId, partitions)
    const endOf = new Map(ends.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
    for (const table of tables) table.confirmedEnd = endOf.get(`${table.topic} ${table.partition}`)!
    for (const [i, pair] of pairs.entries()) pair.confirmed = received[i]!
  })
  if (error !== null) {
    onRetry(error)
    await sleep(cluster.clock, retryDelayMs, cluster.closing)
  }
  for (const pair of pairs) pair.isAsking = false
}
