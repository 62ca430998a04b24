import type { Transport } from './transport.ts'

/** Maximum number of bytes read from an error response, such as Slack's `invalid_payload`. */
const maxExplanationBytes = 200
const smtpTimeoutMs = 10_000

/** Delivers over the real network. Loads its libraries on first use, since many monitors never need them. */
export const nodeTransport: Transport = {
  async post({ url, proxy, headers, body, signal }) {
    const { Agent, EnvHttpProxyAgent, ProxyAgent, request } = await import('undici')
    // Plain HTTP is forwarded instead of tunnelled, because proxies usually allow CONNECT only to port 443.
    const options = { proxyTunnel: url.startsWith('https:') }
    const byDefault = () => (isLoopback(url) ? new Agent() : new EnvHttpProxyAgent(options))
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
      if (response.statusCode >= 400)
        for await (const chunk of response.body)
          return { status: response.statusCode, text: chunk.toString('utf8', 0, maxExplanationBytes) }
      return { status: response.statusCode, text: '' }
    } finally {
      await dispatcher.destroy()
    }
  },

  async mail({ url, basicAuth, proxy, mail, signal }) {
    const { createTransport } = await import('nodemailer')
    const { protocol, hostname, port } = new URL(url)
    const secure = protocol === 'smtps:'
    const smtp = createTransport({
      host: hostname.replace(/^\[|\]$/g, ''),
      port: Number(port || (secure ? 465 : 587)),
      secure,
      // A password never crosses the network in the clear.
      requireTLS: basicAuth !== undefined && !isLoopback(url),
      ...(basicAuth !== undefined && { auth: { user: basicAuth.username, pass: basicAuth.password } }),
      ...(proxy !== undefined && { proxy }),
      connectionTimeout: smtpTimeoutMs,
      greetingTimeout: smtpTimeoutMs,
      socketTimeout: smtpTimeoutMs,
    })
    signal.addEventListener('abort', () => smtp.close())
    try {
      const { rejected = [] } = await smtp.sendMail({ ...mail, to: [...mail.to] })
      return rejected.length === 0
        ? { status: 250, text: '' }
        : { status: 550, text: `${rejected.join(', ')} rejected` }
    } catch (error) {
      const { responseCode, message } = error as Error & { responseCode?: number }
      if (responseCode === undefined) throw error
      return { status: responseCode, text: message }
    } finally {
      smtp.close()
    }
  },
}

/** As in Go and curl, a proxy from the environment is not used for localhost. */
function isLoopback(url: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(url).hostname)
}
