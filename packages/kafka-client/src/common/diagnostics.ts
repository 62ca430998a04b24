import { channel, tracingChannel } from 'node:diagnostics_channel'
import type { OutgoingRecord } from './records.ts'

/** A warning for the people who run a program. The client continues and tries again. */
export interface ClientWarning {
  clientId: string
  message: string
  error: Error
}

/** A connection to a broker was opened, or closed with `error`. */
export interface ConnectionChange {
  clientId: string
  /** The broker's address as `host:port`. */
  broker: string
  isOpen: boolean
  error?: Error
}

/** A request to a broker. */
export interface RequestTrace {
  clientId: string
  broker: string
  /** Kafka's name of the request, such as `Produce`. */
  api: string
}

/** A batch of one partition that was written, or was abandoned with `error`. */
export interface BatchOutcome {
  clientId: string
  topic: string
  partition: number
  records: number
  /** Size before compression. */
  bytes: number
  error: Error | null
}

/** An attempt with a job of a queue. */
export interface JobAttempt {
  clientId: string
  groupId: string
  topic: string
  partition: number
  offset: number
  /** 1 for the first attempt, by any program. */
  deliveries: number
  durationMs: number
  outcome: 'accepted' | 'released' | 'rejected'
  /** Null if the program's function did not fail. */
  error: Error | null
}

/** A call of `send`. Subscribers to its start may replace the headers of its records, for example to add `traceparent`. */
export interface SendTrace {
  clientId: string
  records: OutgoingRecord[]
}

const prefix = 'vivarium:kafka-client'

/** Channels on which programs can follow the client. Without subscribers they cost nothing. */
export const diagnostics = {
  warning: channel<ClientWarning>(`${prefix}:warning`),
  connection: channel<ConnectionChange>(`${prefix}:connection`),
  batch: channel<BatchOutcome>(`${prefix}:batch`),
  job: channel<JobAttempt>(`${prefix}:job`),
  request: tracingChannel<RequestTrace>(`${prefix}:request`),
  send: tracingChannel<SendTrace>(`${prefix}:send`),
}
