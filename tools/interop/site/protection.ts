// Gives a deployment the protections of `vivarium up --secure`: TLS everywhere, SASL and ACLs.
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { formatProperties } from '@vivarium/platform/internal'
import {
  adminProperties,
  adminSecurity,
  type ClusterProtection,
  protectCluster,
  superUsers,
} from '../../../packages/broker/src/security/protected-cluster.ts'
import { protectedSettings as brokerSettings } from '../../../packages/cli/src/commands/up/plan/brokers.ts'
import { protectedSettings as registrySettings } from '../../../packages/cli/src/commands/up/plan/registry.ts'
import { protectedSettings as serverSettings } from '../../../packages/cli/src/commands/up/plan/servers.ts'
import type { NamespaceSite } from './site.ts'

/** Where each host has the certificates. Containers see the same folder. */
export const tlsFolder = '/etc/vivarium-tls'
export const monitorSecret = randomBytes(32).toString('hex')
export const files = { server: `${tlsFolder}/server.pem`, authority: `${tlsFolder}/authority.pem` }

/**
 * Creates a CA and one certificate for all `names`, and puts them on every host. Returns the path of the
 * admin's properties, too.
 */
export async function protect(site: NamespaceSite, names: readonly string[]) {
  const protection = await protectCluster([...names, 'localhost', '127.0.0.1'], {
    wallMs: Date.now(),
    randomBytes,
  })
  for (const host of site.hosts) {
    host.write(files.server, protection.server.key + protection.server.certificate)
    host.write(files.authority, protection.authority)
    host.write('/etc/vivarium/monitoring.env', `VIVARIUM_MONITOR_SECRET=${monitorSecret}\n`)
  }
  const authority = join(site.folder, 'authority.pem')
  const clientProperties = join(site.folder, 'client.properties')
  writeFileSync(authority, protection.authority)
  writeFileSync(clientProperties, formatProperties(adminProperties(protection, { authority })))
  return { protection, clientProperties }
}

/** The settings that protect a server. A broker keeps the names and ports of its `listeners`. */
export function protectedSettings(
  role: string,
  protection: ClusterProtection,
  listeners: readonly string[],
): Record<string, unknown> {
  const stored = { protection, files }
  const tls = { ca: files.authority, cert: files.server, key: files.server }
  const server = { certificate: files.server, key: files.server }
  const asClient = { client: { tls, sasl: adminSecurity(protection).sasl }, zookeeper: { tls } }
  switch (role) {
    case 'zookeeper':
      return {
        ...serverSettings(stored, '0.0.0.0', 2181),
        sslQuorumReloadCertFiles: true,
        'client.certReload': true,
      }
    case 'broker': {
      const {
        listeners: _,
        'security.inter.broker.protocol': protocol,
        ...common
      } = brokerSettings(stored, '')
      const entries = Object.entries(common).flatMap(([key, value]) =>
        listeners.map(name => [key.replace('.sasl_ssl.', `.${name.toLowerCase()}.`), value]),
      )
      return {
        ...Object.fromEntries(entries),
        'listener.security.protocol.map': listeners.map(name => `${name}:${protocol}`).join(','),
        'inter.broker.listener.name': listeners[0],
      }
    }
    case 'registry':
      return { ...registrySettings(stored), listeners: 'https://0.0.0.0:8081' }
    case 'monitor':
      return { ...asClient, http: { host: '0.0.0.0', port: 9080, tls: { ...server, ca: tls.ca } } }
    case 'dashboard':
      return { ...asClient, tls: server, superUsers }
    default:
      return {}
  }
}

/**
 * Rewrites the addresses in a variable or file: URLs get TLS, and ZooKeeper's members lose their port without
 * it.
 */
export function withProtectedAddresses(text: string, { adminPassword }: ClusterProtection): string {
  return text
    .replace(/http:\/\/([\w.-]+:8081)/g, `https://admin:${adminPassword}@$1`)
    .replaceAll('http://', 'https://')
    .replaceAll(';2181', '')
}
