import { askHttp } from '@vivarium/platform/internal'
import { type Identity, urlOf } from '../topic/election.ts'

/** A request that is forwarded to the leader. */
export interface Forwarded {
  readonly method: string
  /** The path, including the query string. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export interface Forwarding {
  readonly timeoutMs: number
  /** CA certificates for verifying other instances; null for the system's trust store. */
  readonly trusted: readonly string[] | null
  /** This instance's own certificate, for a leader that demands one. */
  readonly identity?: { key: string; cert: string } | null
  /** The name that the leader's certificate must have, instead of the host that the leader advertises. */
  readonly serverName?: string | null
}

/**
 * The header that marks a request as forwarded by another instance, as in Confluent's registry. A marked
 * request is not forwarded again.
 */
export const forwardHeader = 'x-forward'

/** The other instance could not be reached, so the request had no effect. */
export class UnreachableError extends Error {
  override name = 'UnreachableError'
}

/**
 * Forwards a request to the leader. Rejects with an UnreachableError if the request was not sent, and with a
 * different error if the request was sent but no response arrives.
 */
export async function forward(
  to: Identity,
  asked: Forwarded,
  { timeoutMs, trusted, identity, serverName }: Forwarding,
): Promise<Response> {
  const { method, path, body } = asked
  const headers = { ...asked.headers, [forwardHeader]: 'true' }
  const isSecure = to.scheme === 'https'
  const options = {
    method,
    headers,
    body,
    timeoutMs,
    ...(isSecure && trusted !== null && { ca: [...trusted] }),
    ...(isSecure && identity),
    ...(isSecure && serverName && { servername: serverName }),
  }
  const response = await askHttp(`${urlOf(to)}${path}`, options).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ECONNREFUSED' ? new UnreachableError(error.message) : error
  })
  const answered = new Headers()
  for (const [name, value] of Object.entries(response.headers))
    if (typeof value === 'string' && !hopHeaders.has(name)) answered.set(name, value)
  const { status } = response
  return new Response(status === 204 ? null : response.body, { status, headers: answered })
}

/** Hop-by-hop headers. */
const hopHeaders: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'transfer-encoding',
  'content-length',
  'date',
])
