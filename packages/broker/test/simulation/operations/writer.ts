import {
  buildBatch,
  endTxn,
  errorCode,
  errorName,
  findCoordinator,
  initProducerId,
  produce,
} from '@vivarium/kafka-protocol'
import { ClusterClient } from '../client.ts'
import { type Commit, markCommitted, newCommit, type Write } from './record-model.ts'
import type { Scene } from './scene.ts'
import type { TopicModel } from './topic-model.ts'

const transactionTimeoutMs = 5_000
const transactionKeyType = 1
/** Without faults, a partition may refuse writes only for as long as a failover or a catch-up takes. */
const maxOutageMs = 10_000
const importAgeMs = 30 * 24 * 3_600_000

interface Transaction {
  producerId: number
  producerEpoch: number
  commit: Commit
  /** The next sequence number of each partition. */
  sequences: Map<string, number>
}

/** The header that identifies a record. Its text can also be found in the files of a disk. */
export const serialPattern = /<serial (\d+)>/g

/** A producer that creates, updates and deletes keys in all topics, and tells the model about each write. */
export class Writer extends ClusterClient {
  readonly #scene: Scene

  constructor(name: string, scene: Scene) {
    super(name, scene.newHost(), scene.fleet.cluster)
    this.#scene = scene
  }

  async runPlain(): Promise<void> {
    const scene = this.#scene
    while (!this.isStopped) {
      const target = this.#pickPartition()
      if (target !== null) {
        if (scene.features.hasFaults) await this.send(target.topic, target.partition)
        else await this.requireWrite(target.topic, target.partition)
      }
      await scene.pause(30, 200)
    }
  }

  /** Writes until a write succeeds. Reports a partition that keeps refusing writes without a reason. */
  async requireWrite(topic: TopicModel, partition: number, valueBytes?: number): Promise<void> {
    const scene = this.#scene
    const { fleet } = scene
    const isOnFilledDisk = () =>
      fleet.filled
        .values()
        .some(host => fleet.isFull(host) && host.broker!.replicas.partition(topic.name, partition) !== null)
    let error: string | null = null
    const isAvailable = await scene.waitFor(maxOutageMs, async () => {
      error = await this.send(topic, partition, null, valueBytes)
      return error === null || !topic.mustExist || !scene.exists(topic) || isOnFilledDisk()
    })
    if (!isAvailable)
      scene.report(`partition ${partition} of ${topic} has refused writes for ${maxOutageMs} ms: ${error}`)
  }

  /** Runs transactions over several topics (KIP-890). After any error, it starts again as a new producer. */
  async runTransactions(): Promise<void> {
    const transactionalId = this.name
    while (!this.isStopped) {
      await this.pause(200)
      const broker = this.#scene.pick(this.#scene.fleet.serving)
      if (broker === undefined) continue
      const coordinator = await this.ask(broker.id, findCoordinator, 1, {
        key: transactionalId,
        keyType: transactionKeyType,
      })
      if (coordinator?.errorCode !== errorCode.NONE) continue
      let producer: { errorCode: number; producerId: number; producerEpoch: number } | null = await this.ask(
        coordinator.nodeId,
        initProducerId,
        5,
        { transactionalId, transactionTimeoutMs },
      )
      while (producer?.errorCode === errorCode.NONE && !this.isStopped) {
        producer = await this.#transact(coordinator.nodeId, producer.producerId, producer.producerEpoch)
        await this.#scene.pause(50, 300)
      }
    }
  }

