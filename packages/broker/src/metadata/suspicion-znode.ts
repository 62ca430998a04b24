import { integer, integers, parseObject, ZnodeError } from './zookeeper-layout.ts'

/**
 * The content of the znode that records whether a broker is suspected of having failed, because it refuses
 * connections or misses heartbeats. The znode is a Vivarium extension, which Apache's brokers never read.
 *
 *     cleared ──► suspected ──► fenced    final for this broker epoch
 *        ▲            │
 *        └──────── refuted                the broker is alive, and cannot be suspected for a while
 *
 * Every change is conditional on the znode's version, so a suspicion ends either fenced or refuted, never
 * both. The znode is never deleted, so no version occurs twice.
 */
export interface Suspicion {
  /**
   * The broker epoch that is suspected. The suspicion does not apply to any other epoch of the same broker.
   */
  readonly brokerEpoch: number
  readonly state: (typeof states)[number]
  /** The brokers that have observed the suspected failure. */
  readonly observers: readonly number[]
}

const states = ['cleared', 'suspected', 'refuted', 'fenced'] as const

/** Exists once a broker has been suspected. */
export const suspicionsPath = '/brokers/suspicions'

export function suspicionPath(broker: number): string {
  return `${suspicionsPath}/${broker}`
}

export function writeSuspicion({ brokerEpoch, state, observers }: Suspicion): string {
  return JSON.stringify({ version: 1, broker_epoch: brokerEpoch, state, observers })
}

export function readSuspicion(broker: number, data: Buffer | null): Suspicion {
  const path = suspicionPath(broker)
  const json = parseObject(path, data)
  const state = states.find(name => name === json.state)
  if (state === undefined) throw new ZnodeError(path, `has the unknown state ${String(json.state)}`)
  return {
    brokerEpoch: integer(path, json, 'broker_epoch'),
    state,
    observers: integers(path, json, 'observers'),
  }
}
