import type { Output } from '../tool/output.ts'

/** Returns the width of a column with these values, at least `min`. */
export function columnWidth(min: number, values: Iterable<string>): number {
  let width = min
  for (const value of values) width = Math.max(width, value.length)
  return width
}

/** Pads cells to their widths and joins them with a space. A width of 0 adds no padding. */
export function row(widths: readonly number[], cells: readonly (string | number)[]): string {
  return `${cells.map((cell, i) => String(cell).padEnd(widths[i] ?? 0)).join(' ')}\n`
}

/** A column has a fixed width, or grows from `min` to its widest cell. A null cell is printed as `-`. */
type Column<Item> = [
  title: string,
  width: number | { min: number },
  cell: (item: Item) => string | number | null,
]

/** Prints an empty line, the titles and a row for each item; or the items as JSON. `false` leaves a column out. */
export function printTable<Item>(out: Output, items: readonly Item[], all: (Column<Item> | false)[]): void {
  const columns = all.filter(column => column !== false)
  const titles = columns.map(([title]) => title)
  const rows = items.map(item => columns.map(([, , cell]) => `${cell(item) ?? '-'}`))
  const cellsAt = (i: number) => rows.map(cells => cells[i]!)
  const widths = columns.map(([, width], i) =>
    typeof width === 'number' ? width : columnWidth(width.min, cellsAt(i)),
  )
  out.text(`\n${row(widths, titles)}`)
  for (const [i, item] of items.entries()) out.result(item, row(widths, rows[i]!))
}

/** Prints a table whose columns are as wide as their widest cell and are separated by tabs, as Apache's newer tools do. */
export function tabTable(
  out: Output,
  headings: readonly string[],
  rows: readonly { data: unknown; cells: readonly (string | number)[] }[],
): void {
  const widths = headings.map((heading, i) =>
    columnWidth(
      heading.length,
      rows.map(({ cells }) => String(cells[i])),
    ),
  )
  const line = (cells: readonly (string | number)[]) =>
    `${cells.map((cell, i) => `${String(cell).padEnd(widths[i]!)}\t`).join('')}\n`
  out.text(line(headings))
  for (const { data, cells } of rows) out.result(data, line(cells))
}
