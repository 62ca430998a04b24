import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { EntryAssembler } from '../src/collect/entry-assembler.ts'
import { parseLogLine, templateOf } from '../src/collect/log-line.ts'
import type { LogRecord } from '../src/records.ts'

/**
 * Entries that Apache ZooKeeper 3.9.3 logged when a test provoked them, by the name of the pattern. `tools/interop` records
 * them.
 */
export const recordedFile = fileURLToPath(new URL('./apache-zookeeper-lines.json', import.meta.url))

export const recordedLines: Readonly<Record<string, string>> = JSON.parse(readFileSync(recordedFile, 'utf8'))

/** The entries of a log, each with its own text. */
export function entriesIn(log: string): { text: string; record: LogRecord }[] {
  const assembler = new EntryAssembler(0)
  const entries = [...assembler.push(Buffer.from(`${log.trimEnd()}\n`)), ...assembler.finish()]
  return entries.flatMap(({ head, more }) => {
    const parsed = parseLogLine(head)
    if (parsed === null) return []
    const source = { kind: 'file' as const, file: 'zookeeper.log', offset: 0 }
    const stack = more.length === 0 ? {} : { stack: more.join('\n') }
    const record = {
      ...parsed,
      ts: parsed.writtenMs,
      ...templateOf(parsed.message),
      ...stack,
      server: 'server-2',
      cluster: 'c',
      source,
    }
    return [{ text: [head, ...more].join('\n'), record }]
  })
}

/** An entry of Apache's server. Its time and server are those of the test. */
export function recordedEntry(pattern: string): Partial<LogRecord> {
  const { message, level, stack } = entriesIn(recordedLines[pattern] ?? '')[0]!.record
  return { message, level, ...(stack === undefined ? {} : { stack }) }
}
