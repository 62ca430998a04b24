import {
  addOffsetsToTxn,
  addPartitionsToTxn,
  BatchCursor,
  buildBatch,
  decodeRecords,
  endTxn,
  errorCode,
  fetch,
  findCoordinator,
  initProducerId,
  offsetFetch,
  produce,
  retriableErrors,
  txnOffsetCommit,
} from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'

export const countsTopic = 'counts'
export const countsPartitions = [0, 1]
/** Both the transactional id and the group whose offset is the count. */
const name = 'counter'
const groupKey = 0
const transactionKey = 1
const transactionTimeoutMs = 4_000

/** Settings that make transactions end soon after their producer has stopped. */
export const transactionLimits = {
  'transaction.state.log.num.partitions': 1,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1_000,
}

interface Life {
  /**
   * In protocol 2, partitions join a transaction with their first batch, and its end brings a new epoch
   * (KIP-890).
   */
  protocol: 0 | 2
  producerId: number
  producerEpoch: number
  /** Next sequence numbers, by partition. */
  sequences: number[]
}

/**
 * Counts in transactions. Each writes the next number to two partitions and commits it as an offset of its
 * group. However the transactions end, each partition must have every number once and in order. Two counters
 * with the same transactional id take turns: one that begins fences the other.
 */
class Counter extends ClusterClient {
  constructor(host: string, cluster: SimulatedCluster) {
    super(name, host, cluster)
  }

  async run(): Promise<void> {
    const { chance } = this.world
    while (!this.isStopped) {
      const life = await this.#begin()
      let count = life === null ? null : await this.committed()
      while (life !== null && count !== null && !this.isStopped) {
        const isCommitted = await this.#transact(life, count)
        if (isCommitted === null) break
        if (isCommitted) count++
        // The next transaction may begin before the markers of this one are written.
        if (chance.happens(0.5)) await this.pause(chance.between(1, 300))
      }
      await this.pause(chance.between(100, 3_000))
    }
  }

  async #begin(): Promise<Life | null> {
    let life: Life | null = null
    const protocol = this.world.chance.happens(0.5) ? 2 : 0
    await this.#insist(transactionKey, async coordinator => {
      const answer = await this.ask(coordinator, initProducerId, 4, {
        transactionalId: name,
        transactionTimeoutMs,
      })
      if (answer?.errorCode === errorCode.NONE)
        life = { ...answer, protocol, sequences: countsPartitions.map(() => 0) }
      return answer?.errorCode
    })
    return life
  }

  /** The number of committed transactions; null if no coordinator can tell now. */
  async committed(): Promise<number | null> {
    let count: number | null = null
    await this.#insist(groupKey, async coordinator => {
      const topics = [{ name: countsTopic, partitionIndexes: [0] }]
      const answer = await this.ask(coordinator, offsetFetch, 7, {
        groupId: name,
        topics,
        requireStable: true,
      })
      const found = answer?.topics[0]?.partitions[0]
      const code = answer?.errorCode || found?.errorCode
      if (code === errorCode.NONE) count = Math.max(0, found!.committedOffset)
      return code
    })
    return count
  }

  /**
   * Writes one number. Returns whether it was committed, or null if this counter has been fenced or got no
   * clear answer.
   */
  async #transact(life: Life, count: number): Promise<boolean | null> {
    const { chance } = this.world
    const { producerId, producerEpoch, protocol } = life
    const producer = { transactionalId: name, producerId, producerEpoch }
    if (protocol < 2 && !(await this.#addPartitions(life))) return null
    const written = await Promise.all(countsPartitions.map(partition => this.#write(life, partition, count)))
    if (written.includes(false)) return null
    // A counter that pauses here may be fenced in the meantime, and must not be able to do any harm
    // afterwards.
    if (chance.happens(0.1)) await this.pause(chance.between(100, 2 * transactionTimeoutMs))
    const addOffsets = async (coordinator: number) =>
      (await this.ask(coordinator, addOffsetsToTxn, 3, { ...producer, groupId: name }))?.errorCode
    if (protocol < 2 && !(await this.#insist(transactionKey, addOffsets))) return null
    const partitions = [{ partitionIndex: 0, committedOffset: count + 1, committedMetadata: '' }]
    const isOffsetStored = await this.#insist(groupKey, async coordinator => {
      const topics = [{ name: countsTopic, partitions }]
      const body = { ...producer, groupId: name, generationIdOrMemberEpoch: -1, memberId: '', topics }
      const version = protocol < 2 ? 3 : 5
      return (await this.ask(coordinator, txnOffsetCommit, version, body))?.topics[0]?.partitions[0]
        ?.errorCode
    })
    if (!isOffsetStored) return null
    const committed = chance.happens(0.8)
    const isEnded = await this.#insist(transactionKey, async coordinator => {
      const answer = await this.ask(coordinator, endTxn, protocol < 2 ? 3 : 5, { ...producer, committed })
      if (protocol === 2 && answer?.errorCode === errorCode.NONE)
        Object.assign(life, {
          producerId: answer.producerId,
          producerEpoch: answer.producerEpoch,
          sequences: countsPartitions.map(() => 0),
        })
      return answer?.errorCode
    })
    return isEnded ? committed : null
  }

  #addPartitions({ producerId, producerEpoch }: Life): Promise<boolean> {
    return this.#insist(transactionKey, async coordinator => {
      const answer = await this.ask(coordinator, addPartitionsToTxn, 3, {
        v3AndBelowTransactionalId: name,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: countsTopic, partitions: countsPartitions }],
      })
      return answer?.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode
    })
  }

  async #write(life: Life, index: number, count: number): Promise<boolean> {
    const { producerId, producerEpoch, sequences, protocol } = life
    const value = Buffer.from(String(count))
    const records = buildBatch({
      records: [{ key: null, value, timestampMs: this.clock.wallMs() }],
      producerId,
      producerEpoch,
      baseSequence: sequences[index]!++,
      isTransactional: true,
    })
    return this.#repeat(async () => {
      const leader = await this.leader(countsTopic, index)
      if (leader === null) return undefined
      // Sends a copy, because the broker writes offsets into the buffer.
      const partitionData = [{ index, records: Buffer.from(records) }]
      const topicData = [{ name: countsTopic, partitionData }]
      const body = { transactionalId: name, acks: -1, timeoutMs: 1_000, topicData }
      const version = protocol < 2 ? 9 : 12
      return (await this.ask(leader.id, produce, version, body))?.responses[0]?.partitionResponses[0]
        ?.errorCode
    })
  }

  /** Sends a request to the coordinator of the group or of the transactions. */
  #insist(keyType: number, send: (coordinator: number) => Promise<number | undefined>): Promise<boolean> {
    return this.#repeat(async () => {
      const broker = this.world.chance.pick([1, 2, 3])
      const found = await this.ask(broker, findCoordinator, 1, { key: name, keyType })
      return found?.errorCode === errorCode.NONE ? send(found.nodeId) : undefined
    })
  }

  /**
   * Retries a request while its outcome is unknown or its error is retriable. Returns false after any other
   * error.
   */
  async #repeat(send: () => Promise<number | undefined>): Promise<boolean> {
    for (;;) {
      const code = await send()
      if (code === errorCode.NONE) return true
      if (code !== undefined && !retriable.has(code)) return false
      await this.pause(this.world.chance.between(20, 200))
    }
  }
}

