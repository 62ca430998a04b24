import * as declared from '@vivarium/kafka-client/monitoring'

/** The names of the monitor's topics. */
export const topics = {
  logs: declared.zookeeperLogs.name,
  audit: declared.zookeeperAudit.name,
  brokerLogs: declared.kafkaLogs.name,
  metrics: declared.zookeeperMetrics.name,
  clients: declared.zookeeperClients.name,
  brokers: declared.kafkaMetrics.name,
  groups: declared.consumerLag.name,
  alerts: declared.alerts.name,
  history: declared.alertsHistory.name,
  raised: declared.raisedAlerts.name,
  silences: 'alert-silences',
  deadLetters: 'monitor-dlq',
} as const
