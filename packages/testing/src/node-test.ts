import { after, beforeEach } from 'node:test'
import type { ClusterOptions, TestCluster } from './cluster.ts'
import { type Hooks, shareCluster } from './shared-cluster.ts'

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
  const hooks: Hooks = {
    beforeEach: (hook, timeout) => beforeEach(hook, { timeout }),
    afterAll: (hook, timeout) => after(hook, { timeout }),
  }
  return shareCluster(hooks, options)
}
