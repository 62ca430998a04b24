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
