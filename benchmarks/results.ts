import { execFileSync } from 'node:child_process'
import { cpus, release, totalmem } from 'node:os'
import Table from 'cli-table3'
import type { Cells } from './results-page.ts'

export const defaultWarmUpSeconds = 240

/** Options of a suite. */
export interface Options {
  rounds: number
  /** Measures only the workloads whose name contains this text, or one of several between `|`. */
  only: string
  /** Sizes of state for the streams suite, in MB. */
  stateMb?: readonly number[]
  /** Longest warm-up of a side for one load of the kafka suite. */
  warmUpSeconds?: number
  /** Number of partitions for the rows "many partitions". */
  partitions?: number
}

/** Whether a workload's name contains one of the texts in `only`, regardless of case. */
export function isNamed(workload: string, only: string): boolean {
  return only.split('|').some(text => workload.toLowerCase().includes(text.toLowerCase()))
}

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

/** Measured sides by name. `ours` is Vivarium. Not every side needs to have every workload. */
export type Figures = Readonly<Record<string, readonly Figure[]>>

export interface Row {
  workload: string
  unit: string
  /** The median of each side. */
  values: Readonly<Record<string, number>>
  /** Vivarium's median divided by the best other side's. NaN if only Vivarium was measured. */
  ratio: number
  /** The same for each round. */
  ratios: readonly number[]
  /** Vivarium's value in each round. */
  rounds: readonly number[]
  isMoreBetter: boolean
}

const titles: Readonly<Record<string, string>> = { ours: 'Vivarium', apache: 'Apache' }
/** Shown for comparison, but not as a competitor of programs in JavaScript, because it is written in C. */
const yardstick = 'librdkafka'

/** The medians of all rounds, one row per workload, in the order of measurement. */
export function summarise(figures: Figures): Row[] {
  const names = [...new Set(figures.ours!.map(({ workload }) => workload))]
  return names.map(workload => {
    const sides = Object.entries(figures)
      .map(([side, list]) => [side, list.filter(figure => figure.workload === workload)] as const)
      .filter(([, list]) => list.length > 0)
    const { unit, isMoreBetter } = sides[0]![1][0]!
    const rivals = sides.filter(([side]) => side !== 'ours' && side !== yardstick)
    const best = isMoreBetter ? Math.max : Math.min
    const ratios = Object.fromEntries(sides).ours!.map(
      ({ value }, round) => value / best(...rivals.map(([, list]) => list[round]!.value)),
    )
    const values = Object.fromEntries(
      sides.map(([side, list]) => [side, median(list.map(({ value }) => value))]),
    )
    return {
      workload,
      unit,
      values,
      ratio: rivals.length === 0 ? Number.NaN : values.ours! / best(...rivals.map(([side]) => values[side]!)),
      ratios,
      rounds: sides[0]![1].map(({ value }) => value),
      isMoreBetter,
    }
  })
}

export function median(figures: readonly number[]): number {
  const values = figures.toSorted((a, b) => a - b)
  const middle = values.length >> 1
  return values.length % 2 === 1 ? values[middle]! : (values[middle - 1]! + values[middle]!) / 2
}

export function asTable(rows: readonly Row[]): string {
  const sides = sidesOf(rows)
  const table = new Table({
    head: ['workload', 'unit', ...sides.map(titleOf), 'ratio', 'better is'],
    colAligns: ['left', 'left', ...sides.map(() => 'right' as const), 'right', 'left'],
    style: { head: [], border: [] },
  })
  for (const row of rows) table.push(cells(row, sides))
  return table.toString()
}

function sidesOf(rows: readonly Row[]): string[] {
  return [...new Set(rows.flatMap(({ values }) => Object.keys(values)))]
}

function titleOf(side: string): string {
  return titles[side] ?? side
}

/** The rows as results.md shows them. */
export function asCells(rows: readonly Row[]): Cells[] {
  const sides = sidesOf(rows)
  const columns = ['workload', 'unit', ...sides.map(titleOf), 'ratio', 'better is']
  return rows.map(row => Object.fromEntries(cells(row, sides).map((cell, i) => [columns[i]!, cell])))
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
  return `${cpus().length} cores (${cpus()[0]!.model.trim()}), ${memory} GiB, Linux ${release()}; Node ${process.versions.node}; ${java}; Apache ZooKeeper 3.9.3, Apache Kafka 3.9.1`
}

function cells(
  { workload, unit, values, ratio, ratios, rounds, isMoreBetter }: Row,
  sides: readonly string[],
): string[] {
  const columns = sides.map(side => (values[side] === undefined ? '' : short(values[side])))
  const spread = (all: readonly number[], format: (value: number) => string) =>
    all.length > 1 ? ` (${format(Math.min(...all))}–${format(Math.max(...all))})` : ''
  const times = Number.isFinite(ratio) ? `${ratio.toFixed(2)}x${spread(ratios, one => one.toFixed(2))}` : ''
  if (times === '') columns[0] += spread(rounds, short)
  return [workload, unit, ...columns, times, isMoreBetter ? 'more' : 'less']
}

function short(value: number): string {
  if (value >= 1000) return Math.round(value).toLocaleString('en')
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3)
}
