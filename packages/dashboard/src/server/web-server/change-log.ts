import type { Context, MiddlewareHandler } from 'hono'
import { resultOfRequest } from '../http.ts'
import { safeMethods } from './guard.ts'

/**
 * Logs every request that changes something, even if it is refused: who sent it, what it asked for, and the
 * result. Request bodies are omitted, because they may contain passwords.
 */
export function noteChanges(
  note: (text: string) => void,
  senderOf: (c: Context) => string,
): MiddlewareHandler {
  return async (c, next) => {
    await next()
    const { method, url } = c.req
    if (safeMethods.includes(method)) return
    const failure = resultOfRequest(c) === 'unknown' ? 'outcome unknown,' : 'refused'
    const result = c.res.ok ? 'done' : `${failure} with status ${c.res.status}`
    // The path stays encoded, so that it cannot contain line breaks.
    note(`${senderOf(c)} asked for ${method} ${new URL(url).pathname}: ${result}`)
  }
}
