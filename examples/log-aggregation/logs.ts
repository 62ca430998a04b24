// Counts log entries, and indexes warnings and errors by their words.
import { app, count, type Page, type RemoteTable, sum, summary, tumbling } from 'vivarium/streams'
import { type Entry, entries } from './entries.ts'

export const logs = app('log-search')
const all = logs.stream(entries)

const levels = summary({
  entries: count(),
  warnings: sum((entry: Entry) => Number(entry.level === 'warn')),
  errors: sum((entry: Entry) => Number(entry.level === 'error')),
})

/** The shipper uses the service as the key. */
export const totals = all.groupByKey().aggregate('totals', levels)

/** A shipper may be down for days, and its entries still count in the minute in which they were logged. */
export const perMinute = all
  .groupByKey()
  .window(tumbling('1m', { keep: '1d' }))
  .aggregate('per-minute', levels)

/** An inverted index. The keys of one word are adjacent, and sort from the newest entry to the oldest. */
export const index = all
  .filter(entry => entry.level !== 'info')
  .flatMap(entry =>
    termsOf(entry).map(
      word => [`${word} ${Number.MAX_SAFE_INTEGER - entry.atMs} ${entry.id}`, entry] as const,
    ),
  )
  .toTable('index', { expireAfter: '7d' })

/** Finds the newest warnings and errors that contain all words of a query. */
export async function search(
  table: Pick<RemoteTable<string, Entry>, 'page'>,
  query: string,
  limit = 10,
): Promise<Entry[]> {
  // The longest word is probably the rarest.
  const [longest = 'error', ...others] = wordsOf(query).sort((a, b) => b.length - a.length)
  const found: Entry[] = []
  let after: string | null = null
  do {
    const page: Page<string, Entry> = await table.page({ prefix: `${longest} `, after, limit: 100 })
    for (const { value } of page.entries)
      if (others.every(word => termsOf(value).includes(word))) found.push(value)
    after = page.next
  } while (after !== null && found.length < limit)
  return found.slice(0, limit)
}

function termsOf({ service, level, message }: Entry): string[] {
  return wordsOf(`${service} ${level} ${message}`).slice(0, 50)
}

function wordsOf(text: string): string[] {
  return [...new Set(text.toLowerCase().match(/[\p{L}\d]+/gu))]
}
