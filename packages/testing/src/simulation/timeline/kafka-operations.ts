import { DamagedRecordsError } from '@vivarium/kafka-client'
import { RecordCursor } from '@vivarium/kafka-client/internal'
import {
  apiByKey,
  BatchCursor,
  decodeRequest,
  decodeResponse,
  type EndTxnRequest,
  errorCode,
  errorName,
  type FetchRequest,
  type FetchResponse,
  type JoinGroupRequest,
  type OffsetCommitRequest,
  type ProduceRequest,
  type ProduceResponse,
} from '@vivarium/kafka-protocol'
import type { Actor } from '../actor.ts'
import { brief } from '../brief.ts'
import type { Operation } from '../step.ts'

const maxShownRecords = 3
/** The brokers' default session timeout, which applies to groups whose members do not set their own. */
const serverSideSessionMs = 45_000

/** Returns the name of the topic with this id. Recent request versions identify topics only by id. */
type NameOf = (topicId: string) => string

const offsets = ({ topics }: OffsetCommitRequest, nameOf: NameOf) =>
  topics
    .flatMap(({ name, topicId, partitions }) =>
      partitions.map(
        ({ committedOffset, partitionIndex }) =>
          `offset ${committedOffset} of ${name || nameOf(topicId)}-${partitionIndex}`,
      ),
    )
    .join(', ')

/** Describes the requests that do a program's work, as opposed to housekeeping such as heartbeats. */
const kafkaTexts: Readonly<Record<string, (request: never, nameOf: NameOf) => string>> = {
  Produce: ({ topicData }: ProduceRequest, nameOf) => {
    const parts = topicData.flatMap(({ name, topicId, partitionData }) =>
      partitionData.map(
        ({ index, records }) =>
          `${countOf(records)} to ${name || nameOf(topicId)}-${index} ${contentsOf(records)}`,
      ),
    )
    return `produced ${parts.join(', ')}`
  },
  OffsetCommit: (request: OffsetCommitRequest, nameOf) => `committed ${offsets(request, nameOf)}`,
  TxnOffsetCommit: (request: OffsetCommitRequest, nameOf) =>
    `added ${offsets(request, nameOf)} to its transaction`,
  EndTxn: ({ committed }: EndTxnRequest) => `${committed ? 'committed' : 'aborted'} its transaction`,
  SyncGroup: ({ groupId }: { groupId: string }) => `joined group ${groupId}`,
  ShareAcknowledge: () => 'acknowledged jobs',
}

function countOf(records: unknown, fromOffset = 0): string {
  const cursor = new BatchCursor(Buffer.concat([records as Buffer].flat()))
  let count = 0
  while (cursor.next()) count += Math.min(cursor.recordCount, cursor.lastOffset + 1 - fromOffset)
  return count === 1 ? '1 record' : `${count} records`
}

/** Formats the keys and values of the first few records at or after `fromOffset`. */
function contentsOf(records: unknown, fromOffset = 0): string {
  const cursor = new RecordCursor(Buffer.concat([records as Buffer].flat()), fromOffset)
  const shown: string[] = []
  try {
    while (shown.length < maxShownRecords && cursor.next())
      shown.push(cursor.key === null ? brief(cursor.value) : `${brief(cursor.key)}: ${brief(cursor.value)}`)
    if (shown.length === maxShownRecords && cursor.next()) shown.push('…')
  } catch (error) {
    if (!(error instanceof DamagedRecordsError)) throw error
    shown.push('records that cannot be decoded')
  }
  return `[${shown.join(', ')}]`
}

/** Reads the requests and responses of one connection to a broker. */
export class KafkaOperations {
  readonly #actor: Actor
  readonly #server: string
  readonly #waiting = new Map<number, (response: Buffer) => Operation>()

  constructor(actor: Actor, server: string) {
    this.#server = server
    this.#actor = actor
  }

