import type { IncomingMessage } from 'node:http'

/** The response of an HTTP server, or the reason why there is none. */
export type FetchAnswer = { readonly status: number; readonly body: string } | { readonly problem: string }

/** A request. It can be sent to another thread. */
export interface FetchRequest {
  readonly url: string
  readonly method: 'GET' | 'POST'
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  /** A certificate authority to trust besides those that Node knows, as PEM text. */
  readonly ca?: string | undefined
}

/**
 * This function must not refer to anything else in this module, because fetch-now.ts runs the function's
 * source text in another thread. For the same reason, it cannot use `askHttp`.
 */
export async function fetchAnswer(
  request: Omit<FetchRequest, 'method'> & { readonly method: string },
  timeoutMs: number,
  maxBytes = 256 * 1024 * 1024,
  cancelled?: AbortSignal,
): Promise<FetchAnswer> {
  const { url, method, headers, body, ca } = request
  const deadline = AbortSignal.timeout(timeoutMs)
  const signal = cancelled === undefined ? deadline : AbortSignal.any([deadline, cancelled])
  try {
    let status: number
    let content: AsyncIterable<Uint8Array> | null
    if (ca === undefined || !url.startsWith('https:')) {
      const response = await fetch(url, { method, headers, body: body ?? null, signal })
      status = response.status
      content = response.body
    } else {
      // `fetch` cannot trust other certificate authorities.
      const trusted = process.getBuiltinModule('node:tls').rootCertificates.concat(ca)
      const options = { method, headers, signal, agent: false, ca: trusted }
      const response = await new Promise<IncomingMessage>((resolve, reject) =>
        process
          .getBuiltinModule('node:https')
          .request(url, options, resolve)
          .on('error', reject)
          // After status 101, Node closes the request without a response or an error.
          .on('close', () => reject(new Error('the connection was closed without a response')))
          .end(body),
      )
      status = response.statusCode!
      content = response
    }
    const chunks: Uint8Array[] = []
    let sizeBytes = 0
    for await (const chunk of content ?? []) {
      sizeBytes += chunk.length
      if (sizeBytes > maxBytes) return { problem: `the response is larger than ${maxBytes} bytes` }
      chunks.push(chunk)
    }
    // A body without a length ends with its connection, even if the deadline has closed that connection.
    // Both signals are checked, because Node may garbage-collect a timeout that only `AbortSignal.any` refers to.
    deadline.throwIfAborted()
    cancelled?.throwIfAborted()
    return { status, body: new TextDecoder().decode(Buffer.concat(chunks)) }
  } catch (error) {
    const { message, cause } = error as Error & { cause?: Error }
    return { problem: cause?.message || message }
  }
}
