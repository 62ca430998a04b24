// Decides whether a deployment can use the state that an earlier one has stored. The user's own functions cannot
// be compared, so only differences that are known to corrupt results count.
import type { Format } from '../formats.ts'
import type { StatisticName, StoreSpec } from './store-spec.ts'

/** The contents of a store. They are kept as JSON, so later releases may add fields, but must not reword these. */
export interface Description {
  readonly layout: string
  readonly key: string
  readonly value: string
  readonly statistic?: StatisticName
  readonly knowsMatches?: boolean
  readonly isOnlyAtStart?: boolean
  readonly isTopicTable?: boolean
}

/** The statistics whose state is a plain number, as the user's own aggregate may be. */
const numeric: readonly unknown[] = ['sum', 'min', 'max']
const binaryFormats = ['int32', 'int64', 'float64', 'avro', 'protobuf', 'json schema']
const textFormats = ['text', 'json']

export function descriptionOf({ kind, key, value, contents = {} }: StoreSpec): Description {
  const { layout = kind === 'key-value' ? 'rows' : 'values by time', statistic, knowsMatches } = contents
  return {
    layout,
    key: familyOf(key),
    value: familyOf(value),
    ...(statistic !== undefined && { statistic }),
    ...(knowsMatches !== undefined && { knowsMatches }),
    ...(contents.isOnlyAtStart && { isOnlyAtStart: true }),
    ...(contents.isTopicTable && { isTopicTable: true }),
  }
}

/** A schema may evolve, so its name is left out. */
function familyOf({ name }: Format<unknown>): string {
  const inner = name.replace(/^(held|optional) /, '')
  return [...binaryFormats, ...textFormats].find(family => inner.startsWith(family)) ?? inner
}

/** Returns why a step cannot use stored entries, as in `has stored …, and would now store …`; null if it can. */
export function conflictBetween(stored: Description, wanted: Description): string | null {
  const change = (before: string, now: string) => `has stored ${before}, and would now store ${now}`
  if (stored.layout !== wanted.layout) return change(stored.layout, wanted.layout)
  if (!canContinue(stored.statistic ?? null, wanted.statistic ?? null))
    return change(statisticText(stored.statistic), statisticText(wanted.statistic))
  for (const part of ['key', 'value'] as const)
    if (!canRead(stored[part], wanted[part]))
      return change(`${part}s as ${stored[part]}`, `${part}s as ${wanted[part]}`)
  if (wanted.knowsMatches && !stored.knowsMatches)
    return 'has not stored which records have had a match, and would now emit them as unmatched'
  return null
}

/** Null stands for the user's own functions. A summary may lose fields, but has no state for new ones. */
function canContinue(stored: StatisticName | null, wanted: StatisticName | null): boolean {
  if (stored === null || wanted === null) return stored === wanted || numeric.includes(stored ?? wanted)
  if (typeof stored === 'string' || typeof wanted === 'string')
    return stored === wanted || ranksOf(wanted) < ranksOf(stored)
  return Object.entries(wanted).every(
    ([field, part]) => Object.hasOwn(stored, field) && canContinue(stored[field] ?? null, part),
  )
}

/** The length of a ranking, which can shrink but has forgotten its lower ranks. NaN for other statistics. */
function ranksOf(name: StatisticName): number {
  return typeof name === 'string' ? Number(/^top (\d+)$/.exec(name)?.[1]) : Number.NaN
}

function statisticText(name: StatisticName | null | undefined): string {
  if (name === null || name === undefined) return 'a value of your own'
  if (typeof name === 'string') return `the statistic ${name}`
  const fields = Object.entries(name).map(([field, part]) =>
    typeof part === 'string' ? `${field}: ${part}` : field,
  )
  return `a summary of { ${fields.join(', ')} }`
}

/** Nothing is known about the user's own formats. */
function canRead(stored: string, wanted: string): boolean {
  const isKnown = (family: string) => binaryFormats.includes(family) || textFormats.includes(family)
  if (stored === wanted || !isKnown(stored) || !isKnown(wanted)) return true
  return textFormats.includes(stored) && textFormats.includes(wanted)
}
