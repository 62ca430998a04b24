import type { Network } from '../network.ts'
import type { TlsClient, TlsServer } from './settings.ts'

/**
 * Wraps a network so that its connections use TLS. `client` is called for each outgoing connection to get the
 * TLS settings, because certificates can be renewed. If `client` is null, outgoing connections do not use
 * TLS.
 */
export function withTls(
  network: Network,
  { client, server }: { client: (() => TlsClient | Promise<TlsClient>) | null; server?: TlsServer },
): Network {
  return {
    listen: (address, onConnection) => network.listen(address, onConnection, { tls: server }),
    connect: async (address, { timeoutMs }) =>
      network.connect(address, { timeoutMs, tls: client === null ? undefined : await client() }),
  }
}
