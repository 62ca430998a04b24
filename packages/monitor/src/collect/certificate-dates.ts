import { connect, type DetailedPeerCertificate } from 'node:tls'
import type { Address, Clock } from '@vivarium/platform'
import type { PageTls } from './read-page.ts'

/** Certificates change rarely. */
const refreshIntervalMs = 10 * 60_000
const defaultTimeoutMs = 2_000

/** When the certificates of servers expire. */
export class CertificateDates {
  readonly #clock: Clock
  readonly #tls: PageTls | undefined
  readonly #timeoutMs: number
  readonly #known = new Map<string, { endsMs: number | null; readMs: number }>()

  /** `tls` is missing if the servers have no TLS. */
  constructor(clock: Clock, tls: PageTls | undefined, timeoutMs = defaultTimeoutMs) {
    this.#clock = clock
    this.#tls = tls
    this.#timeoutMs = timeoutMs
  }

  /** Milliseconds since the Unix epoch; null without TLS, or if the server does not respond. */
  async endOf({ host, port }: Address): Promise<number | null> {
    if (this.#tls === undefined) return null
    const nowMs = this.#clock.monotonicMs()
    const key = `${host}:${port}`
    const known = this.#known.get(key)
    if (known !== undefined && nowMs - known.readMs < refreshIntervalMs) return known.endsMs
    const endsMs = await readEnd(host, port, this.#tls, this.#timeoutMs)
    // An unresponsive server is retried soon.
    if (endsMs !== null) this.#known.set(key, { endsMs, readMs: nowMs })
    return endsMs
  }
}

/** The earliest expiry in the certificate chain, because clients check every certificate. */
function readEnd(host: string, port: number, tls: PageTls, timeoutMs: number): Promise<number | null> {
  return new Promise(resolve => {
    // An expired certificate must be read, too. Nothing is sent on this connection.
    const socket = connect({ ...tls, host, port, rejectUnauthorized: false, timeout: timeoutMs })
    socket.on('secureConnect', () => {
      resolve(earliestEnd(socket.getPeerCertificate(true)))
      // Lets the server finish the handshake, which it would otherwise report as a failed one.
      socket.end()
    })
    socket.on('timeout', () => socket.destroy())
    socket.on('error', () => socket.destroy())
    socket.on('close', () => resolve(null))
  })
}

function earliestEnd(first: DetailedPeerCertificate): number | null {
  const ends: number[] = []
  const seen = new Set<DetailedPeerCertificate>()
  for (
    let certificate = first;
    certificate !== undefined && !seen.has(certificate);
    certificate = certificate.issuerCertificate
  ) {
    seen.add(certificate)
    ends.push(Date.parse(certificate.valid_to))
  }
  const end = Math.min(...ends)
  return Number.isFinite(end) ? end : null
}
