import { after, beforeEach } from 'node:test'
import type { ClusterOptions, TestCluster } from './cluster.ts'
import { type Hooks, shareCluster } from './shared-cluster.ts'

/**
 * Shares one cluster between all tests of a file or of a `describe`. It is reset before each test.
 *
 *     const cluster = useCluster({ brokers: 3 })
 *     test('orders are billed', async () => {
 *       await cluster().createTopic('orders')
 *     })
 */
export function useCluster(options: ClusterOptions = {}): () => TestCluster {
  const hooks: Hooks = {
    beforeEach: (hook, timeout) => beforeEach(hook, { timeout }),
    afterAll: (hook, timeout) => after(hook, { timeout }),
  }
  return shareCluster(hooks, options)
}
