import type { adminEvents, consumerEvents, producerEvents, ValueOf } from './constants.ts'
import type { Untyped } from './helpers.ts'
import type { TopicOffsets } from './records.ts'

export type AdminEvents = typeof adminEvents
export type ProducerEvents = typeof producerEvents
export type ConsumerEvents = typeof consumerEvents

export interface InstrumentationEvent<Payload> {
  /** A number, although kafkajs declares a string. */
  id: string
  type: string
  timestamp: number
  payload: Payload
}

export type RemoveInstrumentationEventListener<_Name> = () => void

export interface IMemberAssignment {
  [topic: string]: number[]
}

type Member = { groupId: string; memberId: string }
type Request = Record<'apiName' | 'broker' | 'clientId', string> &
  Record<'apiKey' | 'apiVersion' | 'correlationId' | 'createdAt' | 'sentAt' | 'pendingDuration', number>
export type BatchProgress = Record<
  'topic' | 'highWatermark' | 'offsetLag' | 'offsetLagLow' | 'firstOffset' | 'lastOffset',
  string
> &
  Record<'partition' | 'batchSize', number>

/** The payload of each event, by its key in `events`. */
export interface Payloads {
  CONNECT: null
  DISCONNECT: null
  REQUEST: Request & { duration: number; size: number }
  REQUEST_TIMEOUT: Request
  REQUEST_QUEUE_SIZE: { broker: string; clientId: string; queueSize: number }
  STOP: null
  CRASH: { error: Error; groupId: string; restart: boolean }
  HEARTBEAT: Member & { groupGenerationId: number }
  COMMIT_OFFSETS: Member & { groupGenerationId: number; topics: TopicOffsets[] }
  GROUP_JOIN: Member & {
    leaderId: string
    isLeader: boolean
    groupProtocol: string
    memberAssignment: IMemberAssignment
    duration: number
  }
  REBALANCING: Member
  RECEIVED_UNSUBSCRIBED_TOPICS: Member & { generationId: number } & Record<
      'assignedTopics' | 'topicsSubscribed' | 'topicsNotSubscribed',
      string[]
    >
  FETCH_START: { nodeId: number }
  FETCH: { nodeId: number; numberOfBatches: number; duration: number }
  START_BATCH_PROCESS: BatchProgress
  END_BATCH_PROCESS: BatchProgress & { duration: number }
}

type EventOf<Key extends keyof Payloads> = InstrumentationEvent<Payloads[Key]>

export type ConnectEvent = EventOf<'CONNECT'>
export type DisconnectEvent = EventOf<'DISCONNECT'>
export type RequestEvent = EventOf<'REQUEST'>
export type RequestTimeoutEvent = EventOf<'REQUEST_TIMEOUT'>
export type RequestQueueSizeEvent = EventOf<'REQUEST_QUEUE_SIZE'>
export type ConsumerCrashEvent = EventOf<'CRASH'>
export type ConsumerHeartbeatEvent = EventOf<'HEARTBEAT'>
export type ConsumerCommitOffsetsEvent = EventOf<'COMMIT_OFFSETS'>
export type ConsumerGroupJoinEvent = EventOf<'GROUP_JOIN'>
export type ConsumerRebalancingEvent = EventOf<'REBALANCING'>
/** Misspelt as in kafkajs. */
export type ConsumerReceivedUnsubcribedTopicsEvent = EventOf<'RECEIVED_UNSUBSCRIBED_TOPICS'>
export type ConsumerFetchStartEvent = EventOf<'FETCH_START'>
export type ConsumerFetchEvent = EventOf<'FETCH'>
export type ConsumerStartBatchProcessEvent = EventOf<'START_BATCH_PROCESS'>
export type ConsumerEndBatchProcessEvent = EventOf<'END_BATCH_PROCESS'>

type PayloadOf<Events, Name> = ValueOf<{
  [Key in keyof Events & keyof Payloads]: Events[Key] extends Name ? Payloads[Key] : never
}>

/** The events of a producer, consumer or admin client. `on` returns a function that removes the listener. */
export interface Instrumented<Events> {
  readonly events: Events
  on<Name extends ValueOf<Events>>(
    name: Name,
    listener: (event: InstrumentationEvent<PayloadOf<Events, Name>>) => void,
  ): () => void
  on(name: ValueOf<Events>, listener: (event: InstrumentationEvent<Untyped>) => void): () => void
}
