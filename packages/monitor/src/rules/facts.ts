/** Builds the fields of findings, and recovers them from the summaries of stored alerts that have none. */
import type { AlertFacts } from '@vivarium/kafka-client/monitoring'
import type { AlertRecord } from '../records.ts'

const probeErrors = [
  [/certificate.*expired|CERT_HAS_EXPIRED/i, 'expired-certificate', 'its certificate has expired'],
  [/ECONNREFUSED/, 'refused', 'connection refused'],
  [/ECONNRESET|EPIPE/, 'reset', 'connection reset'],
  [/E(HOST|NET)UNREACH/, 'timeout', 'host unreachable'],
  [/ENOTFOUND|EAI_AGAIN/, 'unknown-host', 'its name does not resolve'],
  [/ETIMEDOUT|within \d+ ms/, 'timeout', 'no response'],
  [/it responds, but/, 'unregistered', undefined],
] as const

/** Returns the facts about a failed probe. `state` is a sentence such as `broker-1 is down`. */
export function probeFacts(state: string, error = '', remainder = ''): AlertFacts {
  const [, probeError, words] = probeErrors.find(([pattern]) => pattern.test(error)) ?? []
  if (words === undefined) return { ...(probeError && { probeError }) }
  const cause = `${state} (${words})`
  return { probeError: probeError!, cause, plainSummary: cause + remainder }
}

export function topicsOfPartitions(names: readonly string[]): string[] {
  return [...new Set(names.map(name => name.replace(/-\d+$/, '')))]
}

/** Returns the fields of an alert. This is the only function that reads the wording of a summary. */
export function factsOf({
  rule,
  facts,
  annotations,
}: Pick<AlertRecord, 'rule' | 'facts' | 'annotations'>): AlertFacts {
  if (facts !== undefined) return facts
  const { summary } = annotations
  const [, state = '', error, remainder] =
    /^(.*? is down) \((.*)\)(.*)/.exec(summary) ?? /^(.*? does not answer): (.*)/.exec(summary) ?? []
  const stuck =
    rule === 'ConsumerStuck' && / at offset (\d+) of ([\w.-]+)-(\d+) with a lag of \d+$/.exec(summary)
  const quote = / logged a new kind of error: (.*?)(?:, and \d+ more)?$/s.exec(summary)?.[1]
  return {
    cause: summary.split('; ')[0]!,
    ...probeFacts(state, error, remainder),
    topics: Array.from(summary.matchAll(/ ([\w.-]+)-\d+(?![\w.-])/g), ([, topic]) => topic!),
    ...(stuck && { record: { topic: stuck[2]!, partition: Number(stuck[3]), offset: Number(stuck[1]) } }),
    ...(quote !== undefined && { quote }),
  }
}
