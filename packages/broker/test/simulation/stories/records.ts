import { buildBatch, decodeRecords, deleteRecords, errorCode, produce } from '@vivarium/kafka-protocol'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { during, type SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import { readAll } from '../replicas.ts'
import { replicaOn, type Stage, topic } from './stage.ts'

interface Sent {
  readonly key: string
  readonly isTombstone: boolean
  /** Where the record is, once it has been acknowledged. */
  position?: { readonly topicId: string | null; readonly offset: number }
}

/** Writes and deletes the records of a story, and checks every replica against what was acknowledged. */
export class Records {
  readonly #stage: Stage
  /** The records by their names. A header carries the name, because a tombstone has no value. */
  readonly #sent = new Map<string, Sent>()
  /** Records below this offset may have been deleted. A late request can also reach a topic's successor. */
  mayBeDeletedBefore = 0
  /** The acknowledged log start offsets, by topic id. */
  readonly #deletedBefore = new Map<string | null, number[]>()

  constructor(stage: Stage) {
    this.#stage = stage
  }

  get acknowledgedCount(): number {
    return [...this.#sent.values()].filter(({ position }) => position !== undefined).length
  }

  write(): void {
    const { world, premise } = this.#stage
    const leader = this.#stage.leaderOf()
    if (leader === undefined) return
    const name = `v${this.#sent.size + 1}`
    const sent =
      premise.shape === 'compacted'
        ? { key: `k${world.chance.below(3)}`, isTombstone: world.chance.happens(0.4) }
        : { key: name, isTombstone: false }
    this.#sent.set(name, sent)
    this.#stage.request(`write ${name} to broker ${leader.id}`, this.#produce(leader, name, sent))
  }

  async #produce(leader: SimulatedBroker, name: string, sent: Sent) {
    const client = this.#stage.client()
    const record = {
      key: Buffer.from(sent.key),
      value: sent.isTombstone ? null : Buffer.from(name),
      headers: [{ key: name, value: null }],
      timestampMs: client.clock.wallMs(),
    }
    const topicData = [
      { name: topic, partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] },
    ]
    const topicId = this.#stage.watchTopicId(leader)
    const answer = await client.ask(leader.id, produce, 9, { acks: -1, timeoutMs: 2_500, topicData })
    const result = answer?.responses[0]?.partitionResponses[0]
    if (result?.errorCode !== errorCode.NONE) return result?.errorCode
    sent.position = { topicId: topicId(), offset: result.baseOffset }
    this.#stage.topicsWithRecords.add(sent.position.topicId)
    return `offset ${result.baseOffset}`
  }

  /** Deletes all committed records, or all but the last. */
  trim(): void {
    const leader = this.#stage.leaderOf()
    if (leader === undefined) return
    const offset = replicaOn(leader)!.highWatermark - this.#stage.world.chance.below(2)
    if (offset > 0) this.#stage.request(`delete the records before ${offset}`, this.#delete(leader, offset))
  }

  async #delete(leader: SimulatedBroker, offset: number) {
    this.mayBeDeletedBefore = Math.max(this.mayBeDeletedBefore, offset)
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset }] }]
    const topicId = this.#stage.watchTopicId(leader)
    const answer = await this.#stage.client().ask(leader.id, deleteRecords, 2, { topics, timeoutMs: 2_000 })
    const code = answer?.topics[0]?.partitions[0]?.errorCode
    if (code === errorCode.NONE) getOrInsert(this.#deletedBefore, topicId(), () => []).push(offset)
    return code
  }

  async check(): Promise<string[]> {
    const { world, cluster, topicId } = this.#stage
    const problems: string[] = []
    for (const server of cluster.brokers) {
      const log = replicaOn(server)?.log
      if (log === undefined) continue
      if (this.#deletedBefore.get(topicId)?.some(offset => log.logStartOffset < offset))
        problems.push(`broker ${server.id} has deleted records again, from offset ${log.logStartOffset}`)
      const bytes = await during(world, 'a log is read', readAll(cluster.brokers, log, log.logStartOffset))
      const found = new Map(
        Array.from(decodeRecords(bytes), ({ offset, headers }) => [offset, headers[0]?.key]),
      )
      problems.push(...this.#compare(found).map(problem => `broker ${server.id} ${problem}`))
    }
    return problems
  }

  /** `found` has the names of a replica's records by offset. */
  #compare(found: ReadonlyMap<number, string | undefined>): string[] {
    const { topicId } = this.#stage
    const newest = new Map<string, Sent & { offset: number }>()
    for (const [offset, name = ''] of found) {
      const sent = this.#sent.get(name)
      if (sent !== undefined) newest.set(sent.key, { ...sent, offset })
    }
    return [...this.#sent].flatMap(([name, sent]) => {
      const { key, position } = sent
      if (position?.topicId !== topicId || position.offset < this.mayBeDeletedBefore) return []
      const last = newest.get(key)
      if (last !== undefined && last.offset < position.offset && !last.isTombstone)
        return `has an older value for the key of ${name}`
      const isThere = found.get(position.offset) === name
      return isThere || this.#mayBeCompacted(sent) ? [] : `lacks ${name} at offset ${position.offset}`
    })
  }

  #mayBeCompacted({ key, isTombstone, position }: Sent): boolean {
    const mayBeLater = (other: Sent) =>
      other.position?.topicId == null || other.position.offset > position!.offset
    return isTombstone || this.#sent.values().some(other => other.key === key && mayBeLater(other))
  }
}
