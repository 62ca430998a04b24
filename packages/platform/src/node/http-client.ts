// The HTTP client of our own programs. `fetch` cannot send a client certificate, and reads a response of any size.
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { RequestOptions } from 'node:https'

/** Far above every real response, and below the longest string of V8. */
const defaultMaxBytes = 256 * 1024 * 1024

/** The options of node:https decide which certificates are trusted. */
interface HttpRequest extends Omit<RequestOptions, 'signal' | 'timeout'> {
  /** The deadline for the whole exchange. */
  readonly timeoutMs: number
  readonly maxBytes?: number | undefined
  readonly body?: string | undefined
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** Resolves to a response of any status, and follows no redirect. Rejects if the response is late or too large. */
export async function askHttp(url: string, request: HttpRequest): Promise<HttpResponse> {
  const { timeoutMs, maxBytes = defaultMaxBytes, body, ...options } = request
  // Addresses come from users and peers, and Node's own TypeError would count as a bug.
  if (!URL.canParse(url)) throw new Error('the address is not a valid URL')
  const { protocol } = new URL(url)
  if (!/^https?:$/.test(protocol)) throw new Error('the address must begin with http:// or https://')
  // Most servers never send a request, and should not load these modules.
  const client = process.getBuiltinModule(protocol === 'https:' ? 'node:https' : 'node:http')
  const signal = AbortSignal.timeout(timeoutMs)
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = client.request(url, { ...options, signal }, resolve).on('error', reject)
      // After status 101, Node closes the request without a response or an error, and ignores the signal.
      sent.on('close', () => reject(new Error('the connection was closed without a response')))
      // Node would take a reset for the end of a body that has no length.
      sent.on('response', received => sent.on('error', error => received.complete || received.destroy(error)))
      // Node would send the body of a DELETE request without its length.
      if (body !== undefined) sent.setHeader('content-length', Buffer.byteLength(body))
      sent.end(body)
    })
    const text = await textOf(response, maxBytes)
    // A body without a length ends with its connection, even if the deadline has closed that connection.
    signal.throwIfAborted()
    return { status: response.statusCode!, headers: response.headers, body: text }
  } catch (error) {
    if (!signal.aborted) throw error
    throw Object.assign(new Error(`no response within ${timeoutMs / 1000} s`), {
      name: 'AbortError',
      code: 'ABORT_ERR',
    })
  }
}

async function textOf(response: AsyncIterable<Buffer>, maxBytes: number): Promise<string> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of response) {
    sizeBytes += chunk.length
    if (sizeBytes > maxBytes) throw new Error(`the response is larger than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}