  request(frame: Buffer): Operation {
    const actor = this.#actor
    const api = apiByKey(frame.readInt16BE(0))!
    const { name } = api
    if (name === 'JoinGroup')
      actor.extendSession((decodeRequest(frame).body as JoinGroupRequest).sessionTimeoutMs)
    else if (name.endsWith('GroupHeartbeat')) actor.extendSession(serverSideSessionMs)
    const describe = kafkaTexts[name]
    const nameOf = (topicId: string) => actor.run.servers.topicName(topicId)
    let answer: Buffer | null = null
    const body = () => decodeResponse(api, frame.readInt16BE(2), answer!).body
    const text = () => {
      const error = answer === null ? 0 : firstError(body())
      const done = describe?.(decodeRequest(frame).body as never, nameOf) ?? `sent a ${name} request`
      return error === 0 ? done : `${done} (refused: ${errorName(error)})`
    }
    const request = () => decodeRequest(frame).body
    let isDelivered = false
    const onDelivered = () => {
      isDelivered = true
      if (actor.program !== null && name.endsWith('Heartbeat'))
        actor.run.history.add(actor, 'notice', () => describeExpiry(actor, firstError(body())))
    }
    const outcome = () => (isDelivered ? '' : ' (no response)')
    const operation = { name, isWork: describe !== undefined, text, outcome, onDelivered }
    this.#waiting.set(frame.readInt32BE(4), response => {
      answer = response
      if (name === 'Produce' && actor.program !== null)
        this.#noteAcknowledged(request() as ProduceRequest, body() as ProduceResponse, nameOf)
      if (name !== 'Fetch' || !hasRecords(body() as FetchResponse)) return operation
      const fetched = () => `fetched ${fetchedIn(request() as FetchRequest, body() as FetchResponse, nameOf)}`
      actor.did(fetched)
      return { name: 'records', isWork: true, text: fetched }
    })
    return operation
  }

  #noteAcknowledged(
    { acks, topicData }: ProduceRequest,
    { responses }: ProduceResponse,
    nameOf: NameOf,
  ): void {
    if (acks !== 1) return
    for (const { name, topicId, partitionData } of topicData) {
      const topic = name || nameOf(topicId)
      const results = responses.find(
        result => (result.name || nameOf(result.topicId)) === topic,
      )?.partitionResponses
      for (const { index: partition, records } of partitionData) {
        const result = results?.find(({ index }) => index === partition)
        if (result?.errorCode !== errorCode.NONE) continue
        const text = () => `${countOf(records)} of ${topic}-${partition} ${contentsOf(records)}`
        this.#actor.run.losses.acknowledged(this.#actor, {
          topic,
          partition,
          offset: result.baseOffset,
          server: this.#server,
          text,
        })
      }
    }
  }

  response(frame: Buffer): Operation | undefined {
    const id = frame.readInt32BE(0)
    const finish = this.#waiting.get(id)
    this.#waiting.delete(id)
    return finish?.(frame)
  }
}

/**
 * Describes a heartbeat error that means that the group session has expired. For any other code, returns an
 * empty string, which leaves the event out of the timeline.
 */
function describeExpiry({ name }: Actor, code: number): string {
  return code === errorCode.UNKNOWN_MEMBER_ID
    ? `${name} learned that its group session had expired, and that it had lost its partitions`
    : ''
}

function hasRecords({ responses }: FetchResponse): boolean {
  return responses.some(({ partitions }) =>
    partitions.some(({ records }) => records !== null && records.length > 0),
  )
}

function fetchedIn({ topics }: FetchRequest, { responses }: FetchResponse, nameOf: NameOf): string {
  const describe = (name: string, index: number, records: unknown) => {
    // A response has whole batches, which may begin before the requested offset.
    const requested = topics.find(({ topic, topicId }) => (topic || nameOf(topicId)) === name)
    const offset = requested?.partitions.find(({ partition }) => partition === index)?.fetchOffset
    const from = offset === undefined ? '' : ` from offset ${offset}`
    return `${countOf(records, offset)} of ${name}-${index}${from} ${contentsOf(records, offset)}`
  }
  const parts = responses.flatMap(({ topic, topicId, partitions }) =>
    partitions
      .filter(({ records }) => records !== null && records.length > 0)
      .map(({ partitionIndex, records }) => describe(topic || nameOf(topicId), partitionIndex, records)),
  )
  return parts.join(', ')
}

/** Returns the first error code at any depth of a response, or 0 if the request succeeded. */
function firstError(part: unknown): number {
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return 0
  return (
    (part as { errorCode?: number }).errorCode || (Object.values(part).map(firstError).find(Boolean) ?? 0)
  )
}
