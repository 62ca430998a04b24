import type { Network } from '../network.ts'
import type { TlsClient, TlsServer } from './settings.ts'

/**
 * The same network, but all connections use TLS. `client` returns the settings of each outgoing connection,
 * because certificates can change; null: no TLS for outgoing connections.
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
