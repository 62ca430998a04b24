// Exports for the dashboard only. This file is bundled for the browser, so it must not depend on Node.js
// modules.

export type { AlertFacts } from '@vivarium/kafka-client/monitoring'
export { isGroupTrouble, isLasting, isOutage, isZooKeeperOutage } from './alerts/causes.ts'
export {
  acknowledgedPrefix,
  acknowledgementKey,
  causeInWords,
  concernsOthers,
  diagnose,
  episodeOf,
  explainer,
  impactOf,
  outageOf,
  plainSummary,
} from './alerts/impact.ts'
export type { JournalPage } from './journal.ts'
export type { Activity, Owner } from './records/activity.ts'
export type { Connector } from './records/clients.ts'
export { isReplayGroup, replayGroupPrefix } from './replay-groups.ts'
export { concernsZooKeeper } from './rules/built-in.ts'
export { factsOf } from './rules/facts.ts'
export { transactionInWords } from './rules/groups/waits.ts'
export { shutdownMessage, startMessage } from './rules/logs/lifecycle-messages.ts'
export { logPatterns } from './rules/logs/log-patterns.ts'
export { quotedError } from './rules/logs/new-errors.ts'
export { subjectsOf } from './rules/origin.ts'
export { ownerInWords } from './rules/zookeeper/culprits.ts'
