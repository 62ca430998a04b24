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
  const tls = await findTlsProblem(settings, wallMs)
  return new ConfigError({
    key: 'zookeeper.connect',
    value: settings.values['zookeeper.connect'],
    where: settings.given.get('zookeeper.connect')?.where ?? settings.file,
    problem: `could not be reached: ${error.message}${tls === null ? '' : `. ${tls.problem}`}`,
    fix: tls?.fix ?? 'start the ensemble, or correct the addresses',
    isTransient: true,
  })
}

/** Checks for an expired certificate and for unreadable TLS files. Returns null if it finds no problem. */
async function findTlsProblem(
  { zooKeeperAccess }: BrokerSettings,
  wallMs: number,
): Promise<{ problem: string; fix: string } | null> {
  // The stores are read again here, and may have been replaced or removed since the broker started.
  const identity = await zooKeeperAccess.tls?.().catch((error: Error) => error)
  if (identity instanceof Error)
    return {
      problem: `This broker can no longer load its TLS files for ZooKeeper (${identity.message})`,
      fix: 'restore the key store and the trust store, and check that the ensemble is running',
    }
  const certificate = identity?.certificates[0]
  if (certificate === undefined) return null
  const { X509Certificate } = await import('node:crypto')
  const expiry = new X509Certificate(certificate).validToDate
  if (expiry.getTime() >= wallMs) return null
  return {
    problem: `This broker's certificate for ZooKeeper expired at ${expiry.toISOString()}`,
    fix: 'renew the certificate in zookeeper.ssl.keystore.location',
  }
}
