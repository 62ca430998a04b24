import { afterAll, beforeEach } from 'vitest'
import type { ClusterOptions, TestCluster } from './cluster.ts'
import { shareCluster } from './shared-cluster.ts'

/**
 * Shares one cluster between all tests of a file or a `describe` block. The cluster is reset before each
 * test.
 *
 * @example
 * const cluster = useCluster({ brokers: 3 })
 * test('orders are billed', async () => {
 *   await cluster().createTopic('orders')
 * })
 */
export function useCluster(options: ClusterOptions = {}): () => TestCluster {
  return shareCluster({ beforeEach, afterAll }, options)
}