const retriable: ReadonlySet<number> = new Set([...retriableErrors, errorCode.UNSTABLE_OFFSET_COMMIT])

/** Reads the committed numbers of one partition, and records each that is not the next one. */
class CountReader extends ClusterClient {
  readonly #partition: number
  readonly problems: string[] = []
  /** The number that must come next. */
  next = 0
  #position = 0

  constructor(host: string, cluster: SimulatedCluster, partition: number) {
    super('count-reader', host, cluster)
    this.#partition = partition
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      const leader = await this.leader(countsTopic, this.#partition)
      if (leader !== null) await this.#read(leader.id)
      await this.pause(this.world.chance.between(10, 300))
    }
  }

  async #read(broker: number): Promise<void> {
    const partitions = [{ partition: this.#partition, fetchOffset: this.#position, partitionMaxBytes: 2_000 }]
    const topics = [{ topic: countsTopic, partitions }]
    const limits = { maxWaitMs: 100, minBytes: 1, maxBytes: 100_000 }
    const answer = await this.ask(broker, fetch, 11, { replicaId: -1, isolationLevel: 1, ...limits, topics })
    const found = answer?.responses[0]?.partitions[0]
    if (found?.errorCode !== errorCode.NONE || found.records === null) return
    const waiting = [...(found.abortedTransactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
    const aborted = new Set<number>()
    for (const batch = new BatchCursor(found.records); batch.next(); this.#position = batch.lastOffset + 1) {
      while (waiting.length > 0 && waiting[0]!.firstOffset <= batch.lastOffset)
        aborted.add(waiting.shift()!.producerId)
      if (batch.isControl) aborted.delete(batch.producerId)
      if (batch.isControl || aborted.has(batch.producerId) || batch.lastOffset < this.#position) continue
      for (const { value } of decodeRecords(found.records.subarray(batch.start, batch.position)))
        this.#take(Number(value))
    }
  }

  #take(count: number): void {
    if (count !== this.next)
      this.problems.push(`${countsTopic}-${this.#partition} has the count ${count} instead of ${this.next}`)
    this.next = count + 1
  }
}

/** Two counters and their readers, running from the start. */
export class Counting {
  readonly #cluster: SimulatedCluster
  readonly #counters: readonly Counter[]
  readonly #readers: readonly CountReader[]
  readonly #work: Promise<unknown>

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
    this.#counters = ['10.0.5.1', '10.0.5.2'].map(host => new Counter(host, cluster))
    this.#readers = countsPartitions.map(index => new CountReader(`10.0.5.${10 + index}`, cluster, index))
    this.#work = Promise.all([...this.#counters, ...this.#readers].map(client => client.run()))
  }

  /**
   * Stops the counters. Returns what the readers found wrong, after they have read everything that was
   * committed.
   */
  async check(): Promise<string[]> {
    const { world } = this.#cluster
    for (const counter of this.#counters) counter.stop()
    await world.pass(1_000)
    const count = await during(world, 'the count is known', this.#counters[0]!.committed())
    await world.until(`the readers have read ${count} counts`, 60_000, () =>
      this.#readers.every(({ next, problems }) => next >= count! || problems.length > 0),
    )
    for (const reader of this.#readers) reader.stop()
    await during(world, 'the counting has ended', this.#work)
    return this.#readers.flatMap(({ problems }) => problems)
  }
}
