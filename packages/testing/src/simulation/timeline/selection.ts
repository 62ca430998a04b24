/**
 * Chooses the events that explain a failure, out of the thousands that a run may have.
 *
 * First, repeated polls with the same result are collapsed into one row. If the remaining rows fit on a
 * screen, all are shown. Otherwise, rows are chosen in this order of priority:
 * - faults;
 * - their consequences, such as expired sessions and restarts;
 * - operations that mention a value, such as `order-17`, that is part of the difference between the actual
 *   and the expected result of the failed assertion;
 * - operations just before and after a fault;
 * - other operations on the values that were being handled near a fault, because they reveal repeated work;
 * - the last events of the run.
 */
import { inspect } from 'node:util'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { TimelineEvent } from './history.ts'

interface Row extends TimelineEvent {
  /** The number of later, equal events that this row stands for. */
  repeats: number
}

const maxRows = 45
/** The maximum number of different operations in one iteration of a polling loop. */
const maxPollLength = 3
/**
 * A word that occurs in more rows than this is too common to identify a record, so it is not used to select
 * rows.
 */
const maxRowsPerWord = 12

export function fullTimeline(events: readonly TimelineEvent[]): string[] {
  return events.map(format)
}

export function relevantTimeline(events: readonly TimelineEvent[], error: unknown): string[] {
  const rows = foldPolls(events)
  const shown = rows.length <= maxRows ? new Set(rows) : select(rows, error)
  const lines: string[] = []
  let omitted = 0
  for (const row of rows) {
    if (!shown.has(row)) {
      omitted += 1 + row.repeats
      continue
    }
    if (omitted > 0) lines.push(`${' '.repeat(14)}… ${omitted} more`)
    omitted = 0
    lines.push(format(row) + (row.repeats > 0 ? ` (${row.repeats + 1} times)` : ''))
  }
  return lines
}

function format({ atMs, kind, line }: TimelineEvent): string {
  return `${(atMs / 1_000).toFixed(3).padStart(9)} s ${kind === 'fault' ? '!' : ' '} ${line}`
}

/**
 * Collapses polling. If a process repeats an operation with the same outcome, the repetitions share one row
 * until the process does something else.
 */
function foldPolls(events: readonly TimelineEvent[]): Row[] {
  const rows: Row[] = []
  const loops = new Map<number, Row[]>()
  for (const event of events) {
    // Do not collapse repetitions across a fault or a restart: an operation that is repeated then may be the
    // bug.
    if (event.kind !== 'work') loops.clear()
    const loop = getOrInsert(loops, event.pid, () => [])
    const equal = loop.find(({ line }) => line === event.line)
    // Collapse this event only if it looks like polling. The event must equal either the previous row of its
    // process (A A), or two of that process's recent rows (A B A B A).
    const second = loop.findLast(({ line }) => line === event.line)
    const target = second !== equal || second === loop.at(-1) ? second : undefined
    if (target !== undefined) {
      target.repeats++
      continue
    }
    if (equal === undefined && loop.some(({ repeats }) => repeats > 0)) loop.length = 0
    const row = { ...event, repeats: 0 }
    rows.push(row)
    if (loop.push(row) > 2 * maxPollLength) loop.shift()
  }
  return rows
}

function select(rows: readonly Row[], error: unknown): Set<Row> {
  const rowsByWord = new Map<string, Row[]>()
  for (const row of rows)
    for (const word of new Set(wordsOf(row.line))) getOrInsert(rowsByWord, word, () => []).push(row)
  const mentioning = (words: readonly string[]) => words.map(word => rowsByWord.get(word) ?? [])
  const isRare = (group: readonly Row[]) => group.length <= maxRowsPerWord

  const faults = rows.filter(({ kind }) => kind === 'fault')
  const shown = new Set([...faults, ...rows.slice(-2)])
  const show = (candidates: readonly Row[], limit: number) => {
    const added = [...new Set(candidates)]
      .filter(row => !shown.has(row))
      .slice(0, Math.min(limit, Math.max(0, maxRows - shown.size)))
    for (const row of added) shown.add(row)
    return added
  }
  const isWork = ({ kind }: Row) => kind === 'work'
  const before = (row: Row) => rows.slice(0, rows.indexOf(row)).filter(isWork)
  const after = (row: Row) => rows.slice(rows.indexOf(row)).filter(isWork)
  const ofProcess = (list: Row[], { pid }: Row) => list.filter(row => row.pid === pid)

  const notices = show(
    rows.filter(({ kind }) => kind === 'notice'),
    6,
  )
  const restarts = show(
    rows.filter(({ kind, atMs }) => kind === 'life' && atMs >= (faults[0]?.atMs ?? 0)),
    6,
  )
  show(mentioning(suspectWords(error)).filter(isRare).flat(), 12)
  const nearFaults = faults.flatMap(fault => [
    ...ofProcess(before(fault), fault).slice(-3),
    ...ofProcess(after(fault), fault).slice(0, 3),
    // Also show the last commit before the fault, because the partition's next owner resumes from there.
    ...ofProcess(before(fault), fault)
      .filter(({ line }) => line.includes(' committed '))
      .slice(-1),
  ])
  show(nearFaults, 14)
  // Only words inside quotes, inside argument lists or inside paths are data. The other words describe the
  // operation.
  const valuesIn = ({ line }: Row) => wordsOf(line.match(/'[^']*'|(?<=\w)\(.*\)|\/\S+/g)?.join(' ') ?? '')
  show(
    mentioning([...faults, ...nearFaults].flatMap(valuesIn))
      .filter(isRare)
      .flat(),
    8,
  )
  show(
    restarts.flatMap(row => ofProcess(after(row), row).slice(0, 3)),
    9,
  )
  // Show what other processes did right after each fault or its consequences. They may have taken over the
  // affected process's work, or changed state that it relies on.
  show(
    [...notices, ...faults].flatMap(row =>
      after(row)
        .filter(({ pid }) => pid !== row.pid)
        .slice(0, 4),
    ),
    10,
  )
  show(rows.slice(-maxRows).reverse(), faults.length === 0 ? 20 : 3)
  return shown
}

/** Splits a text into words that may identify a value, such as `order-17` or `/flags`. */
function wordsOf(text: string): string[] {
  return (
    text
      .replace(/(offsets?|version) \d+( to \d+)?|\d+ (records?|more)|[\d.]+ s\b|#\d+/g, '')
      .match(/[\p{L}\p{N}_/@-]+/gu) ?? []
  )
}

/**
 * Returns the words of the lines in which the actual and the expected value of a failed assertion differ. If
 * the error compares no values, returns the words in its message that look like ids or paths.
 */
function suspectWords(error: unknown): string[] {
  const { actual, expected } = Object(error).matcherResult ?? Object(error)
  if (typeof actual === 'number') return []
  if (actual === undefined || typeof actual === 'boolean')
    return wordsOf(`${Object(error).message ?? ''}`).filter(word => /[\d/]/.test(word))
  const surplus = new Map<string, number>()
  for (const [side, sign] of [
    [actual, 1],
    [expected, -1],
  ]) {
    // Compare whole lines, so that a wrong value in a map also marks the key on the same line as suspect.
    const text =
      typeof side === 'string' ? side : inspect(side, { depth: 6, maxArrayLength: 10_000, compact: false })
    for (const line of text.split(/,?\n/)) surplus.set(line, (surplus.get(line) ?? 0) + sign)
  }
  return [...surplus].filter(([, count]) => count !== 0).flatMap(([line]) => wordsOf(line))
}
