import type { ClusterEvent } from '../../api/history.ts'
import { importantEvents } from '../../api/important-events.ts'
import { useMarks } from '../chart-marks.ts'
import { count, counted, dateTime, time } from '../format.ts'
import type { State } from '../health.ts'
import { nowMs } from '../live.ts'
import { range } from '../range.ts'
import { Mark } from './mark.tsx'
import { EventList } from './timeline.tsx'

/**
 * The width of a slot in the event strip. Events in the same slot share a mark, so that marks never overlap.
 */
const pixelsPerSlot = 32
const maxListed = 50
const worstFirst: readonly State[] = ['bad', 'warn', 'good', 'unknown']

function stateOf({ kind, severity }: ClusterEvent): State {
  if (kind === 'down') return 'bad'
  if (kind === 'restart' || kind === 'resolved') return 'good'
  if (kind !== 'alert') return 'unknown'
  return severity === 'critical' ? 'bad' : 'warn'
}

/**
 * Shows the alerts, restarts and elections in the charts' time range. The events appear in a strip that
 * expands into a list. `liveMs` is the length of the range if the user has not chosen a range. If `subject`
 * is given, only events about that subject are shown.
 */
export function EventStrip({ subject, liveMs }: { subject?: string | undefined; liveMs: number }) {
  const bounds = range.value?.bounds()
  const to = Number(bounds?.to ?? nowMs.peek())
  const from = Number(bounds?.from ?? to - liveMs)
  const events = useMarks().filter(
    event =>
      event.ts >= from && event.severity !== 'info' && (subject === undefined || event.subject === subject),
  )
  if (events.length === 0) return null
  const slots = Math.ceil(innerWidth / pixelsPerSlot)
  const bySlot = Map.groupBy(events, ({ ts }) =>
    Math.min(slots, Math.round(((ts - from) / (to - from)) * slots)),
  )
  return (
    <details class="event-strip">
      <summary>
        <b>{counted(events.length, 'event')}</b>
        <time class="wide">{dateTime(from, nowMs.peek())}</time>
        <span class="track" aria-hidden="true">
          {Array.from(bySlot, ([slot, near]) => (
            <span
              key={slot}
              style={{ left: `${(slot / slots) * 100}%` }}
              title={importantEvents(near, 5)
                .map(({ ts, text }) => `${time(ts)} ${text}`)
                .join('\n')}
            >
              <Mark state={worstFirst.find(state => near.some(event => stateOf(event) === state))!} />
            </span>
          ))}
        </span>
        <time>{bounds === undefined ? 'now' : dateTime(to, nowMs.peek())}</time>
      </summary>
      {events.length > maxListed ? (
        <p class="soft">{count(events.length - maxListed)} less important events are not listed.</p>
      ) : null}
      <EventList events={importantEvents(events, maxListed)} />
    </details>
  )
}
