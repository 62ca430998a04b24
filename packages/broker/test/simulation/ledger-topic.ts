import { BatchCursor, buildBatch, decodeRecords, errorCode, produce } from '@vivarium/kafka-protocol'
import type { SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'

export const ledgerTopic = 'ledger'
/**
 * Limits that an operator may set. The first records of a partition are older than this, and the others are
 * new.
 */
export const retentionMs = 3_600_000
/** Records outlive this limit within a run. */
export const shortRetentionMs = 1_500
export const retentionBytes = 3_000
const oldRecords = 20
const valueBytes = 150
const maxBatchBytes = valueBytes + 100

/**
 * The reasons for which records may be missing. Each counts the requests that asked for it and were not
 * refused.
 */
export interface Demands {
  compaction: number
  'retention.bytes': number
  'short retention': number
  /** Remote storage was switched off, with the records in it. */
  'no remote storage': number
  /** The largest offset in a request to delete records. */
  deletedBefore: number
}

interface Written {
  readonly key: string
  readonly value: string
  readonly sentMs: number
}

/**
 * Writes to one partition of the topic whose configuration changes, and reads it again and again. No
 * acknowledged record may be missing unless the operator has demanded that.
 */
export class LedgerPartition extends ClusterClient {
  readonly #index: number
  readonly #demands: Demands
  readonly #problems: string[]
  readonly #acknowledged = new Map<number, Written>()
  /**
   * Number of requests to write. No log can be longer, unless late requests for a deleted topic of this name
   * have reached it.
   */
  #attempts = 5

  constructor(host: string, cluster: SimulatedCluster, index: number, demands: Demands, problems: string[]) {
    super(`${ledgerTopic}-${index}`, host, cluster)
    this.#index = index
    this.#demands = demands
    this.#problems = problems
  }

  /** Writes and reads until it is stopped. */
  async run(): Promise<void> {
    const { chance } = this.world
    for (let number = 0; !this.isStopped; number++) {
      const leader = await this.leader(ledgerTopic, this.#index)
      for (let count = chance.between(1, 6); leader !== null && count > 0; count--)
        if (!(await this.#write(leader.id, `${number}.${count}`))) break
      if (leader !== null && chance.happens(0.05)) await this.#readAll(leader)
      await this.pause(chance.between(20, 300))
    }
  }

  async #write(leader: number, name: string): Promise<boolean> {
    const { chance } = this.world
    // Compaction must keep records whose key is their own.
    const key = chance.happens(0.7) ? `shared ${chance.below(3)}` : name
    const written = { key, value: name.padEnd(valueBytes), sentMs: this.world.nowMs }
    // Retention by time must count from the arrival of these, too.
    const isOld = this.#attempts++ < oldRecords
    const timestampMs = this.clock.wallMs() - (isOld ? 2 * retentionMs : 0)
    const records = buildBatch({
      records: [{ key: Buffer.from(key), value: Buffer.from(written.value), timestampMs }],
    })
    const topicData = [{ name: ledgerTopic, partitionData: [{ index: this.#index, records }] }]
    const answer = await this.ask(leader, produce, 9, { acks: -1, timeoutMs: 1_000, topicData })
    const result = answer?.responses[0]?.partitionResponses[0]
    if (result?.errorCode !== errorCode.NONE) return false
    this.#acknowledged.set(result.baseOffset, written)
    return true
  }

  /** Reads the partition as a new consumer does, until that has worked. */
  async finish(): Promise<void> {
    for (;;) {
      const leader = await this.leader(ledgerTopic, this.#index)
      if (leader !== null && (await this.#readAll(leader, true))) return
      await this.pause(200)
    }
  }

  /**
   * Resolves to whether it has got to the end. While records are written, compaction may rely on some that it
   * does not get.
   */
  async #readAll(leader: { id: number; epoch: number }, isQuiet = false): Promise<boolean> {
    const start = await this.startOffset(leader.id, ledgerTopic, this.#index)
    if (start === null) return false
    const end = Math.max(-1, ...this.#acknowledged.keys()) + 1
    const found = new Map<number, { key: string; value: string }>()
    for (let position = start; position < end; ) {
      const result = await this.fetch(leader, ledgerTopic, this.#index, position)
      if (result?.errorCode !== errorCode.NONE || result.records === null || result.records.length === 0)
        return false
      for (const { offset, key, value } of decodeRecords(result.records))
        found.set(offset, { key: String(key), value: String(value) })
      const from = position
      for (const batch = new BatchCursor(result.records); batch.next(); ) position = batch.lastOffset + 1
      if (position <= from) return false
    }
    // Retention may have gone on in the meantime.
    const startNow = await this.startOffset(leader.id, ledgerTopic, this.#index)
    if (startNow === null) return false
    this.#check(startNow, found, isQuiet)
    return true
  }

  #check(start: number, found: ReadonlyMap<number, { key: string; value: string }>, isQuiet: boolean): void {
    const newest = new Map(Array.from(found, ([offset, { key }]) => [key, offset]))
    for (const [offset, written] of this.#acknowledged) {
      const present = found.get(offset)
      const isReplaced = isQuiet ? (newest.get(written.key) ?? -1) > offset : written.key.startsWith('shared')
      if (present !== undefined) {
        if (present.value !== written.value)
          this.#problems.push(`${this.name} has another record at ${offset}`)
      } else if (
        !(this.#demands.compaction > 0 && isReplaced) &&
        !(offset < start && this.#mayExpire(offset, written))
      )
        return void this.#problems.push(
          `${this.name} lacks offset ${offset} at ${this.world.nowMs.toFixed()} ms and starts at ${start}, after ${JSON.stringify(this.#demands)}`,
        )
    }
  }

  #mayExpire(offset: number, { sentMs }: Written): boolean {
    const demands = this.#demands
    if (offset < demands.deletedBefore || demands['no remote storage'] > 0) return true
    if (demands['short retention'] > 0 && this.world.nowMs - sentMs > shortRetentionMs) return true
    return demands['retention.bytes'] > 0 && (this.#attempts - offset) * maxBatchBytes >= retentionBytes
  }
}
