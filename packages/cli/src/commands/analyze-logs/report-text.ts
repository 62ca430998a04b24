import type { DeadLetter, LogRecord } from '@vivarium/monitor'
import type { LogReport } from '@vivarium/monitor/internal/analysis'

const maxMessageLength = 140

const assumptions: Readonly<Record<LogReport['assumed'][number], string>> = {
  date: 'its timestamps have no date; the first entry is taken to be from around the time when the file was written',
  year: 'its timestamps have no year; the nearest year is assumed',
  order:
    'the order of day, month and year is ambiguous, and the nearest date is assumed; specify the order with --pattern',
  time: 'the log has entries without a timestamp; the rules count them as if they were written at the same moment',
}

/** Formats reports and log entries as text, and shows all timestamps in the given time zone. */
export class ReportText {
  readonly #format: Intl.DateTimeFormat

  /** Throws a RangeError if the time zone is unknown. */
  constructor(timeZone: string | undefined) {
    // The Swedish locale formats dates as ISO 8601 does.
    this.#format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' })
  }

  report(report: LogReport): string {
    const { name, entries, firstMs, lastMs, levels, withStack, unparsed, samples, templates } = report
    if (firstMs === null || lastMs === null) return ''
    const zone = this.#format.resolvedOptions().timeZone
    const counts = Object.entries(levels).map(([level, count]) => `${number(count)} ${level}`)
    const width = number(templates[0]?.count ?? 0).length
    const lines = [
      `${name}: ${entriesOf(entries)} from ${this.#time(firstMs)} to ${this.#time(lastMs)} (${zone})`,
      `  ${counts.join(', ')}; ${number(withStack)} with a stack trace or further lines; ${number(unparsed)} not understood`,
      '',
      'The first entry of each level, as it was parsed:',
      ...samples.map(record => `  ${this.#fields(record, short(record.message))}`),
      '',
      'Most frequent templates:',
      ...templates.map(
        ({ count, level, text }) => `  ${number(count).padStart(width)}  ${level.padEnd(5)}  ${short(text)}`,
      ),
      '',
      ...this.#alerts(report),
    ]
    return `${lines.map(printable).join('\n')}\n`
  }

  entry(record: LogRecord | DeadLetter): string {
    const text =
      'raw' in record
        ? `not understood: ${record.raw}`
        : [this.#fields(record, record.message), ...(record.stack === undefined ? [] : [record.stack])].join(
            '\n',
          )
    return `${text.split('\n').map(printable).join('\n    ')}\n`
  }

  #fields({ ts, level, thread, class: className }: LogRecord, message: string): string {
    return `${this.#time(ts)}  ${level.padEnd(5)}  thread=${thread || '-'}  class=${className || '-'}  message=${message}`
  }

  #alerts({ alerts, fired }: LogReport): string[] {
    const totals = Object.entries(fired)
    if (totals.length === 0) return ['No alert would have fired.']
    const unlisted =
      totals.reduce((sum, [, count]) => sum + count, 0) -
      alerts.filter(({ state }) => state === 'firing').length
    return [
      'Alerts:',
      ...alerts.map(
        ({ ts, state, rule, summary }) => `  ${this.#time(ts)}  ${state.padEnd(8)}  ${rule}: ${summary}`,
      ),
      ...(unlisted > 0 ? [`  and ${number(unlisted)} more`] : []),
      `These would have fired: ${totals.map(([rule, count]) => `${rule} ${count}`).join(', ')}.`,
    ]
  }

  #time(ms: number): string {
    return this.#format.format(ms)
  }
}

/**
 * Returns warnings about everything that the analysis has skipped or guessed. They are printed to standard
 * error.
 */
export function noticesOf(report: LogReport): string[] {
  const { name, entries, unparsed, unparsedSamples, guessed, mismatched, gc, assumed, uncounted } = report
  const notices: string[] = []
  const fix = "give the server's pattern with --pattern, and as logPattern in monitor.json"
  if (unparsed > 0) {
    const effect =
      entries === 0
        ? 'no entry was understood, so LogUnreadable would fire'
        : `${entriesOf(unparsed)} not understood`
    const examples = unparsedSamples.map(
      ({ offset, text }) => `\n  at byte ${offset}: ${printable(short(text))}`,
    )
    notices.push(`${effect}. If the server has written these lines, ${fix}:${examples.join('')}`)
  } else if (entries === 0 && gc === 0) notices.push('it is empty')
  if (gc > 0) notices.push(`skipped ${entriesOf(gc)} of the garbage collector`)
  if (mismatched > 0)
    notices.push(`--pattern does not match ${entriesOf(mismatched)}; the layout was recognised without it`)
  if (guessed > 0)
    notices.push(
      `the start of the message was guessed in ${entriesOf(guessed)}. If the fields are wrong, ${fix}`,
    )
  if (uncounted > 0)
    notices.push(`the log has too many message templates; the counts leave out ${entriesOf(uncounted)}`)
  notices.push(...assumed.map(part => assumptions[part]))
  return notices.map(notice => `${name}: ${notice}`)
}

const number = (count: number) => count.toLocaleString('en-US')
const entriesOf = (count: number) => `${number(count)} ${count === 1 ? 'entry' : 'entries'}`
const short = (text: string) =>
  text.length > maxMessageLength ? `${text.slice(0, maxMessageLength)}…` : text

/**
 * Makes log text safe to print. Clients can get their own text into a log, and control characters in that
 * text must not reach the terminal.
 */
function printable(text: string): string {
  return text.replace(/(?!\t)\p{Cc}/gu, '\uFFFD')
}
