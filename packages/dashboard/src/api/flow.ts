import type { GroupVerdict } from '@vivarium/monitor'
import { z } from 'zod'
import type { GroupStatus } from './group-status.ts'

/** A client that has written to a topic, as Vivarium's brokers know it. */
export interface ClientProducer {
  topic: string
  clientId: string
  principal: string
  host: string
  /** Since the brokers started. */
  records: number
  bytes: number
  /** Means of the last 15 to 30 seconds. */
  recordsPerSecond: number
  bytesPerSecond: number
  /** Time since its last write. */
  idleMs: number
}

/** An idempotent or transactional producer. Apache's brokers do not track other producers. */
export interface IdempotentProducer {
  topic: string
  producerId: number
  transactionalId: string | null
  /** Timestamp of its last record. */
  lastTimestampMs: number
  hasOpenTransaction: boolean
}

export interface TopicProducers {
  /** The 500 busiest clients. `clientCount` is the total number of clients. */
  clients: ClientProducer[]
  clientCount: number
  /** `clients` has every client that has written within this time; null if no broker counts clients. */
  completeForMs: number | null
  /**
   * The 500 most recent idempotent producers. This list is the fallback for partitions whose leader does not
   * report traffic per client. It is null if every leader reports traffic per client.
   */
  idempotent: IdempotentProducer[] | null
  /** Reasons why producers may be missing. */
  problems: string[]
}

export interface FlowNode {
  /** Unique in one answer. */
  id: string
  /** An `application` is a group that also writes. */
  kind: 'producer' | 'topic' | 'group' | 'application'
  name: string
  /** Topics: records written; null if unknown. */
  recordsPerSecond?: number | null | undefined
  /** Topics: the number of their producers and groups that are left out. */
  omitted?: number | undefined
  /** Producers: the number of hosts; missing if unknown. */
  hosts?: number | undefined
  /** Groups and applications: the monitor's verdict; null if it has none yet. */
  verdict?: GroupVerdict | null | undefined
  /** Only for groups and applications: the status and total lag, as shown in the list of consumer groups. */
  status?: GroupStatus | undefined
  lag?: number | undefined
  /** Set if the true lag may be higher. */
  isPartial?: true | undefined
  /** Applications: whether it is one of `@vivarium/streams` that is running. */
  hasTopology?: boolean | undefined
}

/** An edge of the flow diagram. A write points to a topic, and a read points away from a topic. */
export interface FlowEdge {
  from: string
  to: string
  /**
   * The rate along this edge; null if unknown. A read rate is known only after two API requests that are a
   * few seconds apart.
   */
  recordsPerSecond: number | null
  /** Writes: time since the last one. */
  idleMs?: number | undefined
  /** Reads: null if it is unknown. */
  lag?: number | null | undefined
  /** Reads: set if the true lag may be higher. */
  isPartial?: true | undefined
}

export interface FlowMap {
  nodes: FlowNode[]
  edges: FlowEdge[]
  /** The number of matching topics. Only the 20 busiest topics appear as nodes. */
  found: number
  /** False if some brokers know only idempotent producers. */
  knowsClients: boolean
  /** Reasons why producers or groups may be missing. */
  problems: string[]
  /** Set if the services' topics are drawn because there are no others. */
  hasOnlyServices?: true
}

export const flowQuery = z.object({
  /** A part of the name of a topic, a client id or a group. */
  search: z.string().max(300).default(''),
  /** Restricts the diagram to this topic, and to the topics that applications connect to this topic. */
  topic: z.string().max(249).default(''),
  /**
   * `true` includes internal topics, which belong to Kafka, the monitor, the schema registry or a stream
   * application.
   */
  internal: z.enum(['true', 'false']).default('false'),
})
export type FlowQuery = z.output<typeof flowQuery>
