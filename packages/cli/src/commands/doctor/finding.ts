import type { KafkaError } from '@vivarium/kafka-client'
import { counted } from '@vivarium/platform/internal/base'
import { failureText } from '../../kafka-tools/server-error.ts'

/** One result of an examination, in words. */
export interface Finding {
  /** `problem`: something does not work. `warning`: it works, but is at risk. */
  severity: 'ok' | 'warning' | 'problem'
  /** The thing that was examined, such as a file, an address or a partition. */
  subject: string
  text: string
  /** The remedy. Missing if all is well. */
  fix?: string
}

export function ok(subject: string, text: string): Finding {
  return { severity: 'ok', subject, text }
}

/** Reports an examination that has failed. `readable` names what its user must be allowed to read. */
export function unexamined(subject: string, error: KafkaError, readable: string): Finding {
  const fix = error.isRetriable
    ? 'retry when all partitions are available'
    : `retry as a user who may read ${readable}`
  return warning(subject, `could not be examined: ${failureText(error)}`, fix)
}

export function warning(subject: string, text: string, fix: string): Finding {
  return { severity: 'warning', subject, text, fix }
}

export function problem(subject: string, text: string, fix: string): Finding {
  return { severity: 'problem', subject, text, fix }
}

/** Joins up to five names, and counts the others. */
export function some(names: readonly string[]): string {
  const shown = names.slice(0, 5).join(', ')
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown
}

/** Formats a count with its noun and verb: `1 partition is`, `3 partitions are`. */
export function countedWithVerb(
  count: number,
  noun: string,
  verbs: readonly [singular: string, plural: string],
): string {
  return `${counted(count, noun)} ${count === 1 ? verbs[0] : verbs[1]}`
}
