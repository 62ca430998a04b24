import type { BrokerCounters } from '../../records.ts'

/**
 * The metrics of a broker that rules and charts need, under the names that Apache's brokers have behind the JMX exporter. Labels choose one of
 * several series.
 */
const metricNames: Readonly<Record<keyof BrokerCounters, string>> = {
  idleRatio: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
  networkIdleRatio: 'kafka_network_socketserver_networkprocessoravgidle_percent',
  isController: 'kafka_controller_kafkacontroller_activecontrollercount',
  heapUsed: 'jvm_memory_used_bytes{area="heap"}',
  heapMax: 'jvm_memory_max_bytes{area="heap"}',
  uncleanElections: 'kafka_controller_controllerstats_uncleanleaderelections_total',
  isrShrinks: 'kafka_server_replicamanager_isrshrinks_total',
  lateTransactions: 'kafka_server_replicamanager_partitionswithlatetransactionscount',
  uncleanable: 'kafka_log_logcleanermanager_uncleanable_partitions_count',
  deadCleaners: 'kafka_log_logcleaner_deadthreadcount',
  dirtyPercent: 'kafka_log_logcleanermanager_max_dirty_percent',
  zookeeperExpires: 'kafka_server_sessionexpirelistener_zookeeperexpires_total',
  writes: 'kafka_server_brokertopicmetrics_totalproducerequests_total',
  failedWrites: 'kafka_server_brokertopicmetrics_failedproducerequests_total',
  reads: 'kafka_server_brokertopicmetrics_totalfetchrequests_total',
  failedReads: 'kafka_server_brokertopicmetrics_failedfetchrequests_total',
  recordsIn: 'kafka_server_brokertopicmetrics_messagesin_total',
  bytesIn: 'kafka_server_brokertopicmetrics_bytesin_total',
  bytesOut: 'kafka_server_brokertopicmetrics_bytesout_total',
}

/** Metric names to request, so that the response has only these. */
export const counterMetrics: readonly string[] = Object.values(metricNames).map(name => name.split('{')[0]!)

/** Reads the counters from a Prometheus metrics page. Missing ones are omitted. */
export function readCounters(lines: readonly string[]): BrokerCounters {
  const counters: BrokerCounters = {}
  for (const [key, name] of Object.entries(metricNames) as [keyof BrokerCounters, string][]) {
    // The total has no labels. Metrics of single directories or listeners have no total, but can be added.
    const total = lines.find(line => line.startsWith(`${name} `))
    const found = total === undefined ? lines.filter(line => line.startsWith(`${name}{`)) : [total]
    if (found.length > 0) counters[key] = found.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
  }
  return counters
}
