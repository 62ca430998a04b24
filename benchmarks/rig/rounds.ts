/**
 * Measures a workload in paired rounds. Every suite uses this module.
 *
 * In a round, each side takes one turn. The turns are short and close together, because a shared machine may
 * be twice as fast a minute later. The rounds go on until all confidence intervals of the workload are narrow,
 * or until its time limit. The verdict never decides when to stop, because that would produce false wins.
 */
import { execFileSync } from 'node:child_process'
import type { Figure, Row } from './results.ts'
import { estimateMean, estimateRatio, isNarrow } from './statistics.ts'

export interface Limits {
  /** A fixed number of rounds, which overrides the other limits. */
  readonly rounds?: number
  /** The widest interval that counts as narrow: 0.05 means ±5 %. */
  readonly precision: number
  /** Time for the rounds of one workload, without its setup and warm-up. */
  readonly seconds: number
}

export const defaultLimits = { precision: 0.05, seconds: 60 } as const satisfies Limits
/** A comparison gets these rounds even beyond its time limit. With two, an interval spans 25 standard errors. */
export const minComparedRounds = 3
/** Fewer rounds agree by chance too often, so their narrow interval does not end a measurement. */
const minNarrowRounds = 5

/** Measures one side once. It must return the same rows in every round. */
export type Turn = (round: number) => Promise<readonly Figure[]>

/** `turns` has an entry for each side, by name. Rows that the side `ours` lacks are dropped. */
export async function inRounds(
  limits: Limits,
  turns: Readonly<Record<string, Turn>>,
  nowMs = () => performance.now(),
): Promise<Row[]> {
  const sides = Object.keys(turns)
  const figures = new Map<string, Figure[]>(sides.map(side => [side, []]))
  const startedMs = nowMs()
  for (let round = 0; ; round++) {
    for (const side of orderOf(sides, round)) figures.get(side)!.push(...(await turns[side]!(round)))
    const rows = rowsOf(figures)
    const progress = { rounds: round + 1, seconds: (nowMs() - startedMs) / 1000, sides: sides.length }
    if (isDone(rows, progress, limits)) return rows
  }
}

/**
 * Builds the turns of `inRounds` from a list of sides, or of their running servers. Each turn begins with no
 * dirty pages, because a side that syncs would otherwise wait for what the previous side left unwritten.
 */
export function turnsOf<T extends { readonly name: string }>(
  sides: readonly T[],
  turn: (side: T, round: number) => ReturnType<Turn>,
): Record<string, Turn> {
  const turnOf = (side: T) => (round: number) => {
    execFileSync('sync')
    return turn(side, round)
  }
  return Object.fromEntries(sides.map(side => [side.name, turnOf(side)]))
}

/**
 * The order of the turns in a round, from a balanced Latin square (a Williams design). Each side is first
 * equally often, and follows each other side equally often. That matters because a turn leaves work behind,
 * such as garbage to collect.
 */
export function orderOf<T>(sides: readonly T[], round: number): T[] {
  const count = sides.length
  // With an odd number of sides, only a square and its mirror image together are balanced.
  const needsMirror = count % 2 === 1
  const shift = needsMirror ? round >> 1 : round
  // The first round has the order 0, 1, count − 1, 2, count − 2 …
  const order = sides.map((_, i) => sides[(shift + (i % 2 === 1 ? (i + 1) / 2 : count - i / 2)) % count]!)
  return needsMirror && round % 2 === 1 ? order.toReversed() : order
}

function isDone(
  rows: readonly Row[],
  { rounds, seconds, sides }: { rounds: number; seconds: number; sides: number },
  limits: Limits,
): boolean {
  if (limits.rounds !== undefined) return rounds >= limits.rounds
  if (sides > 1 && rounds < minComparedRounds) return false
  const wouldOverrun = seconds + seconds / rounds > limits.seconds
  if (wouldOverrun) return true
  const estimates = rows.flatMap(({ samples: { ours, ...others } }) =>
    sides === 1 ? [estimateMean(ours!)] : Object.values(others).map(theirs => estimateRatio(ours!, theirs)),
  )
  // Further rounds cannot give an interval to a row that has a value of 0.
  return (
    rounds >= minNarrowRounds && estimates.every(one => !one?.interval || isNarrow(one, limits.precision))
  )
}

function rowsOf(figures: ReadonlyMap<string, readonly Figure[]>): Row[] {
  const distinct = new Map(figures.get('ours')!.map(figure => [figure.workload, figure]))
  return [...distinct.values()].map(({ workload, unit, isMoreBetter }) => {
    const samples = [...figures]
      .map(
        ([side, all]) => [side, all.filter(one => one.workload === workload).map(one => one.value)] as const,
      )
      .filter(([, values]) => values.length > 0)
    return { workload, unit, isMoreBetter, samples: Object.fromEntries(samples) }
  })
}
