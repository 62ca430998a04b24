export { Monitor } from './monitor.ts'
export type {
  AlertRecord,
  AlertState,
  AuditRecord,
  BrokerStatus,
  BrokersRecord,
  DeadLetter,
  GroupRecord,
  GroupVerdict,
  LogRecord,
  MetricsRecord,
  MonitorStatus,
  ServerRole,
  Severity,
  Silence,
} from './records.ts'
export { topics } from './topic-names.ts'
export type { MonitorWorld } from './world.ts'
