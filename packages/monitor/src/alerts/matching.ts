/** Selects alerts by their name, severity and labels, for receivers and for silences. Pure. */
import type { AlertRecord } from '../records.ts'
import { anyTopic } from '../rules/relations.ts'

/** Each entry is an alternative, in which `*` is a wildcard. */
type Patterns = readonly string[]

/** An alert must match every field that is set. */
export interface Match {
  name?: Patterns | undefined
  severity?: Patterns | undefined
  /** The label `topic`, or one of the topics that the alert affects. */
  topic?: Patterns | undefined
  group?: Patterns | undefined
  labels?: Readonly<Record<string, Patterns | undefined>> | undefined
}

export type Matched = Pick<AlertRecord, 'rule' | 'labels' | 'topics'> & Partial<Pick<AlertRecord, 'severity'>>

export function isMatch(match: Match, { rule, severity, labels, topics = [] }: Matched): boolean {
  const fits = (patterns: Patterns | undefined, ...texts: (string | undefined)[]) =>
    patterns?.some(pattern => texts.some(text => typeof text === 'string' && isLike(text, pattern))) ?? true
  return (
    fits(match.name, rule) &&
    fits(match.severity, severity) &&
    fits(match.group, labels.group) &&
    (topics.includes(anyTopic) || fits(match.topic, labels.topic, ...topics)) &&
    Object.entries(match.labels ?? {}).every(([label, patterns]) => fits(patterns, labels[label]))
  )
}

/** Builds a match from pairs such as `name=Consumer*` and `team=payments`. A repeated key lists alternatives. */
export function matchOf(pairs: Iterable<readonly [key: string, pattern: string]>): Match {
  const { name, severity, ...labels } = Object.fromEntries(
    Array.from(
      Map.groupBy(pairs, ([key]) => key),
      ([key, same]) => [key, same.map(([, pattern]) => pattern)],
    ),
  )
  return { name, severity, labels }
}

function isLike(name: string, pattern: string): boolean {
  const [first = '', ...parts] = pattern.split('*')
  const last = parts.pop()
  if (last === undefined) return name === first
  let at = first.length
  for (const part of parts) {
    const found = name.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return name.startsWith(first) && name.endsWith(last) && at <= name.length - last.length
}
