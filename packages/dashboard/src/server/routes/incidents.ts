import { acknowledgementKey } from '@vivarium/monitor/internal'
import { type Context, Hono } from 'hono'
import { consequencesOf, remindingOn } from '../../api/alert-entries.ts'
import { acknowledgement } from '../../api/alerts.ts'
import { isAlertInScope } from '../../api/users.ts'
import type { Incidents } from '../alerts/incidents.ts'
import type { Silences } from '../alerts/silences.ts'
import { query, RequestError } from '../http.ts'
import type { LiveState } from '../live/live-state.ts'
import { withVisibleErrors } from '../users/connector-errors.ts'
import { may, visitOf } from '../users/permissions.ts'

/**
 * The maximum lifetime of an acknowledgement. Normally, an acknowledgement ends earlier, when its alert
 * resolves.
 */
const acknowledgedMinutes = 30 * 24 * 60

export function incidentRoutes(incidents: Incidents, silences: Silences, live: LiveState) {
  /**
   * Returns the keys under which to store the acknowledgement of incident `id`: one for its alert, and one
   * for each cause and each alert on its card that the user is allowed to acknowledge. The card's other alerts
   * of the same rule are separate incidents, so they count only with `withAlike=true`.
   */
  const keysOf = async (c: Context, id: string) => {
    const { user } = visitOf(c)
    const { alert, causes, isOpen } = await incidents.diagnose(id)
    if (!isAlertInScope(user, alert.labels))
      throw new RequestError(
        403,
        `${user.name} may only acknowledge alerts about their own topics and groups`,
      )
    if (!isOpen) throw new RequestError(409, 'The incident is over')
    const firing = live.snapshot(Date.now()).alerts.filter(({ state }) => state === 'firing')
    const alike = c.req.query('withAlike') === 'true' ? firing.filter(({ rule }) => rule === alert.rule) : []
    const listed = remindingOn({ follows: consequencesOf(alert, firing), alike })
    return [
      ...new Set(
        [alert, ...causes, ...listed]
          .filter(candidate => isAlertInScope(user, candidate.labels))
          .map(acknowledgementKey),
      ),
    ]
  }
  const options = { checksScope: true }
  return new Hono()
    .get('/:id', may('read', 'see incident {id}'), async c => {
      const { user, masks } = visitOf(c)
      return c.json(withVisibleErrors(await incidents.describe(c.req.param('id'), user), masks))
    })
    .get('/:id/status', may('read', 'see incident {id}'), async c => {
      const { user, masks } = visitOf(c)
      return c.json(withVisibleErrors(await incidents.diagnose(c.req.param('id'), user), masks))
    })
    .put(
      '/:id/acknowledgement',
      may('write', 'acknowledge incident {id}', options),
      query(acknowledgement),
      async c => {
        const keys = await keysOf(c, c.req.param('id'))
        await Promise.all(keys.map(key => silences.add(key, acknowledgedMinutes, visitOf(c).user.name ?? '')))
        return c.json({ done: true } as const)
      },
    )
    .delete(
      '/:id/acknowledgement',
      may('write', 'withdraw the acknowledgement of {id}', options),
      query(acknowledgement),
      async c => {
        await Promise.all((await keysOf(c, c.req.param('id'))).map(key => silences.end(key)))
        return c.json({ done: true } as const)
      },
    )
}
