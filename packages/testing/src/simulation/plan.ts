import { crc32 } from 'node:zlib'
import { Chance } from '@vivarium/simulator/internal'
import { type FaultName, faultNames } from './options.ts'
import type { Step } from './step.ts'

/** A fault that strikes at the `nth` step of a kind. It names no time, so that it still fits when other faults are removed. */
export interface PlannedFault {
  readonly name: FaultName
  /** The result of `siteOf`. */
  readonly site: string
  readonly nth: number
}

/** Everything that decides a run. Its text is the seed that users see. */
export interface Plan {
  /** The seed of latencies and random numbers. */
  readonly number: number
  readonly faults: readonly PlannedFault[]
}

/** The steps of one kind in a run. */
export interface Site {
  count: number
  readonly isWork: boolean
  /** The faults that can strike there. */
  readonly faults: readonly FaultName[]
}

export type Sites = ReadonlyMap<string, Site>

/** Identifies the steps of a program that have the same name and phase. */
export function siteOf(program: string, { name, phase }: Step): string {
  return (crc32(`${program} ${name} ${phase}`) >>> 6).toString(36)
}

/**
 * Successive runs cycle through these paces. Some bugs need a backlog of records, and other bugs need a
 * steady flow, or work that outlasts a rebalance.
 * `callMs`: longest latency of a wrapped call. `produceMs`: time over which `produce` spreads its records.
 */
const paces = [
  { callMs: 4, produceMs: 0 },
  { callMs: 20, produceMs: 2_000 },
  { callMs: 100, produceMs: 0 },
  { callMs: 50, produceMs: 8_000 },
] as const

export function paceOf({ number }: Plan): (typeof paces)[number] {
  return paces[number % paces.length]!
}

export function formatSeed({ number, faults }: Plan): string {
  return [number, ...faults.map(({ name, site, nth }) => `${name}.${site}.${nth}`)].join('-')
}

export function parseSeed(seed: string): Plan {
  const pattern = new RegExp(`^\\d{1,9}(-(${faultNames.join('|')})\\.[0-9a-z]+\\.\\d+)*$`)
  if (!pattern.test(seed))
    throw new TypeError(`simulate: '${seed}' is not a seed. Copy it from the message of a failure`)
  const [number, ...faults] = `${seed}`.split('-').map(part => part.split('.'))
  return {
    number: Number(number),
    faults: faults.map(([name, site, nth]) => ({ name: name as FaultName, site: site!, nth: Number(nth) })),
  }
}

/** Relative frequencies of the faults. */
const weights: Readonly<Record<FaultName, number>> = {
  kill: 5,
  restart: 2,
  pause: 3,
  disconnect: 2,
  duplicate: 2,
  failover: 2,
  dropResponse: 3,
  error: 2,
  delay: 2,
}
const workWeight = 30
const faultCounts = [1, 1, 1, 2, 2, 3]

/** Plans each run from the steps that earlier runs have taken. The first run has no faults. */
export class Planner {
  /** The steps of the latest run at each pace. */
  readonly #sites: Sites[] = []

  learn({ number }: Plan, sites: Sites): void {
    this.#sites[number % paces.length] = sites
  }

  plan(number: number): Plan {
    const chance = new Chance(~number)
    const sites = [...(this.#sites[number % paces.length] ?? this.#sites[0] ?? [])]
    const possible = faultNames.filter(name => sites.some(([, { faults }]) => faults.includes(name)))
    if (possible.length === 0) return { number, faults: [] }
    // Faults often strike close together, so that a fault interrupts the recovery from the previous fault.
    const shared = chance.below(1_000)
    const faults = Array.from({ length: chance.pick(faultCounts) }, () => {
      const name = weighted(chance, possible, one => weights[one])
      const fitting = sites.filter(([, { faults }]) => faults.includes(name))
      const [site, { count }] = weighted(chance, fitting, ([, { isWork }]) => (isWork ? workWeight : 1))
      const permille = chance.happens(0.5) ? shared : chance.below(1_000)
      return { name, site, nth: 1 + Math.floor((count * permille) / 1_000) }
    })
    return { number, faults }
  }
}

function weighted<T>(chance: Chance, items: readonly T[], weightOf: (item: T) => number): T {
  let left = chance.below(items.reduce((sum, item) => sum + weightOf(item), 0))
  return items.find(item => {
    left -= weightOf(item)
    return left < 0
  })!
}

/**
 * Lists the plans that have fewer faults than a failed plan, the smallest first. The remaining faults may
 * cause the failure only with a different timing.
 */
export function* simplerPlans({ number, faults }: Plan): Generator<Plan> {
  const subsets = Array.from({ length: 2 ** faults.length - 1 }, (_, bits) =>
    faults.filter((_, index) => bits & (1 << index)),
  )
  for (const subset of subsets.sort((a, b) => a.length - b.length))
    for (let variant = 0; variant < (subset.length === 0 ? 1 : 3); variant++)
      yield { number: number + variant * paces.length, faults: subset }
}
