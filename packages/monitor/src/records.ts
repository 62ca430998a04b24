/** The records of the monitor's topics. The client library declares those on which programs may rely. */
export type {
  AlertRecord,
  AlertState,
  AuditRecord,
  LogRecord,
  MetricsRecord,
  ServerRole,
  ServerSettings,
  Severity,
  Trouble,
} from '@vivarium/kafka-client/monitoring'
export {
  type MonitorStatus,
  type Silence,
  severityRanks,
} from './records/alerts.ts'
export type { BrokerCounters, BrokerFault, BrokerStatus, FaultKind } from './records/broker.ts'
export type { BrokersRecord, QuorumStatus, TopicCounters, TrafficSample } from './records/cluster.ts'
export type { Attempts, GroupRecord, GroupVerdict } from './records/groups.ts'
export type { DeadLetter } from './records/logs.ts'
