/**
 * Keeps an application from adding records to its state a second time, after a tool has moved its offsets backwards.
 *
 * The tool overwrites the offsets with their metadata, so the application keeps a copy of them in a compacted topic.
 * The copy is written outside of the commits, which therefore neither wait for that topic nor get slower: at most once
 * a second, and when the instance stops. A start is refused if an offset is below its copy, the records in between
 * still exist, and they have fed a step that still has state.
 *
 * Invariants:
 * - An offset is copied only after its commit, and the copy is read before the offsets. So a crash, an aborted
 *   transaction or a running instance never looks like a move.
 * - A copy names the id of its input, so it is void for a topic that was recreated, restored or mirrored.
 * - A start that goes on despite a move lowers the copy first, so that the next instance is not refused.
 */
import {
  Admin,
  type Cluster,
  KafkaError,
  type PartitionOffset,
  Producer,
  readTopics,
} from '@vivarium/kafka-client'
import { offsetsOf, partitionKey } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { toStream } from '../operators/table.ts'
import { processedTopicOf } from '../own-topics.ts'
import type { Node } from '../step.ts'
import { withUpstream } from '../time/domains.ts'
import type { Topology } from '../topology.ts'
import { changelogsOf, hasRecords, offsetsCommand, resetTool, topicsOf } from './expired-offsets.ts'
import { type OffsetCopy, readOffsetCopies } from './offset-copies.ts'
import type { Refuse } from './risks.ts'
import { createWithinPolicy } from './topic-policies.ts'

/** A partition whose committed `offset` is below the one up to which it was processed. */
interface Move extends PartitionOffset {
  readonly processed: number
}

const copyEveryMs = 1_000
/** Each start reads the topic, and compaction spares the active segment. */
const configs = { 'cleanup.policy': 'compact', 'segment.bytes': `${4 * 1024 * 1024}` }

/** Returns the steps whose state changes if a topic's records are processed again. */
export function stepsCounting({ nodes }: Topology, topic: string): Node[] {
  const reads = (node: Node) => node.source?.topics.includes(topic) === true
  // A table ends up with the same rows, and so does every table that derives from it.
  const streamsIt = (node: Node) =>
    node.operator === toStream
      ? withUpstream([node], nodes).values().some(reads)
      : node.inputs.some(reads) && !['table', 'toTable'].includes(node.operator.type)
  return nodes.filter(
    step => changelogsOf([step]).length > 0 && withUpstream([step], nodes).values().some(streamsIt),
  )
}

export class ProcessedOffsets {
  readonly #cluster: Cluster
  readonly #topology: Topology
  readonly #topic: string
  readonly #producer: Producer
  readonly #onRetry: (error: Error) => void
  /** Whether the offsets of a topic are copied, by its name. */
  readonly #isCounted = new Map<string, boolean>()
  #isReady = false
  /** The committed offsets that wait to be copied, by partition. */
  readonly #pending = new Map<string, OffsetCopy>()
  /** The last offset that was noted for each partition. */
  readonly #noted = new Map<string, number>()
  #copying: Promise<void> | null = null
  readonly #stopping = new AbortController()

  constructor(cluster: Cluster, topology: Topology, onRetry: (error: Error) => void) {
    this.#cluster = cluster
    this.#topology = topology
    this.#topic = processedTopicOf(topology.applicationId)
    this.#producer = new Producer(cluster)
    this.#onRetry = onRetry
  }

