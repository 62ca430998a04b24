import {
  buildBatch,
  type DecodedRecord,
  decodeRecords,
  errorCode,
  errorName,
  produce,
  type RecordHeader,
  type RecordToWrite,
} from '@vivarium/kafka-protocol'
import { backoff, type Log, sleep } from '@vivarium/platform'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import type { BrokerChannels } from '../../../cluster/broker-channels.ts'
import type { EntityConfigs } from '../../../metadata/entity-configs.ts'
import { planTopic, storeTopic, type TopicHost } from '../../../metadata/topic-creation.ts'
import type { BrokerMetrics } from '../../../metrics/broker-metrics.ts'
import type { Partition } from '../../../replication/partition.ts'
import type { ReplicaManager } from '../../../replication/replica-manager.ts'
import { groupValue, isDeadLetterTopic } from '../../../settings/group-settings.ts'
import type { BrokerValues } from '../../../settings/keys.ts'
import { topicLogConfig } from '../../../settings/log-config.ts'
import type { TieredStorage } from '../../../tiering/tiered-storage.ts'
import type { SharePartitionId } from '../state/share-progress.ts'
import { isCompacted } from './dead-letter-configs.ts'
import type { DeadLetters } from './deliveries.ts'
import { readRecords } from './read-records.ts'

/** The parts of the broker that the dead-letter writer uses. */
export interface DeadLetterHost extends TopicHost {
  readonly id: number
  readonly configs: EntityConfigs
  readonly replicas: ReplicaManager
  readonly channels: BrokerChannels
  readonly metrics: BrokerMetrics
  /** Null if tiered storage is disabled. */
  readonly tiered: TieredStorage | null
}

/** The partition that the records come from, as its group reads it. */
interface Source {
  readonly id: SharePartitionId
  readonly partition: Partition
  /** Whether this broker still leads it. */
  readonly isCurrent: boolean
}

/** The response to an operator's request. */
export interface Outcome {
  readonly errorCode: number
  readonly errorMessage?: string
}

export interface DeadLetterSettings {
  readonly topic: string
  /**
   * Whether the dead-letter topic gets copies of the records. If false, the topic gets only headers that
   * identify the original records.
   */
  readonly copies: boolean
}

export function deadLetterSettings(
  values: BrokerValues,
  own: ReadonlyMap<string, string>,
): DeadLetterSettings | null {
  const topic = groupValue(values, own, 'errors.deadletterqueue.topic.name')
  const copies = groupValue(values, own, 'errors.deadletterqueue.copy.record.enable')
  return topic === '' ? null : { topic, copies }
}

const retryBackoff = { initialMs: 100, maxMs: 10_000 }
const reportDropsMs = 300_000
const readBytes = 1024 * 1024
/** Upper bound on the overhead of a record and its batch, beyond key, value and headers. */
const overheadBytes = 100

/**
 * Writes records that a share group has rejected, or that have reached the delivery limit, to the group's
 * dead-letter topic (KIP-1191). Headers identify the original record and the reason.
 *
 * While the topic is unavailable, is misconfigured or refuses a record, the write is retried. A record is
 * archived without a dead letter only if the operator takes the topic from the group in the meantime.
 */
export class DeadLetterWriter {
  readonly #broker: DeadLetterHost
  readonly #log: Log
  readonly #waits = new Map<Source, string>()
  readonly #drops = new Map<string, { problem: string; untilMs: number }>()

  constructor(broker: DeadLetterHost, log: Log) {
    this.#broker = broker
    this.#log = log
  }

