import { createHash, timingSafeEqual } from 'node:crypto'
import { tryParseJson } from '@vivarium/platform/internal/base'
import { z } from 'zod'
import type { Silence } from './records.ts'

/** Requests that the dashboard sends to the monitor directly, because Kafka may be down. */
export interface DashboardService {
  readJournal(cursor: string): string
  /** Resolves when the change is saved. */
  setSilence(key: string, silence: Silence | null, ts: number): Promise<void>
}

interface Request {
  query: URLSearchParams
  authorization: string | null
  remoteHost: string
  origin?: string | undefined
}

interface Access {
  token?: string | undefined
  tls?: { ca?: string | undefined } | undefined
}

export const tokenFix = 'Set http.token in monitor.json and monitorToken in dashboard.json to the same secret'
const maxBodyBytes = 8_192
const change = z.object({
  key: z.string().min(1).max(200),
  silence: z.object({ until: z.number(), note: z.string().max(500) }).nullable(),
  ts: z.number(),
})

/** Answers `POST /journal` and `POST /silences`; returns null for other paths. */
export function dashboardRequests(service: DashboardService, access: Access) {
  const json = (status: number, text: string) => ({ type: 'application/json', text, status })
  const refuse = (status: number, error: string) => json(status, JSON.stringify({ error }))
  const answer = async (path: string, request: Request, body: AsyncIterable<Buffer>) => {
    if (!isTrusted(request, access)) return refuse(403, tokenFix)
    if (path === '/journal') return json(200, service.readJournal(request.query.get('after') ?? ''))
    let bytes = Buffer.alloc(0)
    for await (const chunk of body) {
      if (bytes.length + chunk.length > maxBodyBytes) return refuse(413, 'The body is too large')
      bytes = Buffer.concat([bytes, chunk])
    }
    const { data: given } = change.safeParse(tryParseJson(bytes.toString()))
    if (given === undefined) return refuse(400, 'The body must be JSON with key, silence and ts')
    await service.setSilence(given.key, given.silence, given.ts)
    return json(200, '{}')
  }
  return (path: string, request: Request, body: AsyncIterable<Buffer>) =>
    path === '/journal' || path === '/silences' ? answer(path, request, body) : null
}

/**
 * Whether a request may read logs and set silences. Requests with an Origin header are always rejected:
 * browsers add that header to every POST, so this blocks requests from web pages.
 */
function isTrusted(request: Request, { token, tls }: Access): boolean {
  const { remoteHost, origin } = request
  if (origin !== undefined) return false
  if (token === undefined) return tls?.ca !== undefined || /^(127\.|::1$)/.test(remoteHost)
  return hasToken(request, token)
}

export function hasToken({ authorization }: Request, token: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(authorization ?? ''), digest(`Bearer ${token}`))
}