  /** Creates the topic if it is needed and missing, and refuses if offsets have moved backwards. */
  async check(refuse: Refuse, replicationFactor: number): Promise<void> {
    const { nodes } = this.#topology
    const hasPattern = nodes.some(({ source }) => source?.pattern !== undefined)
    if (changelogsOf(nodes).length === 0 || !(hasPattern || topicsOf(nodes).some(name => this.#counts(name))))
      return
    if ((await this.#cluster.topics([this.#topic])).length === 0)
      await createWithinPolicy(new Admin(this.#cluster), [
        { name: this.#topic, partitions: 1, replicationFactor, configs },
      ])
    else await this.#checkMoves(refuse)
    this.#isReady = true
  }

  async #checkMoves(refuse: Refuse): Promise<void> {
    const found = await this.#readMoves()
    if (found.length === 0) return
    // Another instance may have accepted the moves and written that state just now, so they are read again.
    const moves = (await this.#wouldCountTwice(found)) ? await this.#readMoves() : []
    if (moves.length > 0)
      refuse('rewound-offsets', refusal(this.#cluster, this.#topology.applicationId, moves))
    await this.#write(found.flatMap(move => this.#copyOf(move)))
  }

  async #readMoves(): Promise<Move[]> {
    const cluster = this.#cluster
    const copies = await readOffsetCopies(cluster, this.#topology.applicationId)
    const inputs = await cluster.topics(topicsOf(this.#topology.nodes))
    const ids = new Map(inputs.map(({ name, topicId }) => [name, topicId]))
    const valid = copies.filter(({ topic, topicId }) => ids.get(topic) === topicId)
    const moves = valid.map(({ offset: processed, ...copy }) => ({ ...copy, processed, offset: 0 }))
    // A commit takes effect only with its markers. Waiting for all open transactions would slow down every start.
    return this.#stillBelow(await this.#stillBelow(moves, false), true)
  }

  async #stillBelow(moves: readonly Move[], requireStable: boolean): Promise<Move[]> {
    if (moves.length === 0) return []
    const admin = new Admin(this.#cluster)
    const committed = await admin.listConsumerGroupOffsets(this.#topology.applicationId, moves, {
      requireStable,
    })
    const offsets = new Map(committed.map(entry => [partitionKey(entry), entry.offset]))
    return moves
      .map(move => ({ ...move, offset: offsets.get(partitionKey(move)) ?? 0 }))
      .filter(({ offset, processed }) => offset < processed)
  }

  async #wouldCountTwice(moves: readonly Move[]): Promise<boolean> {
    for (const [topic, partitions] of Map.groupBy(moves, ({ topic }) => topic)) {
      const changelogs = changelogsOf(stepsCounting(this.#topology, topic))
      if ((await hasRecords(this.#cluster, changelogs)) && (await this.#repeatsRecords(topic, partitions)))
        return true
    }
    return false
  }

  /** Whether the moves span more than transaction markers, aborted records, and records that have been deleted. */
  async #repeatsRecords(topic: string, moves: readonly Move[]): Promise<boolean> {
    const starts = await offsetsOf(this.#cluster, moves, 'earliest')
    const startOf = new Map(starts.map(({ partition, offset }) => [partition, offset]))
    const offsets = new Map(
      moves.map(({ partition, offset }) => [partition, Math.max(offset, startOf.get(partition)!)]),
    )
    const undecided = new Map(moves.map(({ partition, processed }) => [partition, processed]))
    for await (const records of readTopics(this.#cluster, [{ topic, offsets }], { untilEnd: true })) {
      for (const { partition, offset } of records) {
        if (offset < (undecided.get(partition) ?? 0)) return true
        undecided.delete(partition)
      }
      if (undecided.size === 0) break
    }
    return false
  }

  /** Copies offsets that have just been committed. Rejects only on a bug. */
  note(committed: readonly PartitionOffset[]): Promise<void> {
    if (!this.#isReady) return Promise.resolve()
    for (const copy of committed.flatMap(entry => (this.#counts(entry.topic) ? this.#copyOf(entry) : []))) {
      const key = partitionKey(copy)
      // Many commits change only the metadata.
      if (this.#noted.get(key) !== copy.offset) this.#pending.set(key, copy)
      this.#noted.set(key, copy.offset)
    }
    if (this.#copying !== null || this.#pending.size === 0) return Promise.resolve()
    this.#copying = this.#copyPending()
    return this.#copying
  }

  /** Writes the pending copies without further delay. */
  async finish(): Promise<void> {
    this.#stopping.abort()
    await this.#copying
  }

  async #copyPending(): Promise<void> {
    const { clock, closing } = this.#cluster
    try {
      while (this.#pending.size > 0 && !closing.aborted) {
        const copies = [...this.#pending.values()]
        this.#pending.clear()
        await this.#write(copies)
        await sleep(clock, copyEveryMs, AbortSignal.any([closing, this.#stopping.signal]))
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      // The next commit of each partition tries again, unless the brokers would refuse that too.
      this.#noted.clear()
      this.#isReady = error.isRetriable
      this.#onRetry(error)
    } finally {
      this.#copying = null
    }
  }

  #counts(topic: string): boolean {
    return getOrInsert(this.#isCounted, topic, () => stepsCounting(this.#topology, topic).length > 0)
  }

  #copyOf({ topic, partition, offset }: PartitionOffset): OffsetCopy[] {
    const topicId = this.#cluster.known(topic)?.topicId
    return topicId === undefined ? [] : [{ topic, partition, offset, topicId }]
  }

  async #write(copies: readonly OffsetCopy[]): Promise<void> {
    await this.#producer.send(
      copies.map(copy => ({ topic: this.#topic, key: partitionKey(copy), value: JSON.stringify(copy) })),
    )
  }
}

function refusal(cluster: Cluster, applicationId: string, moves: readonly Move[]): string {
  const lines = moves.map(({ topic, partition, processed }) => `${topic},${partition},${processed}`).sort()
  return [
    `the offsets of '${applicationId}' were moved backwards, but its state already has those records, so it would count them twice. To undo the move, save these lines as offsets.csv, and run \`${offsetsCommand(cluster, applicationId)} --from-file offsets.csv\`:`,
    ...lines,
    `If an instance was killed while it was busy, these offsets lack up to a second of its work. To replay records, take the state back too, with \`vivarium rewind\`, or reset the application with ${resetTool}`,
  ].join('\n')
}
