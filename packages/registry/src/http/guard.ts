import { isLoopback } from '@vivarium/platform/internal/base'
import type { Context, MiddlewareHandler } from 'hono'
import { RegistryError } from '../errors.ts'

/**
 * Rejects cross-site requests from browsers (CSRF). Other clients are not affected. `isLocal` means that the
 * registry serves only this machine. In that case, the guard also rejects a browser request whose Host header
 * is not a loopback name, because such a request indicates DNS rebinding.
 */
export function guard(isLocal: boolean): MiddlewareHandler {
  return async (c, next) => {
    const isRead = c.req.method === 'GET' || c.req.method === 'HEAD'
    if ((!isRead && isFromOtherSite(c)) || (isLocal && isBrowser(c) && !isLoopback(hostOf(c))))
      throw new RegistryError(403, 'Cross-site request rejected. Nothing was changed')
    return next()
  }
}

function hostOf(c: Context): string {
  return (c.req.header('host') ?? '').replace(/:\d+$/, '')
}

function isBrowser(c: Context): boolean {
  return (
    ['origin', 'sec-fetch-site'].some(name => c.req.header(name) !== undefined) ||
    /^Mozilla\//.test(c.req.header('user-agent') ?? '')
  )
}

function isFromOtherSite(c: Context): boolean {
  const site = c.req.header('sec-fetch-site')
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return true
  const origin = c.req.header('origin')
  return origin !== undefined && URL.parse(origin)?.host !== c.req.header('host')
}
