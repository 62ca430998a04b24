import { isLoopback } from '@vivarium/platform/internal/base'
import type { Context, MiddlewareHandler } from 'hono'
import { isAbout, type Part } from '../../api/parts.ts'
import { publicUrlHint } from './public-url.ts'

const silencing = /^\/api\/(silences(\/[^/]+)?|incidents\/[^/]+\/acknowledgement)$/
/** Requests that change nothing. */
export const safeMethods: readonly string[] = ['GET', 'HEAD']

/** Restrictions on requests to the dashboard. */
export interface GuardOptions {
  /** Address at which the dashboard listens. */
  host: string
  isReadOnly: boolean
  allowsSilences?: boolean | undefined
  lacks?: Part | undefined
  publicUrl?: string | undefined
}

/**
 * Accepts requests that the user of the dashboard makes, and refuses those that another site makes the
 * browser send:
 * - On loopback, the Host header must name this machine or the public URL's host. This stops a site whose own
 *   name resolves to this machine (DNS rebinding).
 * - A request that changes something must not come from a page of another origin.
 */
export function guard({
  host,
  isReadOnly,
  allowsSilences,
  lacks,
  publicUrl,
}: GuardOptions): MiddlewareHandler {
  const isLocal = isLoopback(host)
  const publicHost = publicUrl === undefined ? null : new URL(publicUrl).hostname
  return async (c, next) => {
    const asked = c.req.header('host')?.replace(/:\d+$/, '') ?? new URL(c.req.url).hostname
    if (isLocal && !isLoopback(asked) && asked.toLowerCase() !== publicHost)
      return refuse(
        c,
        `This address is for this machine only. Open http://localhost instead. ${publicUrlHint}`,
      )
    const { path } = c.req
    if (path.startsWith('/api/') && isAbout(lacks, path))
      return c.json({ error: `This cluster has no ${lacks}` }, 404)
    if (!safeMethods.includes(c.req.method)) {
      if (isReadOnly && !(allowsSilences && silencing.test(path)))
        return refuse(c, 'The dashboard is read-only (--read-only).')
      if (isFromElsewhere(c, publicUrl))
        return refuse(c, `Another site sent this request. Nothing was changed. ${publicUrlHint}`)
    }
    return next()
  }
}

/** Browsers send the origin with every such request; programs such as curl do not. */
export function isFromElsewhere(c: Context, publicUrl: string | undefined): boolean {
  const origin = c.req.header('origin')
  const site = c.req.header('sec-fetch-site')
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return true
  if (origin === undefined) return false
  if (publicUrl !== undefined && origin === new URL(publicUrl).origin) return false
  return !URL.canParse(origin) || new URL(origin).host !== c.req.header('host')
}

function refuse(c: Context, error: string): Response {
  return c.req.path.startsWith('/api/') ? c.json({ error }, 403) : c.text(error, 403)
}
