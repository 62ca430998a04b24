import { type ClusterOptions, startCluster, type TestCluster } from './cluster.ts'
import { GroupInUseError } from './kafka-state.ts'

/** The hooks of a test runner. */
export interface Hooks {
  beforeEach(hook: () => Promise<void>, timeoutMs: number): void
  afterAll(hook: () => Promise<void>, timeoutMs: number): void
}

/** Jest allows a hook only five seconds by default, which a busy machine can exceed. */
const hookTimeoutMs = 60_000

/**
 * Starts a cluster before the first test, resets the cluster between tests, and stops it after the last test.
 */
export function shareCluster(hooks: Hooks, options: ClusterOptions): () => TestCluster {
  /**
   * All clusters started so far; tests use the newest. A new cluster is started if the reset fails because a
   * test has left a consumer running. The old cluster keeps serving that consumer until all tests have ended.
   */
  const clusters: TestCluster[] = []
  hooks.beforeEach(async () => {
    const current = clusters.at(-1)
    if (current === undefined || !(await tryReset(current))) clusters.push(await startCluster(options))
  }, hookTimeoutMs)
  hooks.afterAll(async () => {
    await Promise.all(clusters.map(cluster => cluster.stop()))
  }, hookTimeoutMs)
  return () => {
    const current = clusters.at(-1)
    if (current === undefined)
      throw new Error('the cluster starts with the first test: call this function in a test')
    return current
  }
}

/**
 * Resets the cluster, and returns false if a consumer is still running. A test that has timed out cannot
 * close its consumers, and the following tests must not fail because of that.
 */
async function tryReset(cluster: TestCluster): Promise<boolean> {
  try {
    await cluster.reset()
    return true
  } catch (error) {
    if (!(error instanceof GroupInUseError)) throw error
    process.emitWarning(`${error.message} The next test gets a new cluster.`, 'OpenClientWarning')
    return false
  }
}
