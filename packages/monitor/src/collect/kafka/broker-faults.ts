import type { BrokerFault, FaultKind } from '../../records.ts'
import type { MetricsPage } from './metrics-page.ts'

/**
 * Vivarium broker metrics that report faults. Each active fault has its own series, whose labels describe the
 * fault.
 */
const metricNames: Readonly<Record<FaultKind, string>> = {
  'hanging-transaction': 'vivarium_hanging_transaction',
  'dead-letters-failing': 'vivarium_share_group_dead_letters_failing',
  'disk-full': 'vivarium_log_directory_full',
  'disk-hung': 'vivarium_log_directory_hung',
  'task-failed': 'vivarium_background_task_failed',
  'rebalance-waiting': 'vivarium_rebalance_waiting',
  'backup-never-succeeded': 'vivarium_backup_never_succeeded',
  'log-damaged': 'vivarium_log_damaged',
  'log-unrepairable': 'vivarium_log_unrepairable',
  'records-truncated': 'vivarium_log_committed_records_truncated',
}
const maxFaultsOfKind = 100

export const faultMetrics: readonly string[] = Object.values(metricNames)

/** Reads the faults from a Prometheus metrics page. */
export function readFaults(page: MetricsPage): BrokerFault[] {
  return Object.entries(metricNames).flatMap(([kind, name]) =>
    page
      .series(name)
      .filter(({ value }) => value !== 0)
      .slice(0, maxFaultsOfKind)
      .map(({ labels }) => ({ kind, labels })),
  )
}
