import { lookup, lookupService } from 'node:dns/promises'
import { hostname } from 'node:os'

/** The lookups that `ownName` makes. */
export interface NameService {
  hostname(): string
  addressesOf(name: string): Promise<readonly string[]>
  nameOf(address: string): Promise<string>
}

const system: NameService = {
  hostname,
  addressesOf: async name =>
    (await lookup(name, { all: true, order: 'ipv4first' })).map(({ address }) => address),
  nameOf: async address => (await lookupService(address, 0)).hostname,
}

/**
 * Returns the host name under which other machines should reach this machine, like Java's
 * `getLocalHost().getCanonicalHostName()`. Resolves `hostname()` to an address, and returns the reverse DNS
 * name of that address, which is often fully qualified, such as `kafka1.example.com`. If that name does not
 * resolve back to the address, returns the address. Rejects if `hostname()` has no address.
 */
export async function ownName({ hostname, addressesOf, nameOf }: NameService = system): Promise<string> {
  const [address] = await addressesOf(hostname())
  if (address === undefined) throw new Error(`${hostname()} has no address`)
  try {
    const name = await nameOf(address)
    return (await addressesOf(name)).includes(address) ? name : address
  } catch {
    // The address has no name.
    return address
  }
}
