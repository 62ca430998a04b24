import { type Context, Hono } from 'hono'
import { newSilence } from '../../api/alerts.ts'
import { isAlertInScope, isRestricted } from '../../api/users.ts'
import type { Silences } from '../alerts/silences.ts'
import { body, RequestError } from '../http.ts'
import type { LiveState } from '../live/live-state.ts'
import { may, visitOf } from '../users/permissions.ts'

export function silenceRoutes(silences: Silences, live: LiveState) {
  /**
   * Restricted users may silence an alert only by its fingerprint. They may not silence a whole rule or set a
   * maintenance window, because either would also cover other users' alerts.
   */
  const checkScope = (c: Context, key: string) => {
    const { user } = visitOf(c)
    if (!isRestricted(user)) return
    const { alerts, history } = live.snapshot(Date.now())
    const alert = [...alerts, ...history].find(({ fingerprint }) => fingerprint === key)
    if (alert === undefined || !isAlertInScope(user, alert.labels))
      throw new RequestError(
        403,
        `${user.name} may only silence single alerts about their own topics and groups`,
      )
  }
  const options = { checksScope: true }
  return new Hono()
    .post('/', may('write', 'silence {key} {minutes=}', options), body(newSilence), async c => {
      const { key, minutes, note } = c.req.valid('json')
      checkScope(c, key)
      await silences.add(key, minutes, note)
      return c.json({ done: true } as const, 201)
    })
    .delete('/:key', may('write', 'end the silence of {key}', options), async c => {
      checkScope(c, c.req.param('key'))
      await silences.end(c.req.param('key'))
      return c.json({ done: true } as const)
    })
}
