import type { DiskLoad } from '@vivarium/broker/internal/planner'
import type { LogDirectory } from '@vivarium/kafka-client'

/**
 * A reassignment plan may fill a disk up to this percentage. The controller uses the same limit by default.
 */
export const maxDiskPercent = 90

/**
 * Treats the working log directories of a broker as one disk, because the dashboard does not choose
 * directories. Returns no disk if the broker does not report its free space (before Kafka 3.3).
 */
export function disksOf(directories: readonly LogDirectory[]): DiskLoad[] {
  const working = directories.filter(({ error }) => error === null)
  if (working.length === 0 || working.some(({ totalBytes, freeBytes }) => !totalBytes || freeBytes === null))
    return []
  const usedBytes = working
    .flatMap(({ replicas }) => replicas)
    .reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  const capacityBytes = working.reduce((sum, { freeBytes }) => sum + freeBytes!, usedBytes)
  return [{ capacityBytes, usedBytes, limitBytes: Math.floor((capacityBytes * maxDiskPercent) / 100) }]
}
