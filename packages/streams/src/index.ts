export type { Health } from '@vivarium/kafka-client'
export { type App, app } from './app.ts'
export type { CalledRecord } from './calls/calls.ts'
export type { CallOptions } from './calls/limits.ts'
export { asMermaid, asText, type DescribedStep, type DescribedTopology, describe } from './describe.ts'
export type { CommitReport, TaskProgress, TaskWatermark } from './diagnostics.ts'
export type { Cogrouped, CogroupedSessions, CogroupedWindows } from './dsl/cogrouped.ts'
export type { TableJoinOptions } from './dsl/event-order.ts'
export type { ExpiryOptions } from './dsl/expiry.ts'
export type {
  Aggregation,
  Grouped,
  GroupedTable,
  SessionAggregation,
  SessionGrouped,
  TableAggregation,
  WindowGrouped,
} from './dsl/grouped.ts'
export { type ProcessorOptions, store, windowStore } from './dsl/processor.ts'
export {
  count,
  distinctCount,
  max,
  mean,
  min,
  percentiles,
  type Statistic,
  sum,
  summary,
  top,
} from './dsl/statistics.ts'
export { type Stream, type Within, within } from './dsl/stream.ts'
export type { GlobalTable, Table, TableOptions } from './dsl/table.ts'
export type { Duration } from './duration.ts'
export type { TimeOf } from './event-time.ts'
export {
  bytes,
  type Format,
  float64,
  int32,
  int64,
  json,
  type Schema,
  sessionKey,
  type Topic,
  text,
  topic,
  type Windowed,
  type WritableTopic,
  type WriteFormat,
  windowed,
} from './formats.ts'
export type { ProcessorContext, Results } from './operators/process.ts'
export type {
  KeyValueStore,
  StoreFormats,
  WindowStore,
  WindowStoreFormats,
} from './operators/processor-stores.ts'
export type { SinkOptions } from './operators/stateless.ts'
export type { Entry } from './queries/entries.ts'
export {
  type ApplicationDetails,
  type ApplicationTask,
  inspectApplication,
} from './queries/inspect.ts'
export { type ApplicationInstance, type ApplicationState, describeApplication } from './queries/owners.ts'
export type { Page, PageOptions } from './queries/pages.ts'
export type { ReadRange, TableReader } from './queries/reader.ts'
export type { RemoteTable, StaleOptions } from './queries/remote.ts'
export { RecordError } from './record-error.ts'
export type { OriginalRecord, RecordInfo } from './record-info.ts'
export type {
  ConnectOptions,
  ErrorAction,
  QueryClientOptions,
  QueryOptions,
  StartOptions,
  StreamsEvent,
} from './runtime/options.ts'
export type { Risk } from './runtime/risks.ts'
export type { Staleness } from './runtime/state-reader.ts'
export type { Reading } from './start/reading.ts'
export type { Running, TaskStatus } from './start/running.ts'
export type { Node } from './step.ts'
export { type DrivenRecord, type TestDriver, testDriver } from './test-driver.ts'
export type { SubTopology, Topology } from './topology.ts'
export {
  type FixedWindowSpec,
  hopping,
  type SessionSpec,
  session,
  sliding,
  tumbling,
  type WindowOptions,
} from './windows.ts'
