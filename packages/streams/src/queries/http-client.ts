import { once } from 'node:events'
import { get as getHttp, type IncomingMessage } from 'node:http'
import { get as getHttps } from 'node:https'
import type { QueryClientOptions } from '../runtime/options.ts'

/**
 * Sends a request to the query server of an instance. Rejects if there is no complete response within the
 * limits.
 */
export async function queryServer(
  address: string,
  path: string,
  { token, tls }: QueryClientOptions,
  { timeoutMs, maxBytes = Number.POSITIVE_INFINITY }: { timeoutMs: number; maxBytes?: number },
): Promise<{ status: number; headers: IncomingMessage['headers']; body: string }> {
  const options = {
    signal: AbortSignal.timeout(timeoutMs),
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
  }
  const request =
    tls === undefined
      ? getHttp(`http://${address}${path}`, options)
      : getHttps(`https://${address}${path}`, { ...options, ca: tls.ca, servername: tls.servername })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  // From here on, the response reports the same errors.
  request.on('error', () => {})
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > maxBytes) throw new RangeError(`the response is larger than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  return { status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks).toString() }
}

/** Uses TLS if the options ask for it, or if the instances serve it. */
export function accessTo(
  instances: readonly { readonly usesTls?: boolean }[],
  options: QueryClientOptions,
): QueryClientOptions {
  return instances.some(({ usesTls }) => usesTls) ? { ...options, tls: options.tls ?? {} } : options
}
