import { counted } from '@vivarium/platform/internal/base'
import type { Activity } from './activity.ts'

interface Column<Row> {
  heading: string
  width: number
  cell: (row: Row) => string
}

/** Lines of the screen that are not rows of its tables. */
const fixedLines = 9

/** Formats an activity as lines of at most `columns` characters that fit into `rows` lines. */
export function screen(
  activity: Activity,
  time: string,
  { columns, rows }: { columns: number; rows: number },
): string[] {
  const { brokers, topics, groups } = activity
  const offline = topics.reduce((sum, topic) => sum + topic.offline, 0)
  const behind = topics.reduce((sum, topic) => sum + topic.underReplicated, 0)
  const health =
    offline > 0
      ? `${offline} partitions offline`
      : behind > 0
        ? `${behind} partitions under-replicated`
        : 'all in sync'
  const left = Math.max(4, rows - fixedLines - brokers.length)
  const groupRows = Math.min(groups.length, Math.ceil(left / 3))
  const lines = [
    `${time}  ${counted(brokers.length, 'broker')}, ${counted(topics.length, 'topic')}, ${counted(groups.length, 'group')}, ${health}   q quits`,
    '',
    ...table(
      columns,
      brokers,
      'BROKER',
      row => `${row.id}  ${row.address}${row.isController ? '  controller' : ''}`,
      [
        { heading: 'LEADS', width: 8, cell: row => String(row.leads) },
        { heading: 'IN/S', width: 9, cell: row => short(row.rate) },
      ],
    ),
    '',
    ...table(columns, topics.slice(0, left - groupRows), 'TOPIC', row => row.name, [
      { heading: 'PARTS', width: 8, cell: row => String(row.partitions) },
      { heading: 'RECORDS', width: 10, cell: row => short(row.records) },
      { heading: 'IN/S', width: 9, cell: row => short(row.rate) },
    ]),
    '',
    ...table(columns, groups.slice(0, groupRows), 'GROUP', row => row.id, [
      { heading: 'TOPICS', width: 8, cell: row => String(row.topics) },
      { heading: 'LAG', width: 10, cell: lagCell },
      { heading: 'READ/S', width: 9, cell: row => short(row.rate) },
    ]),
  ]
  return lines.map(line => line.slice(0, columns)).slice(0, rows)
}

function lagCell({ lag, isPartial }: Activity['groups'][number]): string {
  if (!isPartial) return short(lag)
  return lag === 0 ? 'unknown' : `>=${short(lag)}`
}

export function table<Row>(
  columns: number,
  rows: readonly Row[],
  heading: string,
  nameOf: (row: Row) => string,
  numbers: readonly Column<Row>[],
): string[] {
  const nameWidth = Math.min(60, columns - numbers.reduce((sum, { width }) => sum + width, 0))
  const fitted = (name: string) =>
    name.length > nameWidth ? `${name.slice(0, nameWidth - 1)}…` : name.padEnd(nameWidth)
  return [
    fitted(heading) + numbers.map(column => column.heading.padStart(column.width)).join(''),
    ...rows.map(
      row => fitted(nameOf(row)) + numbers.map(({ width, cell }) => cell(row).padStart(width)).join(''),
    ),
  ]
}

/** Formats a count in at most six characters, such as 950, 12.3k or 4.56M. */
export function short(value: number): string {
  for (const [size, unit] of [
    [1e9, 'G'],
    [1e6, 'M'],
    [1e4, 'k'],
  ] as const)
    if (value >= size) {
      const scaled = value / (unit === 'k' ? 1e3 : size)
      return `${scaled.toFixed(scaled < 10 ? 2 : scaled < 100 ? 1 : 0)}${unit}`
    }
  return value > 0 && value < 10 && !Number.isInteger(value) ? value.toFixed(1) : String(Math.round(value))
}
