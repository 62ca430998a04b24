// The JVM's system properties that decide whom a TLS connection trusts. All its other security properties only
// restrict algorithms or the JVM itself, and `readJvmFlags` names them as having no effect.
import { ConfigError } from '../config.ts'
import type { SslValues } from './ssl-values.ts'

const revocationFlag = 'com.sun.net.ssl.checkRevocation'
/** The JVM's default trust store, by the names of the settings that it stands in for. */
const storeFlags: Readonly<Record<string, string>> = {
  'truststore.location': 'javax.net.ssl.trustStore',
  'truststore.password': 'javax.net.ssl.trustStorePassword',
  'truststore.type': 'javax.net.ssl.trustStoreType',
}

export const trustFlags: readonly string[] = [revocationFlag, ...Object.values(storeFlags)]

/** Returns an error if the JVM would refuse revoked certificates, because we would admit them. */
export function revocationRefusal(jvmFlags: SslValues['jvmFlags']): ConfigError | null {
  const flag = jvmFlags?.get(revocationFlag)
  if (flag?.value.trim().toLowerCase() !== 'true') return null
  return new ConfigError({
    key: `-D${revocationFlag}`,
    value: flag.value,
    where: flag.where,
    problem:
      'asks for a check of revocation lists, which is not supported, so revoked certificates would be trusted',
    fix: 'remove the flag, and shut revoked certificates out with Deny ACLs or with a new CA',
  })
}

/** Returns the settings of the JVM's default trust store, which replaces the system's CAs; null if there is none. */
export function jvmTrustStore({ jvmFlags }: SslValues): SslValues | null {
  const flagOf = (name: string) => jvmFlags?.get(storeFlags[name] ?? '')
  if (!flagOf('truststore.location')?.value) return null
  return {
    get: name => flagOf(name)?.value || null,
    explain: name => ({ key: `-D${storeFlags[name]}`, where: flagOf(name)?.where ?? '' }),
  }
}
