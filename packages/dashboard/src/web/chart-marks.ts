import { type Signal, signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { ClusterEvent } from '../api/history.ts'
import { api, ask, repeat } from './client.ts'
import { range } from './range.ts'

const liveEveryMs = 5_000
const lastHour = { from: '0', to: '0' }

const marks: Signal<readonly ClusterEvent[]> = signal([])
let polling: { key: string; charts: number; stop(): void } | null = null

/** Selects the events that concern a chart. */
export type Concern = (event: ClusterEvent) => boolean

export const lagRules = [
  'ConsumerStuck',
  'ConsumerFallingBehind',
  'ConsumerLag',
  'GroupEmpty',
  'OffsetRewound',
]

/** Selects the alerts of some rules, optionally only the alerts about one subject. */
export function alertsOf(rules: readonly string[], subject?: string): Concern {
  return event =>
    event.kind === 'alert' &&
    rules.includes(event.rule ?? '') &&
    (subject === undefined || event.subject === subject)
}

export function stopsAndStartsOf(names: readonly string[]): Concern {
  return ({ kind, subject = '' }) => (kind === 'down' || kind === 'restart') && names.includes(subject)
}

/** Returns the events in the selected time range. All charts on a page share one request. */
export function useMarks(): readonly ClusterEvent[] {
  const chosen = range.value
  const key = chosen?.key ?? ''
  useEffect(() => {
    if (polling?.key !== key) {
      const stop = repeat(chosen?.everyMs ?? liveEveryMs, async () => {
        // Errors are ignored here, because the request for the chart's data fails in the same way and
        // displays the error.
        const events = await ask(api.history.events.$get({ query: chosen?.bounds() ?? lastHour })).catch(
          () => null,
        )
        if (events !== null && polling?.key === key) marks.value = events
      })
      polling = { key, charts: 0, stop }
    }
    const own = polling
    own.charts++
    return () => {
      if (--own.charts > 0) return
      own.stop()
      if (polling === own) polling = null
    }
  }, [key])
  return marks.value
}
