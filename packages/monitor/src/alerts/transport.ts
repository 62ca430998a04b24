import { unescape as percentDecoded } from 'node:querystring'
import type { Clock } from '@vivarium/platform'

/** Where to deliver something. Credentials in `url` count as `basicAuth`. */
export interface Endpoint {
  url: string
  basicAuth?: { username: string; password: string } | undefined
  bearerToken?: string | undefined
  proxy?: string | undefined
  /** `ca`, `cert` and `key` are PEM strings. */
  tls?:
    | {
        ca?: string | undefined
        cert?: string | undefined
        key?: string | undefined
        serverName?: string | undefined
        insecureSkipVerify?: boolean | undefined
      }
    | undefined
}

export interface Mail {
  from: string
  to: readonly string[]
  subject: string
  text: string
}

/** Delivers notifications. Both methods reject if there is no response. No `url` contains credentials. */
export interface Transport {
  /**
   * Sends an HTTP POST. For an error response, the result has the start of the body in `text`, and the
   * `Retry-After` header in `retryAfter`.
   */
  post(request: {
    url: string
    proxy: string | undefined
    tls?: Endpoint['tls']
    headers: Record<string, string>
    body: string
    signal: AbortSignal
  }): Promise<{ status: number; text: string; retryAfter?: string | undefined }>
  /**
   * Sends an email. `status` is the SMTP reply code. If the email was accepted for only some recipients,
   * `text` names the rejected recipients.
   */
  mail(request: Endpoint & { mail: Mail; signal: AbortSignal }): Promise<{ status: number; text: string }>
}

const timeoutMs = 10_000

/** Moves the credentials out of the URL, which error messages may quote. */
function separated(endpoint: Endpoint): Endpoint {
  const url = new URL(endpoint.url)
  const inUrl = { username: percentDecoded(url.username), password: percentDecoded(url.password) }
  url.username = url.password = ''
  const basicAuth = endpoint.basicAuth ?? (inUrl.username === '' && inUrl.password === '' ? undefined : inUrl)
  return { ...endpoint, url: url.href, basicAuth }
}

export interface TransportWorld {
  clock: Clock
  transport: Transport
}

/** Posts JSON with the endpoint's authentication. Rejects after a timeout. */
export function postJson(
  endpoint: Endpoint,
  { body, headers }: { body: string; headers?: Record<string, string> },
  { clock, transport }: TransportWorld,
  closing: AbortSignal,
): ReturnType<Transport['post']> {
  const { url, proxy, tls, basicAuth, bearerToken } = separated(endpoint)
  const basic =
    basicAuth && `Basic ${Buffer.from(`${basicAuth.username}:${basicAuth.password}`).toString('base64')}`
  const authorization = bearerToken === undefined ? basic : `Bearer ${bearerToken}`
  // Validate the header here, because the HTTP client's error for an invalid header would quote the secret.
  if (/[^\x20-\x7e]/.test(authorization ?? ''))
    return Promise.reject(new Error('the bearer token contains a line break or a non-ASCII character'))
  const all = {
    'content-type': 'application/json',
    ...(authorization !== undefined && { authorization }),
    ...headers,
  }
  return withTimeout(clock, closing, signal =>
    transport.post({ url, proxy, tls, headers: all, body, signal }),
  )
}

export function sendMail(
  endpoint: Endpoint,
  mail: Mail,
  { clock, transport }: TransportWorld,
  closing: AbortSignal,
): ReturnType<Transport['mail']> {
  return withTimeout(clock, closing, signal => transport.mail({ ...separated(endpoint), mail, signal }))
}

async function withTimeout<T>(
  clock: Clock,
  closing: AbortSignal,
  request: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ending = new AbortController()
  const ended = Promise.withResolvers<never>()
  const end = (reason: string) => {
    ended.reject(new Error(reason))
    ending.abort()
  }
  const onClose = () => end('the monitor is shutting down')
  const timer = clock.after(timeoutMs, () => end(`no response within ${timeoutMs / 1000} s`))
  closing.addEventListener('abort', onClose)
  try {
    return await Promise.race([ended.promise, request(ending.signal)])
  } finally {
    timer.cancel()
    closing.removeEventListener('abort', onClose)
  }
}
