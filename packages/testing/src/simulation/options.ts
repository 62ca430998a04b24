import { inspect } from 'node:util'
import { nearest } from '@vivarium/platform'
import type { Settings } from '../embedded-server.ts'

export const faultNames = [
  'kill',
  'restart',
  'pause',
  'disconnect',
  'duplicate',
  'failover',
  'dropResponse',
  'error',
  'delay',
] as const

export type FaultName = (typeof faultNames)[number]

/** The faults that affect a call of a wrapped object instead of the calling process. */
export const callFaults = ['dropResponse', 'error', 'delay'] as const

export type CallFault = (typeof callFaults)[number]

export interface SimulationOptions {
  /** How many Kafka brokers to simulate. Default: 3; with 0 there is only ZooKeeper. */
  brokers?: number
  /** How many ZooKeeper servers to simulate. Default: 1. */
  servers?: number
  /** Additional settings for every broker, as in `server.properties`. */
  brokerSettings?: Settings
  /** Additional settings for every ZooKeeper server, as in `zoo.cfg`. */
  serverSettings?: Settings
  /** How many times to run the test, each time with different faults. Default: 100. */
  runs?: number
  /** The kinds of faults that may strike. Default: all. */
  faults?: readonly FaultName[]
  /**
   * The seed from a failure report. Replays only that run, and prints the programs' output. Default: the
   * variable VIVARIUM_SEED.
   */
  seed?: string | undefined
  /**
   * Whether the timeline of a failure shows the events that concern the failure, or all events. Default: the
   * variable VIVARIUM_TIMELINE, or `relevant`.
   */
  timeline?: 'relevant' | 'full'
}

export type CheckedOptions = Required<SimulationOptions>

export function checkOptions(options: SimulationOptions): CheckedOptions {
  const known = [
    'brokers',
    'servers',
    'brokerSettings',
    'serverSettings',
    'runs',
    'faults',
    'seed',
    'timeline',
  ]
  checkNames('simulate: unknown option', Object.keys(options), known)
  const { brokers = 3, servers = 1, runs = 100, faults = faultNames } = options
  const { brokerSettings = {}, serverSettings = {}, seed = process.env.VIVARIUM_SEED || undefined } = options
  checkInteger('simulate: brokers', brokers, 0, 20)
  checkInteger('simulate: servers', servers, 1, 9)
  checkInteger('simulate: runs', runs, 1)
  checkNames('simulate: unknown fault', faults, faultNames)
  const { timeline = (process.env.VIVARIUM_TIMELINE || 'relevant') as CheckedOptions['timeline'] } = options
  checkNames('simulate: unknown timeline', [timeline], ['relevant', 'full'])
  return { brokers, servers, runs, faults, brokerSettings, serverSettings, seed, timeline }
}

export function checkInteger(what: string, value: number, min: number, max = 2 ** 31 - 1): void {
  if (!Number.isInteger(value) || value < min || value > max)
    throw new RangeError(`${what} must be an integer from ${min} to ${max}, but is ${inspect(value)}`)
}

export function checkNames(problem: string, names: readonly string[], known: readonly string[]): void {
  if (!Array.isArray(names)) throw new TypeError(`${problem} ${inspect(names)}: pass an array of names`)
  const unknown = names.find(name => !known.includes(name))
  if (unknown === undefined) return
  throw new TypeError(
    `${problem} ${inspect(unknown)}: use ${nearest(`${unknown}`, known) ?? known.join(', ')}`,
  )
}
