import { type Format, json } from '../formats/formats.ts'
import { type Topic, topic } from '../formats/topic.ts'
import type { AlertRecord } from './alert-records.ts'
import type { ConsumerLagRecord, KafkaMetricsRecord } from './kafka-records.ts'
import type { AuditRecord, LogRecord } from './log-records.ts'
import type { ClientRecord, MetricsRecord } from './server-records.ts'

/** Declares a topic that the monitor writes. A record's event time is its field `ts`. */
function published<V extends { ts: number } | null>(name: string): Topic<string, V> {
  const value: Format<V> = {
    ...json<V>(),
    // `json()` would read a very large counter as a bigint.
    deserialize: (bytes, start, end) => JSON.parse(bytes.toString('utf8', start, end)),
  }
  return topic(name, { value, timeOf: (record, _key, writtenMs) => record?.ts ?? writtenMs })
}

/**
 * The log entries of ZooKeeper servers, keyed by the server's name.
 *
 * @example app('errors').stream(zookeeperLogs).filter(entry => entry.level === 'ERROR')
 */
export const zookeeperLogs: Topic<string, LogRecord> = published('zookeeper-logs')

/** The log entries of brokers, keyed by the broker's name. */
export const kafkaLogs: Topic<string, LogRecord> = published('kafka-logs')

/** The audit events of ZooKeeper servers, keyed by the server's name. It exists only if a server has an `auditFile`. */
export const zookeeperAudit: Topic<string, AuditRecord> = published('zookeeper-audit')

/** A sample of each ZooKeeper server every 5 seconds and when its role changes, keyed by the server's name. */
export const zookeeperMetrics: Topic<string, MetricsRecord> = published('zookeeper-metrics')

/** A sample of each of ZooKeeper's 100 busiest clients every 15 seconds, keyed by the client's address. */
export const zookeeperClients: Topic<string, ClientRecord> = published('zookeeper-clients')

/** A sample of the brokers every 6 seconds and when their state changes, keyed by the cluster's name. */
export const kafkaMetrics: Topic<string, KafkaMetricsRecord> = published('kafka-metrics')

/** The samples of consumer groups, keyed by the group's id. The value is null when the group has been deleted. */
export const consumerLag: Topic<string, ConsumerLagRecord | null> = published('consumer-lag')

/** The latest state of each alert, keyed by its fingerprint. The topic is compacted. */
export const alerts: Topic<string, AlertRecord> = published('alerts')

/** Every change of an alert's state, keyed by its fingerprint. */
export const alertsHistory: Topic<string, AlertRecord> = published('alerts-history')
