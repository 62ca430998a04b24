import {
  diagnostics,
  type OutgoingLetter,
  originalRecord,
  type ProcessTrace,
  type SendTrace,
} from '../common/diagnostics.ts'
import { asError } from '../common/errors.ts'
import type { OutgoingHeader, OutgoingRecord, ReceivedRecord } from '../common/records.ts'
import { type Ended, Subscriptions } from './subscriptions.ts'

type Attributes = Record<string, string | number | boolean | undefined>

interface SpanContext {
  traceId: string
  spanId: string
  traceFlags: number
}

interface Span {
  recordException(error: Error): void
  setAttribute(name: string, value: string): unknown
  setStatus(status: { code: number; message: string }): unknown
  end(): void
}

/**
 * The part of `@opentelemetry/api` that this module uses. The application passes in the library, so that this
 * package needs no dependency on OpenTelemetry.
 */
interface OpenTelemetryApi {
  readonly context: {
    active(): object
    with(context: object, run: () => unknown): unknown
  }
  readonly propagation: {
    inject(context: object, carrier: Record<string, string>): void
    extract(context: object, carrier: Record<string, string>): object
  }
  readonly trace: {
    getTracer(name: string): {
      startSpan(
        name: string,
        options: { kind?: number; attributes?: Attributes; links?: { context: SpanContext }[] },
        context?: object,
      ): Span
    }
    setSpan(context: object, span: Span): object
    getSpanContext(context: object): SpanContext | undefined
  }
  readonly ROOT_CONTEXT: object
  readonly SpanKind: { readonly PRODUCER: number; readonly CONSUMER: number }
  readonly SpanStatusCode: { readonly ERROR: number }
}

/** The SDK keeps no more by default. */
const maxLinks = 128
/** Longer headers carry no context. W3C baggage has at most 8 KiB. */
const maxHeaderBytes = 8192

/**
 * Traces all clients of this thread, following the semantic conventions for messaging. Each call of `send`
 * gets a span, whose context travels in the headers of its records. Each handler call runs in its own span.
 * For a single record, that span is a child of the record's span; for a batch, it is linked to the spans of
 * the records. Dispose of the result to stop.
 *
 * @example instrumentWithOpenTelemetry(await import('@opentelemetry/api'))
 */
export function instrumentWithOpenTelemetry(api: OpenTelemetryApi): Disposable {
  const tracer = api.trace.getTracer('@vivarium/kafka-client')
  const spans = new WeakMap<object, Span>()
  const subscriptions = new Subscriptions()

  subscriptions.on<SendTrace>(diagnostics.send.start, trace => {
    const { clientId, records } = trace
    const topic = records.every(record => record.topic === records[0]!.topic) ? records[0]?.topic : undefined
    const attributes = attributesOf('send', clientId, topic, records)
    const parent = parentOf(api, records[0])
    const span = tracer.startSpan(
      topic === undefined ? 'send' : `send ${topic}`,
      {
        kind: api.SpanKind.PRODUCER,
        attributes,
      },
      parent,
    )
    spans.set(trace, span)
    const carrier: Record<string, string> = {}
    api.propagation.inject(api.trace.setSpan(parent, span), carrier)
    for (const record of records) setHeaders(record, carrier)
  })

  subscriptions.on<ProcessTrace>(diagnostics.process.start, trace => {
    const { clientId, groupId, records, run } = trace
    const { topic, partition, offset } = records[0]!
    const origins = records
      .slice(0, maxLinks)
      .map(record => api.propagation.extract(api.ROOT_CONTEXT, carrierOf(record)))
    const links = origins
      .flatMap(origin => api.trace.getSpanContext(origin) ?? [])
      .map(context => ({ context }))
    const parent = records.length === 1 ? origins[0]! : api.ROOT_CONTEXT
    const attributes = {
      ...attributesOf('process', clientId, topic, records),
      'messaging.consumer.group.name': groupId,
      'messaging.destination.partition.id': `${partition}`,
      ...(records.length === 1 && { 'messaging.kafka.offset': offset }),
    }
    const span = tracer.startSpan(
      `process ${topic}`,
      { kind: api.SpanKind.CONSUMER, attributes, links },
      parent,
    )
    spans.set(trace, span)
    trace.run = () => api.context.with(api.trace.setSpan(parent, span), run)
  })

  const end = (trace: Ended<object>) => {
    const span = spans.get(trace)
    if (span === undefined) return
    if ('error' in trace) {
      const error = asError(trace.error)
      span.recordException(error)
      span.setAttribute('error.type', error.name)
      span.setStatus({ code: api.SpanStatusCode.ERROR, message: error.message })
    }
    span.end()
  }
  subscriptions.on(diagnostics.send.asyncEnd, end)
  subscriptions.on(diagnostics.process.asyncEnd, end)
  return subscriptions
}

/**
 * A dead letter continues the trace of its original record, although the handler's span has usually ended by
 * then.
 */
function parentOf(api: OpenTelemetryApi, record: OutgoingLetter | undefined): object {
  const active = api.context.active()
  const original = record?.[originalRecord]
  if (original === undefined) return active
  const origin = api.propagation.extract(api.ROOT_CONTEXT, carrierOf(original))
  const traceId = api.trace.getSpanContext(origin)?.traceId
  return traceId === undefined || traceId === api.trace.getSpanContext(active)?.traceId ? active : origin
}

/** Leaves out keys, which may be personal data. */
function attributesOf(
  operation: string,
  clientId: string,
  topic: string | undefined,
  records: readonly unknown[],
): Attributes {
  return {
    'messaging.system': 'kafka',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.client.id': clientId,
    'messaging.destination.name': topic,
    ...(records.length > 1 && { 'messaging.batch.message_count': records.length }),
  }
}

/** Replaces headers of the same names, which a forwarded record has from its first producer. */
function setHeaders(record: OutgoingRecord, carrier: Readonly<Record<string, string>>): void {
  const { headers = [] } = record
  // The producer reports invalid headers. An error in a subscriber would end the process.
  if (!Array.isArray(headers) || headers.some(header => !Array.isArray(header))) return
  const others = (headers as readonly OutgoingHeader[]).filter(([name]) => !Object.hasOwn(carrier, name))
  record.headers = [...others, ...Object.entries(carrier)]
}

function carrierOf({ headers }: ReceivedRecord): Record<string, string> {
  const carrier: Record<string, string> = Object.create(null)
  for (const [name, value] of headers)
    if (value !== null && value.length <= maxHeaderBytes) carrier[name] = value.toString()
  return carrier
}
