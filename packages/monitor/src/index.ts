export { Monitor } from './monitor.ts'
export {
  type AlertRecord,
  type AlertState,
  type AuditRecord,
  type BrokerStatus,
  type BrokersRecord,
  type DeadLetter,
  type GroupRecord,
  type GroupVerdict,
  type LogRecord,
  type MetricsRecord,
  type MonitorStatus,
  type ServerRole,
  type Severity,
  type Silence,
  topics,
} from './records.ts'
export type { MonitorWorld } from './world.ts'
