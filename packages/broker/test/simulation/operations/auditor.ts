import { BatchCursor, decodeRecords, errorCode, errorName, fetch } from '@vivarium/kafka-protocol'
import type { SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from '../client.ts'
import type { PartitionRead, ReadRecord } from './record-model.ts'
import type { Scene } from './scene.ts'
import type { TopicModel } from './topic-model.ts'

/** In a healthy cluster, a replica must be readable to its end within this time. */
const readTimeoutMs = 20_000

/** One broker's copy of a partition. */
interface Replica {
  topic: TopicModel
  partition: number
  host: SimulatedBroker
}

/**
 * A `read_committed` consumer that reads whole partitions and compares them with the model. It also reads
 * from in-sync followers (KIP-392), because each of them may become the leader.
 */
export class Auditor extends ClusterClient {
  readonly #scene: Scene

  constructor(name: string, scene: Scene, cluster = scene.fleet.cluster) {
    super(name, scene.newHost(), cluster)
    this.#scene = scene
  }

  /** Audits random replicas while the operator works. A read may fail, but it must not give wrong records. */
  async run(): Promise<void> {
    const scene = this.#scene
    while (!this.isStopped) {
      const topics = scene.liveTopics.filter(({ hasProducers }) => hasProducers)
      const replica = scene.pick(topics.flatMap(topic => this.#inSyncReplicasOf(topic)))
      if (replica !== undefined) await this.#audit(replica, false)
      await scene.pause(200, 1_000)
    }
  }

  /** Audits all replicas of a topic that nobody writes to. Each replica must have every committed record. */
  async auditCompletely(topic: TopicModel): Promise<void> {
    const scene = this.#scene
    const written = topic.records.committedBefore(this.world.nowMs).map(({ partition }) => partition)
    let obstacle: string | null = null
    const isRead = await scene.waitFor(readTimeoutMs, async () => {
      const replicas = this.#inSyncReplicasOf(topic)
      const missing = written.find(partition => !replicas.some(replica => replica.partition === partition))
      obstacle = missing === undefined ? null : `partition ${missing} has no leader`
      for (const replica of replicas) {
        if (obstacle === null) obstacle = await this.#audit(replica, true)
      }
      return obstacle === null
    })
    if (!isRead) scene.report(`${this.name} cannot read ${topic} to its end: ${obstacle}`)
  }

  #inSyncReplicasOf(topic: TopicModel): Replica[] {
    const { brokers } = this.cluster
    return brokers
      .flatMap(({ broker, isServing }) => (isServing ? [...broker!.replicas.partitions()] : []))
      .filter(({ isLeader, log }) => isLeader && log.topicId === topic.topicId)
      .flatMap(({ partition, isr }) => isr.map(id => ({ topic, partition, host: brokers[id - 1]! })))
  }

  /** Resolves to the reason why the replica could not be read, or to null after an audit. */
  async #audit(replica: Replica, mustBeComplete: boolean): Promise<string | null> {
    const { topic, partition, host } = replica
    const place = `partition ${partition} of ${topic} on broker ${host.id}`
    const read = await this.#read(replica, mustBeComplete)
    if (typeof read === 'string') return `${place}: ${read}`
    const problems = [...topic.records.observe(read), ...topic.records.lostRecords(read)]
    const suspected = topic.records.resurrectedKeys(read)
    if (suspected.length > 0) {
      // Compaction may remove a value and then its tombstone between two fetches. A second read lacks both.
      const second = await this.#read(replica, mustBeComplete)
      if (typeof second !== 'string')
        problems.push(...topic.records.resurrectedKeys(second).filter(key => suspected.includes(key)))
      else if (problems.length === 0) return `${place}: ${second}`
    }
    for (const problem of problems) this.#scene.report(`${this.name}, ${place}: ${problem}`)
    return null
  }

  /** Reads a replica up to its last stable offset. Resolves to the reason if that is not possible now. */
  async #read({ topic, partition, host }: Replica, mustBeComplete: boolean): Promise<PartitionRead | string> {
    const log = host.isServing ? host.broker!.replicas.partition(topic.name, partition)?.log : undefined
    if (log === undefined) return 'the broker has no log'
    const startedMs = this.world.nowMs
    const startOffset = log.logStartOffset
    const records: ReadRecord[] = []
    let position = startOffset
    for (;;) {
      const partitions = [{ partition, fetchOffset: position, partitionMaxBytes: 1_000_000 }]
      const response = await this.ask(host.id, fetch, 13, {
        isolationLevel: 1,
        maxWaitMs: 0,
        minBytes: 1,
        topics: [{ topicId: topic.topicId, partitions }],
      })
      const fetched = response?.responses[0]?.partitions[0]
      if (fetched === undefined) return 'the broker does not respond'
      if (fetched.errorCode !== errorCode.NONE) return `${errorName(fetched.errorCode)} at offset ${position}`
      if (mustBeComplete && fetched.lastStableOffset < log.logEndOffset)
        return `the last stable offset stays at ${fetched.lastStableOffset} of ${log.logEndOffset}`
      const { committed, nextOffset } = committedRecords(
        fetched.records ?? Buffer.alloc(0),
        fetched.abortedTransactions ?? [],
        position,
      )
      records.push(...committed.filter(record => !this.#isMisdirected(topic, record)))
      if (nextOffset >= fetched.lastStableOffset) {
        const endOffset = mustBeComplete ? Number.POSITIVE_INFINITY : nextOffset
        return { partition, startedMs, endedMs: this.world.nowMs, startOffset, endOffset, records }
      }
      if (nextOffset === position) return `a fetch at offset ${position} returns nothing`
      position = nextOffset
    }
  }

  /** Whether a record was meant for another topic, but arrived when this topic had taken the name. */
  #isMisdirected(topic: TopicModel, { serial }: ReadRecord): boolean {
    if (topic.records.writes.has(serial)) return false
    const write = this.#scene.topicOfWrite(serial)?.records.writes.get(serial)
    return write?.offset === null && write.commit.state === 'requested'
  }
}

/** Decodes the records of a fetch response, without transaction markers and aborted records. */
function committedRecords(
  bytes: Buffer,
  abortedTransactions: readonly { producerId: number; firstOffset: number }[],
  fetchOffset: number,
) {
  const upcoming = abortedTransactions.toSorted((a, b) => a.firstOffset - b.firstOffset)
  const abortedProducers = new Set<number>()
  const committed: ReadRecord[] = []
  let nextOffset = fetchOffset
  for (const batch = new BatchCursor(bytes); batch.next(); ) {
    nextOffset = Math.max(nextOffset, batch.lastOffset + 1)
    while (upcoming.length > 0 && upcoming[0]!.firstOffset <= batch.lastOffset)
      abortedProducers.add(upcoming.shift()!.producerId)
    if (batch.isControl) abortedProducers.delete(batch.producerId)
    if (batch.isControl || abortedProducers.has(batch.producerId)) continue
    for (const { offset, key, value, headers } of decodeRecords(
      bytes.subarray(batch.start, batch.position),
    )) {
      const serial = Number(/\d+/.exec(String(headers[0]?.key)))
      if (offset >= fetchOffset)
        committed.push({ serial, offset, key: String(key), value: value?.toString() ?? null })
    }
  }
  return { committed, nextOffset }
}
