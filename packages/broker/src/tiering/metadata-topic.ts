import { MalformedBytesError } from '@vivarium/bytes'
import {
  buildBatch,
  decodeRecords,
  errorCode,
  errorName,
  type FetchResponse,
  fetch,
  listOffsets,
  produce,
  remoteLogPartition,
} from '@vivarium/kafka-protocol'
import type { RemotePartition, RemoteSegment } from '@vivarium/log-storage'
import { background, type Clock, type Log, sleep } from '@vivarium/platform'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import { FailureStreak } from '../failure-streak.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import { readEvent, writeSegment, writeState } from './metadata-events.ts'
import { RemoteLog, type SegmentState } from './remote-log.ts'

export const metadataTopic = '__remote_log_metadata'

const fetchVersion = 12
const listOffsetsVersions = [6, 7] as const
const produceVersion = 9
const latestOffset = -1
const earliestOffset = -2
/** How long a leader may delay an empty Fetch response. */
const waitMs = 1_000
const retryBackoffMs = 500
/** Keeps a batch of changes well below `message.max.bytes`. */
const maxChangesPerBatch = 500
const maxBytes = 4 * 1024 * 1024
const purpose = 'remote log metadata'

/** The parts of the broker that `MetadataTopic` uses. */
export interface MetadataTopicHost {
  readonly id: number
  readonly channels: BrokerChannels
  readonly metadata: MetadataCache
  readonly clock: Clock
  readonly log: Log
}

/** A partition of the topic that this broker reads. */
interface Reading {
  readonly index: number
  readonly logs: Map<string, RemoteLog>
  /** Offset of the next record to read; null until it is known where the partition begins. */
  offset: number | null
  /** Called after each response. */
  readonly waiting: Set<() => void>
}

/**
 * The internal topic that lists the segments in remote storage. A change takes effect when it is read back
 * from the topic, so all brokers agree on the order of changes. Each broker reads only the partitions of this
 * topic that it needs.
 */
export class MetadataTopic {
  readonly #host: MetadataTopicHost
  readonly #log: Log
  readonly #timeoutMs: number
  readonly #readings = new Map<number, Reading>()
  /** The brokers from which the metadata topic is being read. */
  readonly #leaders = new Set<number>()
  #isStopped = false

  constructor(host: MetadataTopicHost, timeoutMs: number) {
    this.#host = host
    this.#log = host.log.named('kafka.log.remote.RemoteLogMetadata')
    this.#timeoutMs = timeoutMs
  }

  stop(): void {
    this.#isStopped = true
  }

  get partitionCount(): number {
    return this.#host.metadata.topic(metadataTopic)?.partitions.size ?? 0
  }

  partitionFor(topicId: string, partition: number): number {
    return remoteLogPartition(topicId, partition, this.partitionCount)
  }

