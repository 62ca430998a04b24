import { type KerberosOptions, silentLog } from '@vivarium/platform'
import { GssapiClient, KerberosError, KerberosService } from '@vivarium/platform/internal'
import { type ClientAccess, parseConnectString } from '@vivarium/zookeeper-client'
import { type Finding, ok, problem } from './finding.ts'

/**
 * Examines a server's keytab by using it to authenticate the server to itself. That needs the library, the
 * KDC, the principal and the current key version. It also reveals clock skew: the library gives the client
 * the KDC's time, and the server this machine's.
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
 * Examines whether a client gets a ticket for each of some servers. `defaults` are those of their protocol.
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
 * Examines whether a client gets tickets for the servers in a connect string. Finds nothing without Kerberos.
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
