// The test runner preloads this file, so that a lost wake-up in Node's thread pool cannot hang a test.
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  const { guardAgainstLostWakeups } = await import('../../packages/platform/src/node/lost-wakeups.ts')
  guardAgainstLostWakeups()
}