  /** Reads these partitions from now on, and forgets the others. */
  follow(wanted: ReadonlySet<number>): void {
    for (const index of this.#readings.keys()) if (!wanted.has(index)) this.#readings.delete(index)
    for (const index of wanted)
      if (!this.#readings.has(index))
        this.#readings.set(index, { index, logs: new Map(), offset: null, waiting: new Set() })
    for (const { index } of this.#readings.values()) this.#readFrom(this.#leaderOf(index))
  }

  /** All logs that the followed partition lists. */
  logsIn(index: number): Iterable<RemoteLog> {
    return this.#readings.get(index)?.logs.values() ?? []
  }

  /** The segment list of a partition, as far as it has been read. Empty if there is none yet. */
  logOf(of: RemotePartition): RemoteLog | null {
    const reading = this.#readings.get(this.partitionFor(of.topicId, of.partition))
    return reading === undefined ? null : logIn(reading, of)
  }

  /** Resolves when everything that was written to the partition before the call has been read. */
  async catchUp(index: number): Promise<void> {
    const end = await this.#offsetAt(index, latestOffset)
    await this.#reached(index, end)
  }

  #reached(index: number, end: number): Promise<void> {
    const { clock } = this.#host
    return new Promise((resolve, reject) => {
      const check = () => {
        const reading = this.#readings.get(index)
        if (reading !== undefined && (reading.offset ?? -1) < end) return reading.waiting.add(check)
        timer.cancel()
        if (reading === undefined) reject(new Error(`this broker no longer reads ${metadataTopic}-${index}`))
        else resolve()
      }
      const timer = clock.after(this.#timeoutMs, () => {
        this.#readings.get(index)?.waiting.delete(check)
        reject(new Error(`${metadataTopic}-${index} could not be read up to offset ${end}`))
      })
      check()
    })
  }

  // ---- writing --------------------------------------------------------------------------------------------

  /**
   * Adds new segments of one partition to the metadata topic. Resolves once the records are replicated, so
   * that all brokers will learn of the segments even if this broker fails.
   */
  announce(segments: readonly RemoteSegment[]): Promise<void> {
    return this.#writeAll(segments, segment => [writeSegment(segment)])
  }

  /**
   * Moves segments of one partition to the given state. Returns false if another leader has already moved one
   * of the segments to a later state.
   */
  async advance(
    segments: readonly RemoteSegment[],
    state: SegmentState,
    isOrphaned = false,
  ): Promise<boolean> {
    await this.#writeAll(segments, segment => [this.#stateChange(segment, state, isOrphaned)])
    return segments.every(segment => (this.logOf(segment)?.stateOf(segment.id) ?? 'deleted') === state)
  }

  /**
   * Adds complete segments of one partition to the metadata topic as orphans. A segment's announcement and
   * its `copied` event are written in the same batch, so that the segment can never look like an unfinished
   * upload.
   */
  adopt(segments: readonly RemoteSegment[]): Promise<void> {
    return this.#writeAll(segments, segment => [
      writeSegment(segment),
      this.#stateChange(segment, 'copied', true),
    ])
  }

  #stateChange(segment: RemoteSegment, state: SegmentState, isOrphaned: boolean): Buffer {
    const { id, clock } = this.#host
    return writeState(segment, state, { brokerId: id, nowMs: clock.wallMs(), isOrphaned })
  }

  async #writeAll(
    segments: readonly RemoteSegment[],
    events: (segment: RemoteSegment) => Buffer[],
  ): Promise<void> {
    for (let at = 0; at < segments.length; at += maxChangesPerBatch)
      await this.#write(segments[at]!, segments.slice(at, at + maxChangesPerBatch).flatMap(events))
  }

  async #write({ topicId, partition }: RemotePartition, values: readonly Buffer[]): Promise<void> {
    const index = this.partitionFor(topicId, partition)
    const { channels, clock } = this.#host
    const records = buildBatch({
      records: values.map(value => ({ key: null, value, timestampMs: clock.wallMs() })),
    })
    const response = await channels.request(
      this.#knownLeaderOf(index),
      produce,
      produceVersion,
      {
        acks: -1,
        timeoutMs: this.#timeoutMs,
        topicData: [{ name: metadataTopic, partitionData: [{ index, records }] }],
      },
      { timeoutMs: this.#timeoutMs * 2, purpose: `${purpose}, changes` },
    )
    const result = response.responses[0]?.partitionResponses[0]
    if (result === undefined || result.errorCode !== errorCode.NONE)
      throw new Error(`${metadataTopic}-${index} rejected a change: ${errorName(result?.errorCode ?? -1)}`)
    await this.#reached(index, result.baseOffset + values.length)
  }

  // ---- reading --------------------------------------------------------------------------------------------

  #leaderOf(index: number): number {
    return this.#host.metadata.partition(metadataTopic, index)?.leader ?? -1
  }

  #knownLeaderOf(index: number): number {
    const leader = this.#leaderOf(index)
    if (leader < 0) throw new Error(`${metadataTopic}-${index} has no leader`)
    return leader
  }

  async #offsetAt(index: number, timestamp: number): Promise<number> {
    const response = await this.#host.channels.request(
      this.#knownLeaderOf(index),
      listOffsets,
      listOffsetsVersions,
      {
        replicaId: -1,
        topics: [
          { name: metadataTopic, partitions: [{ partitionIndex: index, currentLeaderEpoch: -1, timestamp }] },
        ],
      },
      { timeoutMs: this.#timeoutMs, purpose: `${purpose}, changes` },
    )
    const found = response.topics[0]?.partitions[0]
    // A new leader returns OFFSET_NOT_AVAILABLE until it knows its high watermark.
    if (found === undefined || found.errorCode !== errorCode.NONE)
      throw new Error(`${metadataTopic}-${index} refused ListOffsets: ${errorName(found?.errorCode ?? -1)}`)
    return found.offset
  }

  #readFrom(leader: number): void {
    if (leader < 0 || this.#leaders.has(leader) || this.#isStopped) return
    this.#leaders.add(leader)
    background(this.#readWhileNeeded(leader), error =>
      this.#log.error('The reader stopped because of a bug', error),
    )
  }

  async #readWhileNeeded(leader: number): Promise<void> {
    const failures = new FailureStreak(this.#host.clock, this.#log)
    while (!this.#isStopped) {
      const readings = [...this.#readings.values()].filter(({ index }) => this.#leaderOf(index) === leader)
      if (readings.length === 0) break
      try {
        await this.#read(leader, readings)
        failures.succeeded()
      } catch (error) {
        if (this.#isStopped) break
        failures.failed(`Cannot read ${metadataTopic} from broker ${leader}`, error)
        await sleep(this.#host.clock, retryBackoffMs)
      }
    }
    this.#leaders.delete(leader)
  }

  async #read(leader: number, readings: readonly Reading[]): Promise<void> {
    for (const reading of readings) reading.offset ??= await this.#offsetAt(reading.index, earliestOffset)
    const response = await this.#host.channels.request(
      leader,
      fetch,
      fetchVersion,
      {
        replicaId: -1,
        maxWaitMs: waitMs,
        minBytes: 1,
        maxBytes,
        sessionId: 0,
        sessionEpoch: -1,
        topics: [
          {
            topic: metadataTopic,
            partitions: readings.map(({ index, offset }) => ({
              partition: index,
              currentLeaderEpoch: -1,
              fetchOffset: offset!,
              lastFetchedEpoch: -1,
              logStartOffset: -1,
              partitionMaxBytes: maxBytes,
            })),
          },
        ],
      },
      { timeoutMs: waitMs + this.#timeoutMs, purpose },
    )
    let problem: string | null = null
    for (const partition of response.responses[0]?.partitions ?? []) {
      const reading = readings.find(({ index }) => index === partition.partitionIndex)
      if (reading === undefined) continue
      if (partition.errorCode === errorCode.NONE) this.#take(reading, partition)
      else if (partition.errorCode === errorCode.OFFSET_OUT_OF_RANGE) this.#reset(reading)
      else problem = `partition ${reading.index} returned ${errorName(partition.errorCode)}`
    }
    if (problem !== null) throw new Error(problem)
  }

  /** The topic has lost records, or was re-created. Leaders then find their segments in remote storage. */
  #reset(reading: Reading): void {
    this.#log.warn(
      `${metadataTopic}-${reading.index} no longer has offset ${reading.offset}; reading it from its start`,
    )
    reading.offset = null
    reading.logs.clear()
  }

  #take(reading: Reading, { records }: FetchResponse['responses'][number]['partitions'][number]): void {
    for (const { offset, value } of decodeRecords(records ?? Buffer.alloc(0))) {
      // A batch may begin before the requested offset.
      if (offset < reading.offset!) continue
      reading.offset = offset + 1
      try {
        if (value !== null) apply(reading, value)
      } catch (error) {
        if (!(error instanceof MalformedBytesError)) throw error
        this.#log.error(`Ignoring the record at offset ${offset} of ${metadataTopic}-${reading.index}`, error)
      }
    }
    const waiting = [...reading.waiting]
    reading.waiting.clear()
    for (const check of waiting) check()
  }
}

function logIn({ logs }: Reading, of: RemotePartition): RemoteLog {
  const key = `${of.topicId} ${of.partition}`
  const known = logs.get(key)
  if (known !== undefined) return known
  const added = new RemoteLog(of)
  logs.set(key, added)
  return added
}

function apply(reading: Reading, value: Buffer): void {
  const event = readEvent(value)
  if (event?.kind === 'segment') logIn(reading, event.segment).add(event.segment, event.state)
  else if (event?.kind === 'state')
    reading.logs.get(`${event.topicId} ${event.partition}`)?.update(event.id, event.state, event.isOrphaned)
}
