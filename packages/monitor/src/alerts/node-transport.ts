import { isLoopback } from '@vivarium/platform/internal/base'
import type { Endpoint, Transport } from './transport.ts'

/** Maximum number of bytes read from an error response, such as Slack's `invalid_payload`. */
const maxExplanationBytes = 200
const smtpTimeoutMs = 10_000

/** Delivers over the real network. Loads its libraries on first use, since many monitors never need them. */
export const nodeTransport: Transport = {
  async post({ url, proxy, tls, headers, body, signal }) {
    const { Agent, EnvHttpProxyAgent, ProxyAgent, request } = await import('undici')
    // Plain HTTP is forwarded instead of tunnelled, because proxies usually allow CONNECT only to port 443.
    const connect = tlsOptions(tls)
    const options = { proxyTunnel: url.startsWith('https:'), requestTls: connect }
    const byDefault = () =>
      // As in Go and curl, a proxy from the environment is not used for localhost.
      isLoopback(new URL(url).hostname)
        ? new Agent({ connect })
        : new EnvHttpProxyAgent({ ...options, connect })
    const dispatcher = proxy === undefined ? byDefault() : new ProxyAgent({ ...options, uri: proxy })
    try {
      const response = await request(url, {
        method: 'POST',
        headers: { 'user-agent': 'vivarium-monitor', ...headers },
        body,
        signal,
        dispatcher,
      })
      response.body.on('error', () => {})
      const status = response.statusCode
      if (status < 400) return { status, text: '' }
      const [retryAfter] = [response.headers['retry-after']].flat()
      for await (const chunk of response.body)
        return { status, text: chunk.toString('utf8', 0, maxExplanationBytes), retryAfter }
      return { status, text: '', retryAfter }
    } catch (error) {
      throw withTlsFix(error as Error)
    } finally {
      await dispatcher.destroy()
    }
  },

  async mail({ url, basicAuth, proxy, tls, mail, signal }) {
    const { createTransport } = await import('nodemailer')
    const { protocol, hostname, port } = new URL(url)
    const secure = protocol === 'smtps:'
    const smtp = createTransport({
      host: hostname.replace(/^\[|\]$/g, ''),
      port: Number(port || (secure ? 465 : 587)),
      secure,
      // A password never crosses the network in the clear.
      requireTLS: tls !== undefined || (basicAuth !== undefined && !isLoopback(new URL(url).hostname)),
      // Skip certificate verification for a mail relay on localhost. Such a relay usually has a self-signed
      // certificate, and may be used without TLS anyway.
      tls: tlsOptions(
        tls ?? { insecureSkipVerify: !secure && proxy === undefined && isLoopback(new URL(url).hostname) },
      ),
      ...(basicAuth !== undefined && { auth: { user: basicAuth.username, pass: basicAuth.password } }),
      ...(proxy !== undefined && { proxy }),
      connectionTimeout: smtpTimeoutMs,
      greetingTimeout: smtpTimeoutMs,
      socketTimeout: smtpTimeoutMs,
    })
    signal.addEventListener('abort', () => smtp.close())
    try {
      const { rejected = [], rejectedErrors = [] } = await smtp.sendMail({ ...mail, to: [...mail.to] })
      // If the mail server has temporarily refused some recipients (4xx), return 550, which the caller
      // retries only at a long interval. Each retry goes to all recipients, so quick retries would flood the
      // accepted recipients with duplicates.
      const isDeferred = rejectedErrors.some(({ responseCode = 500 }) => responseCode < 500)
      return {
        status: isDeferred ? 550 : 250,
        text: rejected.length === 0 ? '' : `${rejected.join(', ')} rejected`,
      }
    } catch (error) {
      const { responseCode, message } = error as Error & { responseCode?: number }
      if (responseCode === undefined) throw withTlsFix(error as Error)
      return { status: responseCode, text: message }
    } finally {
      smtp.close()
    }
  },
}

function tlsOptions({ ca, cert, key, serverName, insecureSkipVerify }: Endpoint['tls'] = {}) {
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && key !== undefined && { cert, key }),
    ...(serverName !== undefined && { servername: serverName }),
    ...(insecureSkipVerify === true && { rejectUnauthorized: false }),
  }
}

/**
 * Suggested fixes for TLS errors. Errors are matched by message, because nodemailer overwrites error codes.
 */
const tlsFixes: readonly (readonly [RegExp, string])[] = [
  [
    /self.signed certificate|unable to (verify the first|get local issuer) certificate/,
    'set "tls.ca" to its CA certificate',
  ],
  [/does not match certificate's altnames/, 'set "tls.serverName" to a name in its certificate'],
  [/alert certificate required/, 'set "tls.cert" and "tls.key" to a client certificate'],
]

function withTlsFix(error: Error): Error {
  const [, fix] = tlsFixes.find(([pattern]) => pattern.test(error.message)) ?? []
  return fix === undefined ? error : new Error(`${error.message.trim()}. Fix: ${fix}`, { cause: error })
}
