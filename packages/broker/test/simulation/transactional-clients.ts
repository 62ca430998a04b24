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
import type { PolledRecord, RecordedTransaction } from '../../../test-support/src/anomalies.ts'
import type { SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'

export const topic = 'payments'
export const partitions = [0, 1, 2]
export const transactionTimeoutMs = 4_000
const [groupKey, transactionKey] = [0, 1]
const retriable: ReadonlySet<number> = new Set([...retriableErrors, errorCode.UNSTABLE_OFFSET_COMMIT])

/**
 * The request versions of each generation of clients. Without `add`, partitions join a transaction with their
 * first batch.
 */
export const generations = {
  '0.11': { init: 0, add: 0, produce: 3, offsets: 0, end: 0 },
  '2.1': { init: 1, add: 1, produce: 7, offsets: 2, end: 1 },
  '3.9': { init: 5, add: 3, produce: 11, offsets: 4, end: 4 },
  '4.0': { init: 5, add: null, produce: 12, offsets: 5, end: 5 },
} as const

/**
 * Writes unique values in transactions, commits the number of each as an offset, and records what the brokers
 * have answered.
 */
export class TransactionalWriter extends ClusterClient {
  readonly transactions: RecordedTransaction[] = []
  readonly problems: string[] = []
  /** The errors after which it had to start as a new producer. */
  readonly fatalErrors = new Set<number>()
  isIdle = false
  onCommit: () => void = () => {}
  readonly #versions: (typeof generations)[keyof typeof generations]
  #producer = { transactionalId: this.name, producerId: -1, producerEpoch: -1 }
  #sequences: number[] = []
  /** Coordinators by key type, and leaders by partition, until a request fails. */
  readonly #brokers = new Map<string, number>()

  constructor(generation: keyof typeof generations, host: string, cluster: SimulatedCluster) {
    super(`writer-${generation}`, host, cluster)
    this.#versions = generations[generation]
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      let isUsable = await this.#initialize()
      if (isUsable) await this.checkOffset()
      while (isUsable && !this.isStopped) {
        if (!this.isIdle) isUsable = await this.#transact()
        if (this.isIdle || this.world.chance.happens(0.5)) await this.pause(this.world.chance.between(1, 100))
      }
    }
  }

  /**
   * Checks that the committed offset is that of the last acknowledged commit, or of a later one with an
   * unknown outcome.
   */
  async checkOffset(): Promise<number> {
    let offset = -1
    const topics = [{ name: topic, partitionIndexes: [0] }]
    await this.#toCoordinator(groupKey, async broker => {
      const answer = await this.ask(broker, offsetFetch, 7, {
        groupId: this.name,
        topics,
        requireStable: true,
      })
      const found = answer?.topics[0]?.partitions[0]
      offset = found?.committedOffset ?? -1
      return answer?.errorCode || found?.errorCode
    })
    const last = this.transactions.findLastIndex(({ outcome }) => outcome === 'committed')
    if (offset !== last && (offset < last || this.transactions[offset]?.outcome !== 'unknown'))
      this.problems.push(`${this.name} has the committed offset ${offset} instead of ${last}`)
    return offset
  }

  #initialize(): Promise<boolean> {
    return this.#toCoordinator(transactionKey, async broker => {
      const request = { transactionalId: this.name, transactionTimeoutMs }
      const answer = await this.ask(broker, initProducerId, this.#versions.init, request)
      if (answer?.errorCode === errorCode.NONE) this.#continueAs(answer)
      return answer?.errorCode
    })
  }

  #continueAs({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    this.#producer = { transactionalId: this.name, producerId, producerEpoch }
    this.#sequences = partitions.map(() => 0)
  }

  /** Returns false after a fatal error. */
  async #transact(): Promise<boolean> {
    const { chance } = this.world
    const number = this.transactions.length
    const writes = Array.from({ length: chance.between(1, 3) }, (_, i) => ({
      partition: chance.pick(partitions),
      value: `${this.name}:${number}:${i}`,
    }))
    const transaction: RecordedTransaction = { outcome: 'aborted', writes }
    this.transactions.push(transaction)
    for (const write of writes) if (!(await this.#write(write))) return false
    if (!(await this.#sendOffset(number))) return false
    const committed = chance.happens(0.6)
    if (committed) transaction.outcome = 'unknown'
    const isEnded = await this.#toCoordinator(transactionKey, async broker => {
      const answer = await this.ask(broker, endTxn, this.#versions.end, { ...this.#producer, committed })
      if (answer?.errorCode === errorCode.NONE && this.#versions.add === null) this.#continueAs(answer)
      return answer?.errorCode
    })
    if (isEnded && committed) {
      transaction.outcome = 'committed'
      this.onCommit()
    }
    return isEnded
  }

  async #write(write: RecordedTransaction['writes'][number]): Promise<boolean> {
    const { transactionalId, producerId, producerEpoch } = this.#producer
    const { partition: index, value } = write
    const { add } = this.#versions
    const addPartition = async (broker: number) => {
      const answer = await this.ask(broker, addPartitionsToTxn, add!, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [index] }],
      })
      return answer?.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode
    }
    if (add !== null && !(await this.#toCoordinator(transactionKey, addPartition))) return false
    const records = buildBatch({
      records: [{ key: null, value: Buffer.from(value), timestampMs: this.clock.wallMs() }],
      producerId,
      producerEpoch,
      baseSequence: this.#sequences[index]!++,
      isTransactional: true,
    })
    const topicData = [{ name: topic, partitionData: [{ index, records }] }]
    const findLeader = async () => (await this.leader(topic, index))?.id
    return this.#retry(`leader ${index}`, findLeader, async broker => {
      const request = { transactionalId, acks: -1, timeoutMs: 1_000, topicData }
      const answer = (await this.ask(broker, produce, this.#versions.produce, request))?.responses[0]
      const { errorCode: code, baseOffset } = answer?.partitionResponses[0] ?? {}
      if (code === errorCode.NONE) write.offset = baseOffset!
      return code
    })
  }

  async #sendOffset(committedOffset: number): Promise<boolean> {
    const { add, offsets } = this.#versions
    const request = { ...this.#producer, groupId: this.name }
    const addOffsets = async (broker: number) =>
      (await this.ask(broker, addOffsetsToTxn, add!, request))?.errorCode
    if (add !== null && !(await this.#toCoordinator(transactionKey, addOffsets))) return false
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset }] }]
    return this.#toCoordinator(groupKey, async broker => {
      const answer = await this.ask(broker, txnOffsetCommit, offsets, { ...request, topics })
      return answer?.topics[0]?.partitions[0]?.errorCode
    })
  }

  #toCoordinator(keyType: number, send: (broker: number) => Promise<number | undefined>): Promise<boolean> {
    const find = async () => {
      const { id } = this.world.chance.pick(this.cluster.brokers)
      const found = await this.ask(id, findCoordinator, 1, { key: this.name, keyType })
      return found?.errorCode === errorCode.NONE ? found.nodeId : undefined
    }
    return this.#retry(`coordinator ${keyType}`, find, send)
  }

  /**
   * Retries a request while its outcome is unknown or its error is retriable. Returns false after any other
   * error.
   */
  async #retry(
    role: string,
    find: () => Promise<number | undefined>,
    send: (broker: number) => Promise<number | undefined>,
  ): Promise<boolean> {
    for (let retries = 0; ; retries++) {
      const broker = this.#brokers.get(role) ?? (await find())
      const code = broker === undefined ? undefined : await send(broker)
      if (code === errorCode.NONE) {
        this.#brokers.set(role, broker!)
        return true
      }
      this.#brokers.delete(role)
      if (code !== undefined && !retriable.has(code)) {
        this.fatalErrors.add(code)
        return false
      }
      await this.pause(Math.min(2 ** retries, 200))
    }
  }
}

