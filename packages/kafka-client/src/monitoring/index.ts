// The topics of Vivarium's monitor. The monitor uses the same declarations, and only ever adds fields to their records.
export type { AlertFacts, AlertRecord, AlertState, Severity } from './alert-records.ts'
export type { BrokerSample, ConsumerLagRecord, KafkaMetricsRecord, Trouble } from './kafka-records.ts'
export type { AuditRecord, LogRecord } from './log-records.ts'
export { type RaisedAlert, raisedAlerts } from './raised-alerts.ts'
export type { ClientRecord, MetricsRecord, ServerRole, ServerSettings } from './server-records.ts'
export {
  alerts,
  alertsHistory,
  consumerLag,
  kafkaLogs,
  kafkaMetrics,
  zookeeperAudit,
  zookeeperClients,
  zookeeperLogs,
  zookeeperMetrics,
} from './topics.ts'
