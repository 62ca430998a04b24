import { Hono } from 'hono'
import { entryQuery, logQuery } from '../../api/logs.ts'
import type { History } from '../history/history.ts'
import { query } from '../http.ts'
import { may } from '../users/permissions.ts'

export function logRoutes(history: History) {
  return new Hono()
    .get('/kinds', may('read', 'see the logs', { isFreeText: true }), query(logQuery), async c => {
      const wanted = c.req.valid('query')
      return c.json((await history.logs(wanted)).kinds(wanted))
    })
    .get('/entries', may('read', 'see the logs', { isFreeText: true }), query(entryQuery), async c => {
      const wanted = c.req.valid('query')
      return c.json((await history.logs(wanted)).entries(wanted))
    })
}