  /** Resolves to the response to EndTxn, which has the next producer epoch. */
  async #transact(coordinator: number, producerId: number, producerEpoch: number) {
    const scene = this.#scene
    const commit = newCommit('open')
    const transaction = { producerId, producerEpoch, commit, sequences: new Map<string, number>() }
    let committed = scene.chance.happens(0.7)
    for (let batches = scene.chance.between(1, 3); batches > 0; batches--) {
      const target = this.#pickPartition()
      if (target === null || (await this.send(target.topic, target.partition, transaction)) !== null) {
        committed = false
        break
      }
    }
    // A long transaction is still open when its topic is deleted, reassigned or backed up.
    await scene.pause(0, scene.chance.pick([100, 1_500]))
    commit.state = committed ? 'requested' : 'aborted'
    const response = await this.ask(coordinator, endTxn, 5, {
      transactionalId: this.name,
      producerId,
      producerEpoch,
      committed,
    })
    if (committed && response?.errorCode === errorCode.NONE) {
      markCommitted(commit, this.world.nowMs)
      scene.events.add('transaction')
    }
    scene.note(`transaction of producer ${producerId} in epoch ${producerEpoch}: ${commit.state}`)
    return response
  }

  /** Sends one batch, once. Resolves to null if the batch was acknowledged, and otherwise to the error. */
  async send(
    topic: TopicModel,
    partition: number,
    transaction: Transaction | null = null,
    valueBytes = 60,
  ): Promise<string | null> {
    const scene = this.#scene
    const leader = this.#metadataOf(topic)?.partitions.get(partition)?.leader ?? -1
    if (leader < 0) return 'the partition has no leader'
    const commit = transaction?.commit ?? newCommit('requested')
    const writes = Array.from({ length: 3 }, () => this.#newWrite(topic, partition, commit, valueBytes))
    const response = await this.ask(leader, produce, 12, {
      transactionalId: transaction === null ? null : this.name,
      acks: -1,
      timeoutMs: 2_500,
      topicData: [
        {
          name: topic.name,
          partitionData: [{ index: partition, records: this.#batchOf(topic, writes, transaction) }],
        },
      ],
    })
    const result = response?.responses[0]?.partitionResponses[0]
    if (result === undefined) return `broker ${leader} does not respond`
    if (result.errorCode !== errorCode.NONE)
      return `broker ${leader} responds with ${errorName(result.errorCode)}`
    // A produce request has no topic id, so the batch may be in another topic that has taken the name.
    const log = this.cluster.brokers[leader - 1]!.broker?.replicas.partition(topic.name, partition)?.log
    if ((log?.topicId ?? scene.fleet.topicIdOf(topic.name)) !== topic.topicId) return 'the topic is gone'
    for (const [index, write] of writes.entries()) write.offset = result.baseOffset + index
    if (transaction === null) markCommitted(commit, this.world.nowMs)
    scene.note(
      `${this.name} wrote records ${writes.map(({ serial }) => serial)} to ${topic.name}-${partition}@${result.baseOffset} on broker ${leader}`,
    )
    return null
  }

  /** A deleted key is never written again, so that nothing hides the return of its old value. */
  #newWrite(topic: TopicModel, partition: number, commit: Commit, valueBytes: number): Write {
    const scene = this.#scene
    const serial = scene.nextSerial()
    const keys = [...topic.liveKeys.keys()].filter(key => topic.liveKeys.get(key) === partition)
    const oldKey = scene.chance.happens(0.55) ? scene.pick(keys) : undefined
    const key = oldKey ?? `key-${serial}`
    const isTombstone = oldKey !== undefined && scene.chance.happens(0.6)
    if (isTombstone) topic.liveKeys.delete(key)
    else topic.liveKeys.set(key, partition)
    const value = isTombstone ? null : `value-${serial}`.padEnd(valueBytes)
    const write = {
      serial,
      partition,
      key,
      value,
      isTransactional: commit.state === 'open',
      commit,
      offset: null,
    }
    topic.records.writes.set(serial, write)
    return write
  }

  #batchOf({ name }: TopicModel, writes: readonly Write[], transaction: Transaction | null): Buffer {
    // Some batches are an import of last month's records, which retention must keep like the others.
    const ageMs = writes[0]!.serial % 10 === 0 ? importAgeMs : 0
    const records = writes.map(({ serial, key, value }) => ({
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
      headers: [{ key: `<serial ${serial}>`, value: null }],
      timestampMs: this.clock.wallMs() - ageMs,
    }))
    if (transaction === null) return buildBatch({ records })
    const { producerId, producerEpoch, sequences } = transaction
    const partitionName = `${name}-${writes[0]!.partition}`
    const baseSequence = sequences.get(partitionName) ?? 0
    sequences.set(partitionName, baseSequence + records.length)
    return buildBatch({ records, producerId, producerEpoch, baseSequence, isTransactional: true })
  }

  #pickPartition(): { topic: TopicModel; partition: number } | null {
    const topic = this.#scene.pick(
      [...this.#scene.topics.values()].filter(
        topic => topic.hasProducers && this.#metadataOf(topic) !== null,
      ),
    )
    if (topic === undefined) return null
    return { topic, partition: this.world.chance.below(this.#metadataOf(topic)?.partitions.size ?? 1) }
  }

  /**
   * Looks into the metadata of a random broker. That is as stale as a Metadata response, but costs no
   * request.
   */
  #metadataOf({ name, topicId }: TopicModel) {
    const cached = this.#scene.pick(this.#scene.fleet.serving)?.broker?.metadata.topic(name)
    return cached?.topicId === topicId ? cached : null
  }
}
