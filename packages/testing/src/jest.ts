import type { ClusterOptions, TestCluster } from './cluster.ts'
import { type Hooks, shareCluster } from './shared-cluster.ts'

/**
 * Shares one cluster between all tests of a file or a `describe` block. The cluster is reset before each
 * test.
 *
 * @throws {Error} If Jest's global hooks are disabled (`injectGlobals: false`).
 * @example
 * const cluster = useCluster({ brokers: 3 })
 * test('orders are billed', async () => {
 *   await cluster().createTopic('orders')
 * })
 */
export function useCluster(options: ClusterOptions = {}): () => TestCluster {
  const { beforeEach, afterAll } = globalThis as Partial<Hooks>
  if (beforeEach === undefined || afterAll === undefined)
    throw new Error(
      "useCluster needs Jest's global hooks; with `injectGlobals: false`, call startCluster instead",
    )
  return shareCluster({ beforeEach, afterAll }, options)
}
