import type { ClusterEvent } from '../../api/history.ts'
import type { Incident, LogEvent, TimelineEvent } from '../../api/incidents.ts'
import { count, counted, dateTime, time } from '../format.ts'
import { nowMs, seesLogs } from '../live.ts'
import { href } from '../location.ts'
import { between } from '../range.ts'
import { LogText } from './log-text.tsx'

const labels: Record<ClusterEvent['kind'], string> = {
  alert: 'Alert',
  resolved: 'Resolved',
  expired: 'Expired',
  down: 'Down',
  restart: 'Up',
  election: 'Election',
  config: 'Config',
}

/** Lists the key events of an incident. The remaining events are in a collapsed section. */
export function Timeline({ id, timeline, omitted, range }: Incident & { id: string }) {
  const others = timeline.filter(({ isKey }) => !isKey)
  return (
    <>
      <EventList events={timeline.filter(({ isKey }) => isKey)} id={id} />
      {others.length === 0 ? null : (
        <details class="other-events">
          <summary>{counted(others.length, 'other event')} of that time</summary>
          <EventList events={others} id={id} />
          {omitted === 0 ? null : <p class="soft">{count(omitted)} less relevant entries are left out.</p>}
        </details>
      )}
      {seesLogs.value ? (
        <p>
          <a href={href(['logs'], { order: 'time', ...between(range.from, range.to) })}>
            All logs of this time
          </a>
        </p>
      ) : null}
    </>
  )
}

/** Lists events in the order of time. The alert of the incident `id` is highlighted. */
export function EventList({ events, id }: { events: readonly TimelineEvent[]; id?: string }) {
  const isOneDay = new Set(events.map(({ ts }) => new Date(ts).toDateString())).size <= 1
  return (
    <ol class="timeline">
      {events.map(event => (
        <li
          key={
            event.kind === 'log'
              ? `${event.ts} ${event.server} ${event.message}`
              : `${event.ts} ${event.text}`
          }
          aria-current={event.kind === 'alert' && event.incident === id}
          class={event.kind === 'log' ? 'log' : `${event.kind} ${event.severity ?? ''}`}
        >
          <time dateTime={new Date(event.ts).toISOString()}>
            {isOneDay ? time(event.ts) : dateTime(event.ts, nowMs.peek())}
          </time>
          {event.kind === 'log' ? (
            <LogLine entry={event} isOpen={false} />
          ) : (
            <p>
              <b>{labels[event.kind]}</b>{' '}
              {event.kind !== 'alert' || event.incident === id ? (
                event.text
              ) : (
                <a href={href(['incidents', event.incident!])}>{event.text}</a>
              )}
            </p>
          )}
        </li>
      ))}
    </ol>
  )
}

/** A log entry with its server and level. */
export function LogLine({ entry, isOpen }: { entry: LogEvent; isOpen: boolean }) {
  return (
    <div class={isOpen ? 'log-line telling' : 'log-line'}>
      <span class="soft">
        {isOpen ? `${time(entry.ts)} ` : ''}
        {entry.server} <span class={`level ${entry.level}`}>{entry.level}</span>
        {entry.count > 1 ? ` ×${count(entry.count)}` : ''}
      </span>{' '}
      <LogText message={entry.message} stack={entry.stack} />
    </div>
  )
}
