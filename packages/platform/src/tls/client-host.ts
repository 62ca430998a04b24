/**
 * Decides whether a client's trusted certificate belongs to the host from which the client connects.
 *
 * A CA usually signs the certificates of applications too, so its signature alone does not prove that a client is
 * a server of the cluster. A certificate passes if
 *
 * 1. it is valid for a known host, such as a member of the ensemble. Its owner could pose as that host to every
 *    outgoing connection anyway. The address does not matter, so NAT and stale DNS records keep no member out;
 * 2. it lists the client's IP address; or
 * 3. one of its names resolves to the client's IP address.
 *
 * Apache ZooKeeper looks up the name of the address instead. We never do, because the owner of an address also
 * controls its reverse DNS record.
 */
import { isLoopback } from '../base/loopback.ts'
import type { Clock, Timer } from '../clock.ts'
import { isWildcard } from '../network.ts'

/** Time after which the next name is looked up as well. It limits the lookups that a silent name server blocks. */
const staggerMs = 1_000
const lookupTimeoutMs = 5_000
const maxNames = 100

/** A client with a trusted certificate. */
export interface CertifiedClient {
  readonly address: string
  readonly subject: string
  /** The host names in the certificate. */
  readonly names: readonly string[]
  isCertifiedAs(host: string): boolean
}

export interface NameService {
  readonly clock: Pick<Clock, 'after'>
  /** Resolves to the IP addresses of a name. Rejects with Node's error if there are none. */
  addressesOf(name: string): Promise<readonly string[]>
}

/** Whether the client passes without a DNS lookup. */
export function isKnownClient(client: CertifiedClient, knownHosts: readonly string[]): boolean {
  // Many certificates list `localhost`, which says nothing about a client on another machine.
  const canMean = (host: string) => !isWildcard(host) && (!isLoopback(host) || isLoopback(client.address))
  return [client.address, ...knownHosts.filter(canMean)].some(host => client.isCertifiedAs(host))
}

/** Resolves to null if a name in the certificate resolves to the client's address, and otherwise to the problem. */
export async function nameProblem(client: CertifiedClient, service: NameService): Promise<string | null> {
  // A wildcard cannot be looked up, and neither can a common name such as `Billing Service`.
  const names = client.names.filter(name => /^[\w.-]+$/.test(name)).slice(0, maxNames)
  const outcomes = await findAddress(names, client.address, service)
  if (outcomes === null) return null
  const details = names.length === 0 ? 'it has no name that can be looked up' : outcomes.join('; ')
  return `the certificate (${client.subject || 'without a name'}) is not valid for the address ${client.address}: ${details}`
}

/** Resolves to null as soon as a name has the address, and otherwise to the outcome for each name. */
function findAddress(
  names: readonly string[],
  address: string,
  service: NameService,
): Promise<string[] | null> {
  const { promise, resolve } = Promise.withResolvers<string[] | null>()
  const outcomes = names.map(name => `${name} was not resolved within ${lookupTimeoutMs} ms`)
  const deadline = service.clock.after(lookupTimeoutMs, () => finish(outcomes))
  let stagger: Timer | undefined
  let started = 0
  let failed = 0
  const finish = (result: string[] | null) => {
    started = names.length
    deadline.cancel()
    stagger?.cancel()
    resolve(result)
  }
  const lookUpNext = () => {
    stagger?.cancel()
    if (failed === names.length) return finish(outcomes)
    if (started === names.length) return
    const at = started++
    const fail = (outcome: string) => {
      outcomes[at] = `${names[at]} ${outcome}`
      failed++
      lookUpNext()
    }
    stagger = service.clock.after(staggerMs, lookUpNext)
    service.addressesOf(names[at]!).then(
      found => (found.includes(address) ? finish(null) : fail(`resolves to ${found.join(', ')}`)),
      (error: NodeJS.ErrnoException) => fail(`does not resolve (${error.code ?? error.message})`),
    )
  }
  lookUpNext()
  return promise
}
