import { relative } from 'node:path'
import { stripVTControlCharacters, styleText } from 'node:util'
import Table from 'cli-table3'
import type { CommandIo } from './io.ts'

/** Shortens a path relative to the working directory for users. Programs that read the output get the whole path. */
export function shownPath(path: string, { isTty }: CommandIo): string {
  const fromHere = relative(process.cwd(), path)
  return isTty && !fromHere.startsWith('..') ? fromHere : path
}

type Row = readonly (string | number)[]

/**
 * Formats a human-readable table. In a terminal that is too narrow for the borders, it has none; if it is still too wide, the last
 * column, which holds the longest texts, moves to separate lines.
 */
export function peopleTable(headings: readonly string[], rows: readonly Row[], io: CommandIo): string {
  const { columns = Infinity } = io.stdout as Partial<NodeJS.WriteStream>
  const fits = (text: string) =>
    text.split('\n').every(line => stripVTControlCharacters(line).length <= columns)
  const table = bordered(headings, rows, io)
  if (fits(table)) return table
  const plain = aligned([headings, ...rows], io)
  if (fits(plain.join(''))) return plain.join('')
  const short = aligned(
    [headings, ...rows].map(row => row.slice(0, -1)),
    io,
  )
  return short.map((line, index) => (index === 0 ? line : `${line}    ${rows[index - 1]!.at(-1)}\n`)).join('')
}

function bordered(headings: readonly string[], rows: readonly Row[], { isTty }: CommandIo): string {
  const style = isTty ? { head: ['bold'] } : { head: [], border: [] }
  const table = new Table({ head: [...headings], style })
  for (const row of rows) table.push(row.map(String))
  return `${table.toString()}\n`
}

/** Lines with two spaces between the columns. The first one has the headings. */
function aligned(rows: readonly Row[], { isTty }: CommandIo): string[] {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map(row => String(row[column]).length)))
  return rows.map((row, index) => {
    const line = row
      .map((cell, column) => String(cell).padEnd(widths[column]!))
      .join('  ')
      .trimEnd()
    return `${isTty && index === 0 ? styleText('bold', line) : line}\n`
  })
}
