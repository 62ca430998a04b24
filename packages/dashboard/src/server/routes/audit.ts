import { Hono } from 'hono'
import { z } from 'zod'
import { query } from '../http.ts'
import type { Audit } from '../users/audit.ts'
import { may } from '../users/permissions.ts'

const auditQuery = z.object({ search: z.string().max(1000).default('') })

/** `audit`: null if the dashboard asks for neither a name nor its token. */
export function auditRoutes(audit: Audit | null) {
  return new Hono().get(
    '/',
    may('administer', 'see the audit log', { isNoted: false }),
    query(auditQuery),
    async c => c.json((await audit?.newest(c.req.valid('query').search)) ?? []),
  )
}
