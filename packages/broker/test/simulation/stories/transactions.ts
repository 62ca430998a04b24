import { readTopics } from '@vivarium/kafka-client'
import {
  buildBatch,
  endTxn,
  errorCode,
  errorName,
  findCoordinator,
  initProducerId,
  produce,
  txnOffsetCommit,
} from '@vivarium/kafka-protocol'
import { during } from '../../../../test-support/src/simulation/cluster.ts'
import type { ClusterClient } from '../client.ts'
import { type Commit, Offsets } from './offsets.ts'
import type { Records } from './records.ts'
import { brokerIds, replicaOn, type Stage, topic } from './stage.ts'

const transactionKey = 1
const transactionTimeoutMs = 3_000

interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** Transactions of two transactional ids. Each writes one record, and commits an offset of the id's own group. */
export class Transactions {
  readonly #stage: Stage
  readonly #records: Records
  readonly #groups: readonly Offsets[]
  readonly #committed: { value: string; topicId: string | null; offset: number }[] = []
  readonly #aborted: string[] = []
  #count = 0

  constructor(stage: Stage, records: Records) {
    this.#stage = stage
    this.#records = records
    this.#groups = ['a', 'b'].map(groupId => new Offsets(stage, groupId))
  }

  act(): void {
    const group = this.#stage.world.chance.pick(this.#groups)
    const value = `x${++this.#count}`
    this.#stage.request(`transaction ${value} of ${group.groupId}`, this.#transact(group, value))
  }

  async #transact(group: Offsets, value: string): Promise<string> {
    const { chance } = this.#stage.world
    const client = this.#stage.client()
    const transactionalId = group.groupId
    const key = { key: transactionalId, keyType: transactionKey }
    const found = await client.ask(chance.pick(brokerIds), findCoordinator, 1, key)
    if (found?.errorCode !== errorCode.NONE) return 'no coordinator'
    const begun = await client.ask(found.nodeId, initProducerId, 5, { transactionalId, transactionTimeoutMs })
    if (begun?.errorCode !== errorCode.NONE) return 'not begun'
    const producer = { transactionalId, producerId: begun.producerId, producerEpoch: begun.producerEpoch }
    const commit = group.next()
    const position = await this.#write(client, producer, value)
    const isComplete = position !== null && (await this.#sendOffset(client, producer, commit))
    const committed = isComplete && chance.happens(0.7)
    await client.pause(chance.pick([0, 10, 500]))
    if (!committed) {
      this.#aborted.push(value)
      commit.state = 'aborted'
    }
    const ended = await client.ask(found.nodeId, endTxn, 5, { ...producer, committed })
    if (committed && ended?.errorCode === errorCode.NONE) {
      this.#committed.push({ value, ...position })
      group.acknowledged(commit)
    }
    const outcome = ended === null ? 'no response' : errorName(ended.errorCode)
    return `${committed ? 'commit' : 'abort'} with offset ${commit.offset}: ${outcome}`
  }

  async #write(client: ClusterClient, { transactionalId, ...identity }: Producer, value: string) {
    const leader = this.#stage.leaderOf()
    if (leader === undefined) return null
    const record = { key: Buffer.from(value), value: Buffer.from(value), timestampMs: client.clock.wallMs() }
    const records = buildBatch({ records: [record], ...identity, baseSequence: 0, isTransactional: true })
    const topicId = this.#stage.watchTopicId(leader)
    const answer = await client.ask(leader.id, produce, 12, {
      transactionalId,
      acks: -1,
      timeoutMs: 2_500,
      topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
    })
    const result = answer?.responses[0]?.partitionResponses[0]
    return result?.errorCode === errorCode.NONE ? { topicId: topicId(), offset: result.baseOffset } : null
  }

  async #sendOffset(client: ClusterClient, producer: Producer, commit: Commit): Promise<boolean> {
    const groupId = producer.transactionalId
    const coordinator = await client.coordinator(groupId)
    if (coordinator === null) return false
    const topicId = this.#stage.watchTopicId(this.#stage.cluster.brokers[coordinator - 1]!)
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: commit.offset }] }]
    const answer = await client.ask(coordinator, txnOffsetCommit, 5, { ...producer, groupId, topics })
    if (answer?.topics[0]?.partitions[0]?.errorCode !== errorCode.NONE) return false
    commit.topicId = topicId()
    return true
  }

  async check(): Promise<string[]> {
    const stage = this.#stage
    await stage.world.until('no transaction is open', 45_000, () => {
      const leader = stage.leaderOf()
      const led = leader && replicaOn(leader)
      return led != null && led.lastStableOffset === led.log.logEndOffset
    })
    const values = await during(stage.world, 'the committed records are read', this.#readCommitted())
    const isKept = ({ topicId, offset }: { topicId: string | null; offset: number }) =>
      topicId === stage.topicId && offset >= this.#records.mayBeDeletedBefore
    const problems = [
      ...this.#aborted.filter(value => values.has(value)).map(value => `${value} was aborted, but is read`),
      ...this.#committed
        .filter(record => isKept(record) && !values.has(record.value))
        .map(({ value }) => `${value} was committed, but is not read`),
    ]
    for (const group of this.#groups) problems.push(...(await group.check()))
    return problems
  }

  #readCommitted(): Promise<Set<string>> {
    return this.#stage.withKafkaClient(async cluster => {
      const from = [{ topic, last: Number.POSITIVE_INFINITY }]
      const values = new Set<string>()
      for await (const records of readTopics(cluster, from, { untilEnd: true, isReadCommitted: true }))
        for (const { value } of records) values.add(String(value))
      return values
    })
  }
}
