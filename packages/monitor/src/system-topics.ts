import { topics } from './topic-names.ts'

/** Topics in which monitor, schema registry and dashboard keep their data. */
export const serviceTopics: ReadonlySet<string> = new Set([
  ...Object.values(topics),
  'vivarium-canary',
  '_schemas',
  'dashboard-audit',
])

/**
 * Whether a topic is internal to Kafka or to a Vivarium service. User-facing lists and counts treat these
 * topics separately.
 */
export function isSystemTopic(name: string): boolean {
  return name.startsWith('__') || serviceTopics.has(name)
}
