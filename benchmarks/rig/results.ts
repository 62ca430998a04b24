import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { cpus, release, totalmem } from 'node:os'
import Table from 'cli-table3'
import { type Cells, ratioTitleOf } from './results-page.ts'
import { titleOf } from './sides.ts'
import { type Estimate, estimateMean, estimateRatio, verdictOf } from './statistics.ts'

/** One measured value of one round. */
export interface Figure {
  workload: string
  unit: string
  /** True for throughput, false for time and memory. */
  isMoreBetter: boolean
  value: number
}

/** A value of which more is better. */
export function more(workload: string, unit: string, value: number): Figure {
  return { workload, unit, isMoreBetter: true, value }
}

/** A value of which less is better. */
export function less(workload: string, unit: string, value: number): Figure {
  return { workload, unit, isMoreBetter: false, value }
}

export interface Row {
  readonly workload: string
  readonly unit: string
  readonly isMoreBetter: boolean
  /** The value of each round, by the name of the side. `ours` is Vivarium. */
  readonly samples: Readonly<Record<string, readonly number[]>>
}

/** Vivarium's value divided by another side's. Null if that side has no value, or a value is 0. */
function ratioTo(side: string, { samples }: Row): Estimate | null {
  const theirs = samples[side]
  return theirs === undefined ? null : estimateRatio(samples.ours!, theirs)
}

export function withoutBaseline({ samples: { baseline: _, ...samples }, ...row }: Row): Row {
  return { ...row, samples }
}

/** Names each row whose interval shows a loss against the baseline. */
export function lossesToBaseline(rows: readonly Row[]): string[] {
  return rows.flatMap(row => {
    const ratio = ratioTo('baseline', row)
    const isLoss = ratio !== null && verdictOf(ratio, row.isMoreBetter) === 'loss'
    return isLoss ? [`${row.workload}: ${withInterval(ratio, times, 'x')}`] : []
  })
}

export function asTable(rows: readonly Row[]): string {
  const all = asCells(rows)
  const head = Object.keys(all[0]!)
  const table = new Table({
    head,
    colAligns: head.map(title => (['workload', 'unit', 'better is'].includes(title) ? 'left' : 'right')),
    style: { head: [], border: [] },
  })
  table.push(...all.map(Object.values))
  return table.toString()
}

/** The rows as tables show them. Each other side has one column for its value, and one for the ratio. */
export function asCells(rows: readonly Row[]): Cells[] {
  const others = [...new Set(rows.flatMap(othersOf))]
  return rows.map(row => {
    const own = estimateMean(row.samples.ours!)
    const columns = others.flatMap(side => [
      [titleOf(side), side in row.samples ? short(estimateMean(row.samples[side]!).value) : ''],
      [ratioTitleOf(side), ratioCell(side, row)],
    ])
    return {
      workload: row.workload,
      unit: row.unit,
      [titleOf('ours')]: othersOf(row).length === 0 ? withInterval(own, short) : short(own.value),
      ...Object.fromEntries(columns),
      rounds: String(row.samples.ours!.length),
      'better is': row.isMoreBetter ? 'more' : 'less',
    }
  })
}

/** A row for `--json`: the samples, each side's mean under the side's name, and the ratios. */
export function asJson(row: Row): object {
  const means = Object.entries(row.samples).map(([side, values]) => [side, estimateMean(values).value])
  const ratios = othersOf(row).map(side => {
    const ratio = ratioTo(side, row)
    return [side, ratio && { ...ratio, verdict: verdictOf(ratio, row.isMoreBetter) }]
  })
  return { ...row, ...Object.fromEntries(means), ratios: Object.fromEntries(ratios) }
}

function othersOf({ samples }: Row): string[] {
  return Object.keys(samples).filter(side => side !== 'ours')
}

/** The last commit that changed the sources, and the machine. Throws if they have uncommitted changes. */
export function origin(): string {
  const git = (...args: string[]) =>
    execFileSync('git', [...args, '--', 'packages/*/src/*'], { encoding: 'utf8' }).trim()
  if (git('status', '--porcelain') !== '')
    throw new Error('saved figures must belong to a commit. Fix: commit your changes first')
  return `the sources of commit ${git('log', '-1', '--abbrev=8', '--format=%h')}, on ${machine()}`
}

export function machine(): string {
  const java = execFileSync('sh', ['-c', 'java -version 2>&1 | head -1'], { encoding: 'utf8' }).trim()
  const memory = (totalmem() / 2 ** 30).toFixed(0)
  const congestionControl = readFileSync('/proc/sys/net/ipv4/tcp_congestion_control', 'utf8').trim()
  return `${cpus().length} cores (${cpus()[0]!.model.trim()}), ${memory} GiB, Linux ${release()}, TCP with ${congestionControl}; Node ${process.versions.node}; ${java}; Apache ZooKeeper 3.9.7, Apache Kafka 3.9.2 and 4.4.0`
}

/** For example "1.04x (0.97–1.08) tie". A win has no label. */
function ratioCell(side: string, row: Row): string {
  const ratio = ratioTo(side, row)
  if (ratio === null) return ''
  const verdict = verdictOf(ratio, row.isMoreBetter)
  return withInterval(ratio, times, 'x') + (verdict === 'tie' || verdict === 'loss' ? ` ${verdict}` : '')
}

function withInterval({ value, interval }: Estimate, format: (value: number) => string, unit = ''): string {
  const range = interval === null ? '' : ` (${format(interval.low)}–${format(interval.high)})`
  return `${format(value)}${unit}${range}`
}

function times(ratio: number): string {
  return ratio.toFixed(ratio < 0.1 ? 3 : 2)
}

function short(value: number): string {
  if (value >= 1000) return Math.round(value).toLocaleString('en')
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3)
}
