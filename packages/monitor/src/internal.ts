// Exports that only the dashboard needs. Its page bundles this, so nothing here may import a module of Node.

export { explains, isLasting, isOutage } from './alerts/causes.ts'
export {
  acknowledgedPrefix,
  acknowledgementKey,
  concernsOthers,
  diagnose,
  episodeOf,
  impactOf,
  outageOf,
  plainSummary,
} from './alerts/impact.ts'
export type { JournalPage } from './journal.ts'
export { shutdownMessage, startMessage } from './rules/lifecycle-messages.ts'
export { logPatterns } from './rules/log-patterns.ts'
