import { adminProperties } from '@vivarium/broker/protected-cluster'
import { formatAddress } from '@vivarium/platform'
import { formatProperties } from '@vivarium/platform/internal'
import type { StoredProtection } from '../protection.ts'
import { type PathBelow, type Plan, type PlannedProcess, planSingle, type UpOptions } from './planned.ts'

/** Plans the schema registry. In a protected cluster it uses TLS, and its users are those of the brokers. */
export function planRegistry(options: UpOptions, brokers: readonly PlannedProcess[], at: PathBelow): Plan {
  const { host, registryPort: port, protection } = options
  const settings = {
    listeners: `${protection === null ? 'http' : 'https'}://${formatAddress({ host, port })}`,
    'kafkastore.bootstrap.servers': brokers.map(({ address }) => formatAddress(address!)).join(','),
    ...(protection !== null && protectedSettings(protection)),
  }
  const config = { file: 'schema-registry.properties', text: formatProperties(settings) }
  return planSingle('registry', { host, port }, config, at)
}

export function protectedSettings({
  protection,
  files,
}: Omit<StoredProtection, 'clientFiles'>): Record<string, string> {
  const access = Object.entries(adminProperties(protection, files))
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': files.server,
    'authentication.method': 'BASIC',
    ...Object.fromEntries(access.map(([key, value]) => [`kafkastore.${key}`, value])),
  }
}

/** The address of that registry for processes of the cluster, with credentials if it needs them. */
export function registryUrl({ host, registryPort: port, protection }: UpOptions): string {
  const address = formatAddress({ host, port })
  if (protection === null) return `http://${address}`
  return `https://admin:${encodeURIComponent(protection.protection.adminPassword)}@${address}`
}
