import { timingSafeEqual } from 'node:crypto'
import type { Context, MiddlewareHandler } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import { cookieOf, loginPage, withRetry } from './login-page.ts'

/**
 * Authenticates requests by the dashboard's token, which may be in the URL, in the `Authorization` header, or
 * typed into the login page. Browsers then keep the token in a cookie.
 */
export function login(
  token: string,
  { isSecure, basePath = '' }: { isSecure: boolean; basePath?: string },
): MiddlewareHandler {
  const { cookie, cookieOptions } = cookieOf(token, isSecure, basePath)
  const remember = (c: Context) => {
    setCookie(c, cookie, token, cookieOptions)
    // Collapse leading slashes, because a URL that begins with two slashes would redirect to another host.
    return c.redirect(basePath + new URL(c.req.url).pathname.replace(/^[/\\]+/, '/'), 303)
  }
  const isToken = (given: string | undefined) => given !== undefined && isSame(given, token)

  return async (c, next) => {
    // The login page sends its form to the address that the user requested.
    if (c.req.method === 'POST' && !isApi(c)) {
      const { token: typed } = await c.req.parseBody()
      return isToken(String(typed).trim()) ? remember(c) : refuse(c, 'This is not the dashboard’s token.')
    }
    const asked = c.req.query('token')
    const bearer = /^Bearer (.+)$/.exec(c.req.header('authorization') ?? '')?.[1]
    if (![bearer, getCookie(c, cookie), asked].some(isToken))
      return refuse(
        c,
        asked === undefined ? 'The dashboard needs its token.' : 'This is not the dashboard’s token.',
      )
    // Removes the token from the address bar, since history and screenshots would keep it.
    if (asked !== undefined && c.req.method === 'GET') return remember(c)
    return next()
  }
}

function isSame(given: string, token: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(token)]
  return a.length === b.length && timingSafeEqual(a, b)
}

function refuse(c: Context, error: string): Response {
  return isApi(c) ? c.json({ error }, 401) : c.html(withRetry(c, loginPage(error)), 401)
}

function isApi(c: Context): boolean {
  return c.req.path.startsWith('/api/')
}
