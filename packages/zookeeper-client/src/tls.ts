import { type Network, type TlsClient, withTls } from '@vivarium/platform'

/** Certificates and a key, as PEM strings. */
export interface TlsOptions {
  /** The CA certificate that signed the servers' certificates. Default: the system's trusted CAs. */
  ca?: string | undefined
  /** The client's own certificate. Servers ask for one unless they have `ssl.clientAuth=none`. */
  cert?: string | undefined
  /** The key of `cert`. */
  key?: string | undefined
}

/** A function is called for each connection, because certificates can change. null: without TLS. */
export type ClientTls = TlsOptions | (() => Promise<TlsClient>) | null

/** The same network, but with TLS if there are options for it. */
export function overTls(network: Network, tls: ClientTls | boolean | undefined): Network {
  if (!tls) return network
  return withTls(network, {
    client: typeof tls === 'function' ? tls : () => clientOf(tls === true ? {} : tls),
  })
}

export function mayHaveCertificate(tls: ClientTls | boolean | undefined): boolean {
  return typeof tls === 'function' || (typeof tls === 'object' && tls?.cert !== undefined)
}

function clientOf({ ca, cert, key }: TlsOptions): TlsClient {
  return {
    key: key ?? null,
    certificates: cert === undefined ? [] : [cert],
    trusted: ca === undefined ? null : [ca],
    versions: [],
    ciphers: [],
    checksHost: true,
  }
}
