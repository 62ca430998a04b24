export {
  awaitBarrier,
  enterDoubleBarrier,
  /** @deprecated Use `enterDoubleBarrier`. */
  enterDoubleBarrier as meetOthers,
  removeBarrier,
  /** @deprecated Use `removeBarrier`. */
  removeBarrier as lowerBarrier,
  setBarrier,
  /** @deprecated Use `setBarrier`. */
  setBarrier as raiseBarrier,
} from './barrier.ts'
export { addToCounter, readCounter } from './counter.ts'
export { joinGroup, membersOf } from './group-membership.ts'
export type { Held, WaitOptions } from './held.ts'
export { candidatesOf, leadershipOf, type Term } from './leader-election.ts'
export { acquireLock } from './lock.ts'
export type { Presence } from './presence.ts'
export { addToQueue, takeFromQueue } from './queue.ts'
export { acquireReadLock, acquireWriteLock } from './read-write-lock.ts'
export { acquireLease } from './semaphore.ts'
export { ServiceDirectory, type ServiceInstance } from './service-discovery.ts'
export { type Setting, type SettingsOf, SharedConfig } from './shared-config.ts'
