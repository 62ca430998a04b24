import { episodeOf, plainSummary, subjectsOf } from '@vivarium/monitor/internal'
import { maxAlertChangesInRange, maxRecentAlertChanges } from '../../api/limits.ts'
import type { Brief } from '../../api/live.ts'
import { api, ask, useAnswer } from '../client.ts'
import { date, span, time } from '../format.ts'
import { live, nowMs, seesLogs } from '../live.ts'
import { href } from '../location.ts'
import { between, range } from '../range.ts'
import { Empty, Problem } from './page.tsx'

type Alert = Brief['alerts'][number]

const beforeMs = 2 * 60_000
const afterMs = 60_000
const newest = { from: '0', to: '0' }
const changesEveryMs = 30_000

/** Address of the log around the moment at which an alert began. */
export function logOf(alert: Alert): string {
  const { startsAt, firedAt } = alert
  const labels = subjectsOf(alert)
  const server = labels.server ?? labels.broker ?? labels.from
  const moment = between(startsAt - beforeMs, Math.max(startsAt, firedAt ?? 0) + afterMs)
  return href(['logs'], { ...(server !== undefined && { server }), order: 'time', ...moment })
}

/** The latest changes of alerts, newest first. The live state has only some of them. */
export function useAlertChanges(): readonly Alert[] {
  const { value: earlier } = useAnswer(
    'changes of alerts',
    () => ask(api.history.alerts.$get({ query: newest })),
    changesEveryMs,
  )
  const latest = live.value?.history ?? []
  const known = new Set(latest.map(({ id }) => id))
  return [...latest, ...(earlier ?? []).filter(({ id }) => !known.has(id))]
}

/**
 * Lists the alerts that fired in the chosen time, day by day, each with its duration and a link to its log.
 */
export function AlertHistory() {
  const chosen = range.value
  const { value: past, error } = useAnswer(
    `alerts ${chosen?.key}`,
    async () => (chosen === null ? null : ask(api.history.alerts.$get({ query: chosen.bounds() }))),
    chosen?.everyMs,
  )
  const latest = useAlertChanges()
  const changes = chosen === null ? latest : past
  if (changes === null) return <Problem text={error} />
  const ended = new Map(
    changes.filter(({ state }) => state === 'resolved').map(alert => [episodeOf(alert), alert]),
  )
  /** If the range extends to now, the history includes the end of every alert that has ended. */
  const reachesNow = chosen === null || chosen.everyMs > 0
  const fired = changes.filter(({ state }) => state === 'firing')
  const days = Map.groupBy(fired, ({ ts }) => date(ts, nowMs.value))
  const isCut = changes.length >= (chosen === null ? maxRecentAlertChanges : maxAlertChangesInRange)
  if (fired.length === 0 && !isCut)
    return (
      <Empty>
        {chosen === null ? (
          <p>No alert has fired in the last 30 days.</p>
        ) : (
          <p>No alert began to fire in that time.</p>
        )}
      </Empty>
    )
  const sections = [...days].map(([day, alerts]) => (
    <section key={day} class="day">
      <h3>{day}</h3>
      <table class="history">
        <tbody>
          {alerts.map(alert => {
            const end = ended.get(episodeOf(alert))
            const moment = <time dateTime={new Date(alert.ts).toISOString()}>{time(alert.ts)}</time>
            return (
              <tr key={alert.id}>
                <td>
                  {seesLogs.value ? (
                    <a href={logOf(alert)} title="The log of that moment">
                      {moment}
                    </a>
                  ) : (
                    moment
                  )}
                </td>
                <th scope="row">{alert.rule}</th>
                <td class="summary">
                  <a href={href(['incidents', episodeOf(alert)])}>{plainSummary(alert)}</a>
                </td>
                <td class="number soft">
                  {end !== undefined
                    ? `${end.annotations.expiry ? 'expired after' : 'for'} ${span(end.ts - alert.startsAt)}`
                    : reachesNow
                      ? 'still firing'
                      : 'lasted longer'}
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  ))
  return (
    <>
      {sections}
      {isCut ? (
        <p class="footnote">Older alerts may be missing. To see them, choose their time in the top bar.</p>
      ) : null}
    </>
  )
}
