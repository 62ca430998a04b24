import { crc32 } from 'node:zlib'
import { Chance } from '@vivarium/simulator/internal'
import { type FaultName, faultNames } from './options.ts'
import type { Step } from './step.ts'

/**
 * A fault and the point at which to inject it, such as "kill billing before its third OffsetCommit". The
 * point is a count (`nth`) rather than a time, so that it stays valid when a failing run is retried with
 * fewer faults.
 */
export interface PlannedFault {
  readonly name: FaultName
  /** A hash of the program, the operation and its phase (before or after), as computed by `siteOf`. */
  readonly site: string
  readonly nth: number
}

/**
 * All the inputs that determine a run. `formatSeed` turns a plan into the seed that a failure report shows.
 */
export interface Plan {
  /** The number that seeds the run's latencies and random numbers. */
  readonly number: number
  readonly faults: readonly PlannedFault[]
}

/**
 * A point in a program at which faults can be injected, such as "billing, before OffsetCommit". `count` is
 * the number of times that a run has reached this point.
 */
export interface Site {
  count: number
  readonly isWork: boolean
  /** The faults that can strike there. */
  readonly faults: readonly FaultName[]
}

export type Sites = ReadonlyMap<string, Site>
type SiteEntry = readonly [hash: string, site: Site]

/** Returns a short hash that identifies a fault injection site, such as "billing, before OffsetCommit". */
export function siteOf(program: string, { name, phase }: Step): string {
  return (crc32(`${program} ${name} ${phase}`) >>> 6).toString(36)
}

/**
 * A pace determines how long calls take in a run, and how quickly records arrive. Successive runs cycle
 * through these paces. Some bugs need a backlog of records, and other bugs need a steady flow, or work that
 * outlasts a rebalance. `callMs` is the longest latency of a wrapped call. `produceMs` is the time over which
 * `produce` spreads its records.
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

/**
 * Chooses the faults of each run. The first run has no faults. Each later run gets faults at requests,
 * responses and timers that occurred in an earlier run.
 */
export class Planner {
  /**
   * For each entry of `paces`, the fault injection sites that the most recent run at that pace has reached.
   */
  readonly #sites: Sites[] = []
  /** How many times each kind of fault has been planned at each injection site. */
  readonly #attempts = new Map<string, number>()

  learn({ number }: Plan, sites: Sites): void {
    this.#sites[number % paces.length] = sites
  }

  plan(number: number): Plan {
    const chance = new Chance(~number)
    const sites = [...(this.#sites[number % paces.length] ?? this.#sites[0] ?? [])]
    const possible = faultNames.filter(name => sites.some(([, { faults }]) => faults.includes(name)))
    if (possible.length === 0) return { number, faults: [] }
    // `shared` is a position in the run, in thousandths. Each fault is placed at that position with a
    // probability of 50%. Faults thus often come close together, so that one fault interrupts the recovery
    // from another.
    const shared = chance.below(1_000)
    const faults = Array.from({ length: chance.pick(faultCounts) }, () => {
      const name = weighted(chance, possible, fault => weights[fault])
      const fitting = sites.filter(([, { faults }]) => faults.includes(name))
      const drawn = weighted(chance, fitting, ([, { isWork }]) => (isWork ? workWeight : 1))
      const [site, { count }] = this.#takeLeastTried(name, drawn, fitting)
      const permille = chance.happens(0.5) ? shared : chance.below(1_000)
      return { name, site, nth: 1 + Math.floor((count * permille) / 1_000) }
    })
    return { number, faults }
  }

  /**
   * Chooses the site at which to inject a fault. Returns the randomly drawn site, unless this kind of fault
   * has been tried less often at another of the program's operations. With random draws alone, a hundred runs
   * would leave some combinations untried, such as a kill before a Produce request.
   */
  #takeLeastTried(name: FaultName, drawn: SiteEntry, fitting: readonly SiteEntry[]): SiteEntry {
    const keyOf = ([site]: SiteEntry) => `${name} ${site}`
    const attemptsAt = (entry: SiteEntry) => this.#attempts.get(keyOf(entry)) ?? 0
    let chosen = drawn
    for (const entry of fitting.filter(([, { isWork }]) => isWork))
      if (attemptsAt(entry) < attemptsAt(chosen)) chosen = entry
    this.#attempts.set(keyOf(chosen), attemptsAt(chosen) + 1)
    return chosen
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
 * Yields the plans to try when simplifying a failure. Each plan has a proper subset of the failing plan's
 * faults, and the smallest subsets come first. Each non-empty subset is tried with three random seeds,
 * because a run with fewer faults may fail only with a different timing.
 */
export function* simplerPlans({ number, faults }: Plan): Generator<Plan> {
  const subsets = Array.from({ length: 2 ** faults.length - 1 }, (_, bits) =>
    faults.filter((_, index) => bits & (1 << index)),
  )
  for (const subset of subsets.sort((a, b) => a.length - b.length))
    for (let variant = 0; variant < (subset.length === 0 ? 1 : 3); variant++)
      yield { number: number + variant * paces.length, faults: subset }
}
