// The test runner preloads this file. Tests overload the machine, which makes lost wake-ups more likely.
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  const { guardAgainstLostWakeups } = await import('../../packages/platform/src/node/lost-wakeups.ts')
  guardAgainstLostWakeups()
}
