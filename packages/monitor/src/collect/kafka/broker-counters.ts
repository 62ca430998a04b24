import type { BrokerCounters } from '../../records.ts'
import type { Labels, MetricsPage } from './metrics-page.ts'

/**
 * The broker metrics that rules and charts need, named as the JMX exporter names them for Apache's brokers.
 */
const metricNames: Readonly<Record<keyof BrokerCounters, string>> = {
  idleRatio: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
  networkIdleRatio: 'kafka_network_socketserver_networkprocessoravgidle_percent',
  isController: 'kafka_controller_kafkacontroller_activecontrollercount',
  heapUsed: 'jvm_memory_used_bytes',
  heapMax: 'jvm_memory_max_bytes',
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

/** Label filters for counters that use only some of a metric's series. */
const requiredLabels: Readonly<Partial<Record<keyof BrokerCounters, Labels>>> = {
  heapUsed: { area: 'heap' },
  heapMax: { area: 'heap' },
}

/** The metric names to request, so that the broker leaves all other metrics out of its response. */
export const counterMetrics: readonly string[] = Object.values(metricNames)

/** Reads the counters from a metrics page. A counter that the page does not have is omitted. */
export function readCounters(page: MetricsPage): BrokerCounters {
  const counters: BrokerCounters = {}
  for (const [key, name] of Object.entries(metricNames) as [keyof BrokerCounters, string][]) {
    // Prefer the series without labels, which is the total. A metric that is reported per directory or per
    // listener has no such series, so add up its labelled series instead.
    const value = page.value(name) ?? page.sum(name, requiredLabels[key])
    if (value !== undefined) counters[key] = value
  }
  return counters
}
