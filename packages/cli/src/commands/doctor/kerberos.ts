import { type KerberosOptions, silentLog } from '@vivarium/platform'
import { GssapiClient, KerberosError, KerberosService } from '@vivarium/platform/internal'
import { type ClientAccess, parseConnectString } from '@vivarium/zookeeper-client'
import { type Finding, ok, problem } from './finding.ts'

/**
 * Examines a server's keytab by using it to authenticate the server to itself. This succeeds only if the
 * GSSAPI library loads, the KDC responds, and the keytab has the current key version of the principal. The
 * check also reveals clock skew, because the library uses the KDC's time for the client side and this
 * machine's time for the server side.
 */
export function examineKeytab(subject: string, options: KerberosOptions): Promise<Finding> {
  return examine(subject, async () => {
    const service = new KerberosService(options)
    await service.check()
    const principal = await service.principal()
    if (principal === null) return 'the Kerberos keytab can be read'
    const { keytab, krb5Conf } = options
    const target = { host: 'localhost', serviceName: principal, canonicalizeHostName: false }
    const client = new GssapiClient({ principal, keytab, krb5Conf }, target, silentLog.warn)
    const exchange = service.exchange()
    await client.authenticate(async token => {
      const reply = await exchange(token)
      return Buffer.isBuffer(reply) ? reply : Buffer.alloc(0)
    })
    return `Kerberos works for ${client.parties.client}: the KDC responds, the key is current, and the clocks agree`
  })
}

/**
 * Examines whether a client can get a Kerberos service ticket for each of `hosts`. `defaults` holds the
 * default Kerberos settings of the servers' protocol (Kafka or ZooKeeper).
 */
export async function examineTickets(
  subject: string,
  options: KerberosOptions,
  hosts: readonly string[],
  defaults: { serviceName: string; canonicalizeHostName: boolean },
): Promise<Finding[]> {
  const findings = new Map<string, Finding>()
  for (const host of new Set(hosts)) {
    const finding = await examine(subject, async () => {
      const client = new GssapiClient(options, { host, ...defaults }, silentLog.warn)
      await client.start()
      return `${client.parties.client} gets a Kerberos ticket for ${client.parties.service}`
    })
    // Without a ticket of its own, a client fails for every server in the same way.
    if (findings.has(finding.text) && finding.severity === 'problem') break
    findings.set(finding.text, finding)
  }
  return [...findings.values()]
}

/**
 * Examines whether a client can get Kerberos tickets for the servers in a ZooKeeper connect string. Returns
 * no findings if the client does not use Kerberos.
 */
export async function examineZooKeeperTickets(
  subject: string,
  connect: string,
  { kerberos }: ClientAccess,
): Promise<Finding[]> {
  if (kerberos === undefined) return []
  const hosts = parseConnectString(connect).hosts.map(({ host }) => host)
  return examineTickets(subject, kerberos, hosts, { serviceName: 'zookeeper', canonicalizeHostName: true })
}

async function examine(subject: string, check: () => Promise<string>): Promise<Finding> {
  try {
    return ok(subject, await check())
  } catch (error) {
    if (!(error instanceof KerberosError)) throw error
    return problem(subject, error.problem, error.fix)
  }
}
