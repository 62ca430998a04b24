// Exports for the dashboard only. This file is bundled for the browser, so it must not depend on Node.js
// modules.

export { isLasting, isOutage, isZooKeeperOutage } from './alerts/causes.ts'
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
export type { AlertFacts } from './records/alerts.ts'
export type { Connector } from './records/clients.ts'
export { concernsZooKeeper } from './rules/built-in.ts'
export { ownerInWords } from './rules/culprits.ts'
export { factsOf } from './rules/facts.ts'
export { shutdownMessage, startMessage } from './rules/lifecycle-messages.ts'
export { logPatterns } from './rules/log-patterns.ts'
export { quotedError } from './rules/new-errors.ts'
export { transactionInWords } from './rules/waits.ts'