  /**
   * The share groups whose dead-letter writes are being retried or were recently dropped, each with a
   * description of the problem.
   */
  get failures(): ReadonlyMap<string, string> {
    const nowMs = this.#broker.clock.monotonicMs()
    for (const [groupId, { untilMs }] of this.#drops) if (untilMs <= nowMs) this.#drops.delete(groupId)
    return new Map([
      ...this.#drops.entries().map(([groupId, { problem }]) => [groupId, problem] as const),
      ...this.#waits.entries().map(([{ id }, problem]) => [id.groupId, problem] as const),
    ])
  }

  /** Resolves to false if another broker has become the partition's leader and must take over. */
  async write(from: Source, letters: readonly DeadLetters[]): Promise<boolean> {
    const { clock, configs, settings: ofBroker } = this.#broker
    try {
      for (let retries = 0; from.isCurrent; retries++) {
        const settings = deadLetterSettings(ofBroker.values, configs.groupTexts(from.id.groupId))
        if (settings === null) {
          for (const { first, last } of letters) this.#drop(from, first, last)
          return true
        }
        let problem = await this.#problemOf(settings.topic)
        if (problem === null) {
          const code = await this.#writeAll(from, letters, settings)
          if (code === errorCode.NONE) return true
          problem = errorName(code)
        }
        const wait = `Share group ${from.id.groupId} cannot write dead letters to ${settings.topic}, and will stall in ${from.partition.log.name} until it can: ${problem}.`
        if (this.#waits.get(from) !== wait) this.#log.warn(wait)
        this.#waits.set(from, wait)
        await sleep(clock, backoff(retryBackoff, retries, this.#broker.random))
      }
      return false
    } finally {
      this.#waits.delete(from)
    }
  }

  /**
   * Writes one record to a topic that an operator has chosen. The operator waits for the outcome, so nothing is
   * retried, and the dead letter is a whole copy or is not written.
   */
  async copy(
    from: Source,
    { offset, deliveryCount }: { offset: number; deliveryCount: number },
    topic: string,
  ): Promise<Outcome> {
    const { settings, configs, metadata } = this.#broker
    const refusal = (errorMessage: string) => ({ errorCode: errorCode.INVALID_REQUEST, errorMessage })
    if (metadata.topic(topic) === null) return { errorCode: errorCode.UNKNOWN_TOPIC_OR_PARTITION }
    if (topic === from.partition.topic || topic.startsWith('__'))
      return refusal(
        `${topic} cannot take the dead letters of ${from.partition.topic}. Choose another topic.`,
      )
    await configs.loadTopic(topic)
    if (isCompacted(settings.values, configs.topicTexts(topic).get('cleanup.policy')))
      return refusal(`${topic} is compacted, and would lose dead letters. Choose another topic.`)
    const original = await this.#find(from, offset)
    if (original === null)
      return refusal('Its record cannot be read at the moment. Try again later, or drop the job.')
    const headers = headersOf(from, offset, deliveryCount, 'Offset moved aside by an operator.')
    const code = await this.#send(from, topic, [this.#copy(original, headers)])
    if (code === errorCode.NONE) return { errorCode: code }
    const fix = code === errorCode.MESSAGE_TOO_LARGE ? ' Raise its max.message.bytes.' : ''
    return { errorCode: code, errorMessage: `${topic} did not take the dead letter.${fix}` }
  }

  #drop({ id, partition }: Source, first: number, last: number): void {
    const { metrics, clock } = this.#broker
    metrics.shareGroups.addDropped({ ...id, topic: partition.topic }, 'dead_letter_failed', last - first + 1)
    const problem = `Share group ${id.groupId} is archiving records without writing them to a dead-letter topic, because the group no longer has one. They are offsets ${first} to ${last} of ${partition.log.name}.`
    this.#log.warn(problem)
    this.#drops.set(id.groupId, { problem, untilMs: clock.monotonicMs() + reportDropsMs })
  }

  /** Returns why the topic cannot be used, or null. Creates it if the broker's settings say so. */
  async #problemOf(topic: string): Promise<string | null> {
    const { settings, metadata, configs } = this.#broker
    const prefix = settings.values['errors.deadletterqueue.topic.name.prefix']
    if (!isDeadLetterTopic(topic, prefix)) return `the name ${topic} does not start with ${prefix}`
    if (metadata.topic(topic) !== null) {
      await configs.loadTopic(topic)
      return configs.topicTexts(topic).get('errors.deadletterqueue.group.enable') === 'true'
        ? null
        : `${topic} needs errors.deadletterqueue.group.enable=true`
    }
    if (!settings.values['errors.deadletterqueue.auto.create.topics.enable'])
      return `${topic} does not exist. Create it, or set errors.deadletterqueue.auto.create.topics.enable=true`
    const enabled = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }]
    const wanted = {
      name: topic,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: enabled,
    }
    const plan = await planTopic(this.#broker, wanted)
    if ('code' in plan) return plan.code === errorCode.TOPIC_ALREADY_EXISTS ? null : plan.message
    await storeTopic(this.#broker, topic, plan)
    return null
  }

  async #writeAll(
    from: Source,
    letters: readonly DeadLetters[],
    { topic, copies }: DeadLetterSettings,
  ): Promise<number> {
    const { settings, configs } = this.#broker
    const { maxMessageBytes } = topicLogConfig(settings.values, configs.topicTexts(topic))
    // A compacted topic requires keys. A group cannot be configured with a compacted dead-letter topic, but
    // the topic's cleanup policy may have changed afterwards.
    const needsKeys = isCompacted(settings.values, configs.topicTexts(topic).get('cleanup.policy'))
    let waiting: RecordToWrite[] = []
    let waitingBytes = overheadBytes
    for (const range of letters)
      for (let offset = range.first; offset <= range.last; offset++) {
        const original = copies ? await this.#find(from, offset) : null
        const headers = headersOf(from, offset, range.deliveryCount, reasonOf(range))
        const copy = original === null ? this.#empty(headers) : this.#copy(original, headers)
        const key = needsKeys ? Buffer.from(`${from}:${offset}`) : null
        const keyed = { ...copy, key: copy.key ?? key }
        // A copy has more headers than the record, and may be too large for the topic.
        const record =
          sizeOf(keyed) > maxMessageBytes - overheadBytes ? { ...this.#empty(headers), key } : keyed
        if (waiting.length > 0 && waitingBytes + sizeOf(record) > maxMessageBytes) {
          const code = await this.#send(from, topic, waiting)
          if (code !== errorCode.NONE) return code
          waiting = []
          waitingBytes = overheadBytes
        }
        waiting.push(record)
        waitingBytes += sizeOf(record)
      }
    return this.#send(from, topic, waiting)
  }

  #empty(headers: readonly RecordHeader[]): RecordToWrite {
    return { key: null, value: null, headers, timestampMs: this.#broker.clock.wallMs() }
  }

  /** Keeps the record's own headers too. Of duplicate header keys, readers use the last. */
  #copy({ key, value, headers }: DecodedRecord, more: readonly RecordHeader[]): RecordToWrite {
    return { ...this.#empty([...headers, ...more]), key, value }
  }

  /** Reads one record; null if it is no longer there. */
  async #find({ partition }: Source, offset: number) {
    const { tiered } = this.#broker
    const read = await readRecords(partition.log, tiered?.reads ?? null, {
      fromOffset: offset,
      upTo: partition.highWatermark,
      minBytes: 0,
      maxBytes: readBytes,
      wantsAborted: false,
      allocate: Buffer.allocUnsafe,
    })
    for (const record of read === null ? [] : decodeRecords(read.bytes))
      if (record.offset >= offset) return record.offset === offset ? record : null
    return null
  }

  /** Appends dead letters to the topic, and returns the error code. */
  async #send(from: Source, topic: string, records: readonly RecordToWrite[]): Promise<number> {
    const counts = this.#broker.metrics.shareGroups.deadLettersOf(from.id.groupId)
    counts.writes++
    const code = await this.#append(from, topic, records)
    if (code === errorCode.NONE) counts.records += records.length
    else counts.failedWrites++
    return code
  }

