import { ConfigError } from '@vivarium/platform'
import type { BrokerSettings } from '../settings.ts'

/**
 * Explains why a starting broker could not connect to ZooKeeper. A server that rejects the broker's
 * certificate only closes the connection, so the broker checks for itself whether that certificate has
 * expired.
 */
export async function explainConnectionFailure(
  settings: BrokerSettings,
  error: Error,
  wallMs: number,
): Promise<ConfigError> {
  const expiry = await certificateExpiry(settings)
  const hasExpired = expiry !== null && expiry.getTime() < wallMs
  const hint = hasExpired
    ? `. This broker's certificate for ZooKeeper expired at ${expiry.toISOString()}`
    : ''
  return new ConfigError({
    key: 'zookeeper.connect',
    value: settings.values['zookeeper.connect'],
    where: settings.given.get('zookeeper.connect')?.where ?? settings.file,
    problem: `could not be reached: ${error.message}${hint}`,
    fix: hasExpired
      ? 'renew the certificate in zookeeper.ssl.keystore.location'
      : 'start the ensemble, or correct the addresses',
    isTransient: true,
  })
}

/** Returns null if the broker presents no certificate to ZooKeeper. */
async function certificateExpiry({ zooKeeperAccess }: BrokerSettings): Promise<Date | null> {
  const certificate = (await zooKeeperAccess.tls?.())?.certificates[0]
  if (certificate === undefined) return null
  const { X509Certificate } = await import('node:crypto')
  return new X509Certificate(certificate).validToDate
}