/** Reads all partitions with `read_committed`, in turn. */
export class CommittedReader extends ClusterClient {
  readonly polled: PolledRecord[] = []
  readonly positions = partitions.map(() => 0)

  async run(): Promise<void> {
    while (!this.isStopped) {
      for (const partition of partitions) await this.#read(partition)
      await this.pause(this.world.chance.between(10, 300))
    }
  }

  async #read(partition: number): Promise<void> {
    const leader = await this.leader(topic, partition)
    if (leader === null) return
    const fetchOffset = this.positions[partition]!
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 10_000 }] }]
    const request = { replicaId: -1, isolationLevel: 1, maxWaitMs: 0, minBytes: 1, maxBytes: 100_000, topics }
    const found = (await this.ask(leader.id, fetch, 4, request))?.responses[0]?.partitions[0]
    if (found?.errorCode !== errorCode.NONE || found.records === null) return
    const waiting = [...(found.abortedTransactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
    const aborted = new Set<number>()
    for (const batch = new BatchCursor(found.records); batch.next(); ) {
      this.positions[partition] = batch.lastOffset + 1
      while (waiting.length > 0 && waiting[0]!.firstOffset <= batch.lastOffset)
        aborted.add(waiting.shift()!.producerId)
      if (batch.isControl) aborted.delete(batch.producerId)
      if (batch.isControl || aborted.has(batch.producerId)) continue
      for (const { offset, value } of decodeRecords(found.records.subarray(batch.start, batch.position)))
        this.polled.push({ partition, offset, value: `${value}` })
    }
  }
}