  async #append({ id }: Source, topic: string, records: readonly RecordToWrite[]): Promise<number> {
    const { metadata, replicas, channels, settings } = this.#broker
    const index = id.partition % (metadata.topic(topic)?.partitions.size ?? 1)
    const leader = metadata.partition(topic, index)?.leader ?? -1
    const timeoutMs = settings.values['request.timeout.ms']
    const batch = buildBatch({ records })
    if (leader === this.#broker.id) {
      const request = {
        topic,
        partition: index,
        records: batch,
        acks: -1,
        timeoutMs,
        origin: 'client',
      } as const
      return (await replicas.appends.append(request)).errorCode
    }
    const topicData = [{ name: topic, partitionData: [{ index, records: batch }] }]
    const answer = await channels
      .request(
        leader,
        produce,
        9,
        { transactionalId: null, acks: -1, timeoutMs, topicData },
        {
          timeoutMs: 2 * timeoutMs,
          purpose: 'dead letters',
        },
      )
      .catch(nullOnFailure)
    return answer?.responses[0]?.partitionResponses[0]?.errorCode ?? errorCode.NETWORK_EXCEPTION
  }
}

function reasonOf({ isRejected }: DeadLetters): string {
  return isRejected ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.'
}

/** The headers that Apache's brokers write, all as strings. */
function headersOf(
  { id, partition }: Source,
  offset: number,
  deliveryCount: number,
  message: string,
): RecordHeader[] {
  const texts = {
    topic: partition.topic,
    partition: id.partition,
    offset,
    group: id.groupId,
    'delivery.count': deliveryCount,
    message,
  }
  return Object.entries(texts).map(([name, text]) => ({
    key: `__dlq.errors.${name}`,
    value: Buffer.from(String(text)),
  }))
}

function sizeOf({ key, value, headers = [] }: RecordToWrite): number {
  let bytes = overheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0) + 10
  return bytes
}
