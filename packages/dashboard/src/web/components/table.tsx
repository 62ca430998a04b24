import type { ComponentChildren } from 'preact'
import { href } from '../location.ts'
import { LongName } from './long-name.tsx'
import { Scroll } from './page.tsx'

type Column<Row> = [title: string, cell: (row: Row) => ComponentChildren, classes?: string]

export function Table<Row>(props: {
  /** If set, the table is wrapped in a horizontally scrolling region with this accessible name. */
  label?: string
  class?: string
  rows: readonly Row[]
  keyOf(row: NoInfer<Row>, index: number): string | number
  /**
   * The table's columns; `false` entries are skipped. The first column contains row headers, unless `isPlain`
   * is set.
   */
  columns: (Column<NoInfer<Row>> | false)[]
  isPlain?: boolean
  tooltipOf?(row: Row): string
}) {
  const { label, rows, keyOf, isPlain, tooltipOf } = props
  const columns = props.columns.filter(column => column !== false)
  const table = (
    <table class={props.class}>
      <thead>
        <tr>
          {/* Headings share the layout of their cells, but not their font. */}
          {columns.map(([title, , classes]) => (
            <th key={title} class={classes?.match(/number|wide/g)?.join(' ')}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={keyOf(row, index)}>
            {columns.map(([title, cell, classes], at) =>
              at === 0 && !isPlain ? (
                <th key={title} scope="row" title={tooltipOf?.(row)}>
                  {cell(row)}
                </th>
              ) : (
                <td key={title} class={classes}>
                  {cell(row)}
                </td>
              ),
            )}
          </tr>
        ))}
      </tbody>
    </table>
  )
  return label === undefined ? table : <Scroll label={label}>{table}</Scroll>
}

/** The main link of a table row. The `j` and `k` keys move the focus between these links. */
export function RowLink({ to, children }: { to: readonly string[]; children: ComponentChildren }) {
  return (
    <a href={href(to)} data-row>
      {children}
    </a>
  )
}

/** A `RowLink` for a name that may be too long for its column. */
export function NameLink({ to, name }: { to: readonly string[]; name: string }) {
  return (
    <a href={href(to)} title={name} aria-label={name} data-row>
      <LongName name={name} />
    </a>
  )
}
