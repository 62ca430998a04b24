import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { hostname, networkInterfaces } from 'node:os'
import { isLoopback } from '@vivarium/platform/internal/base'

export function addressOf(host: string, port: number): string {
  return `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`
}

/**
 * Returns the address at which other machines are most likely to reach this machine. That is the source
 * address of the route to the brokers or, if the brokers run locally, the address of the first network
 * interface.
 */
export async function ownAddress(brokerHost: string, allowsIpv6: boolean): Promise<string> {
  const [routed] = await Promise.allSettled([sourceAddressFor(brokerHost, allowsIpv6)])
  if (routed.status === 'fulfilled' && !isLoopback(routed.value)) return routed.value
  const all = Object.values(networkInterfaces()).flatMap(list => list ?? [])
  const external = all.find(({ internal, family }) => !internal && family === 'IPv4')
  return external?.address ?? (all.every(({ internal }) => internal) ? '127.0.0.1' : hostname())
}

/** Connecting a UDP socket chooses a route, and sends nothing. */
async function sourceAddressFor(host: string, allowsIpv6: boolean): Promise<string> {
  const { address, family } = await lookup(host, { family: allowsIpv6 ? 0 : 4 })
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4')
  try {
    socket.connect(9092, address)
    await once(socket, 'connect')
    return socket.address().address
  } finally {
    socket.close()
  }
}
