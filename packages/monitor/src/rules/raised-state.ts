import type { RaisedAlert } from '@vivarium/kafka-client/monitoring'
import { type Dictionary, dictionary } from './dictionary.ts'

export interface Raised extends Pick<RaisedAlert, 'name' | 'severity' | 'summary'> {
  labels: Record<string, string>
  /** The timestamp of its newest record. */
  writtenMs: number
  /** When it expires, in rule time. */
  untilMs: number
}

/** The saved state of the programs' alerts. */
export interface RaisedAlerts {
  /** By name and labels. */
  alerts: Dictionary<Raised>
  /** The next offset to read in each partition. */
  offsets: Record<number, number>
  /** Why the latest record was refused, and when it was written, in rule time. */
  refusal: { reason: string; atMs: number } | null
}

export function raisedAlertsFrom(saved?: RaisedAlerts): RaisedAlerts {
  return { offsets: {}, refusal: null, ...saved, alerts: dictionary(saved?.alerts) }
}
