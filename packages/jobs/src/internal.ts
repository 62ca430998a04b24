// The jobs of the command line and the dashboard. They may change in any release.
export { askRebalancer, keptTopicWarnings, type RebalancerRequest } from './drain.ts'
export { applyReset, planReset, type ResetTarget } from './offset-reset.ts'
export {
  liftThrottle,
  moveOf,
  OwnThrottle,
  removeLeftoverThrottle,
  type SavedThrottle,
} from './own-throttle.ts'
export { defaultDeadLetterTopic, failingJobs, skipJob, unknownJobs } from './queue-jobs.ts'
export { type QueueEffect, queueEffect } from './queue-reset.ts'
export { startReassignment } from './reassignment.ts'
export { Refusal } from './refusal.ts'
export { lackOfSpace, planFactor, planReplication } from './replication.ts'
export { describeLoss } from './retention-change.ts'
export { rebalanceState, surveyBrokers } from './targets.ts'
export { truncateTopics } from './truncation.ts'
