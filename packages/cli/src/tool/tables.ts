// Formats tables. In a terminal, all commands use the same layout. Piped output keeps a stable layout for
// scripts: Apache's tools use Apache's layout (kafka-tools/table.ts), and Vivarium's own commands use a table
// with borders.
import { relative } from 'node:path'
import { styleText } from 'node:util'
import Table from 'cli-table3'
import type { CommandIo } from '../io.ts'

/**
 * In a terminal, shows a path below the working directory as a relative path. Piped output, which programs
 * may read, always gets the full path.
 */
export function shownPath(path: string, { isTty }: CommandIo): string {
  const fromHere = relative(process.cwd(), path)
  return isTty && !fromHere.startsWith('..') ? fromHere : path
}

export type Row = readonly (string | number)[]

/** Formats a table of one of Vivarium's own commands. */
export function ownTable(headings: readonly string[], rows: readonly Row[], io: CommandIo): string {
  if (io.isTty) return terminalTable(headings, rows, io.stdout)
  const table = new Table({ head: [...headings], style: { head: [], border: [] } })
  for (const row of rows) table.push(row.map(String))
  return `${table.toString()}\n`
}

/**
 * Formats a table with bold capital headings and two spaces between the columns. If the table is too wide for
 * the terminal, each cell of the last column is printed below its row, because that column holds the longest
 * texts.
 */
export function terminalTable(
  headings: readonly string[],
  rows: readonly Row[],
  terminal: NodeJS.WritableStream,
): string {
  const { columns = Infinity } = terminal as Partial<NodeJS.WriteStream>
  const cells = [headings.map(heading => heading.toUpperCase()), ...rows.map(row => row.map(printable))]
  let lines = aligned(cells)
  if (headings.length > 1 && columns > 0 && lines.some(line => line.length > columns)) {
    const short = aligned(cells.map(row => row.slice(0, -1)))
    lines = short.map((line, index) => (index === 0 ? line : `${line}\n    ${cells[index]!.at(-1)}`))
  }
  return lines.map((line, index) => `${index === 0 ? styleText('bold', line) : line}\n`).join('')
}

function aligned(rows: readonly (readonly string[])[]): string[] {
  const widths = rows[0]!.map((_, column) => rows.reduce((max, row) => Math.max(max, row[column]!.length), 0))
  return rows.map(row =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join('  ')
      .trimEnd(),
  )
}

/**
 * Escapes control characters. Names and messages come from clients, and must not be able to move the cursor
 * or change the terminal's settings.
 */
export function printable(text: string | number): string {
  return String(text).replace(
    /[^\P{Cc}\t]/gu,
    sign => `\\x${sign.charCodeAt(0).toString(16).padStart(2, '0')}`,
  )
}
