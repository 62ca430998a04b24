// Decides whom the requests to an OAuth provider trust. Kafka takes their stores from the `ssl.*` options of the
// JAAS entry, and not from the settings of the listener or client.
import { ConfigError } from '../config.ts'
import type { Property } from '../properties.ts'
import { revocationRefusal } from './jvm-trust.ts'
import { readTlsIdentity } from './settings.ts'

/** The certificates for requests to an OAuth provider, as PEM text. */
export interface ProviderTls {
  readonly ca?: string | undefined
  /** Whether the process's default CAs are trusted as well as `ca`. */
  readonly keepsDefaultCas?: boolean | undefined
  readonly cert?: string | undefined
  readonly key?: string | undefined
}

/** Kafka uses only the stores of these options, and leaves the protocols and the host check to the JVM. */
const storeSetting = /^(keystore|truststore|key)\./

/**
 * Reads the stores for an https URL. A trust store in the JAAS options replaces all other CAs. Without one, the JVM's
 * trust store adds to the default CAs, so that a flag that is meant for the brokers never locks the provider out.
 * Rejects with a ConfigError if a store in the options cannot be used, or if the JVM's flags ask for revocation checks.
 * `where` is the place of the options.
 */
export async function readProviderTls(
  url: string,
  { options, where }: { options: ReadonlyMap<string, string> | undefined; where: string },
  jvmFlags: ReadonlyMap<string, Property>,
  readFile: (path: string) => Promise<Buffer>,
): Promise<{ tls: ProviderTls; warnings: string[] }> {
  if (new URL(url).protocol !== 'https:') return { tls: {}, warnings: [] }
  const refusal = revocationRefusal(jvmFlags)
  if (refusal !== null) throw refusal
  const explain = (name: string) => ({ key: `the JAAS option ssl.${name}`, where })
  const get = (name: string) => (storeSetting.test(name) && options?.get(`ssl.${name}`)?.trim()) || null
  const { key, certificates, trusted, trustWarnings = [] } = await readTlsIdentity({ get, explain }, readFile)
  const own = key === null ? {} : { key, cert: certificates.join('') }
  const warnings = [...trustWarnings]
  if (trusted !== null) return { tls: { ...own, ca: trusted.join('') }, warnings }
  try {
    const ofJvm = await readTlsIdentity({ get: () => null, explain, jvmFlags }, readFile)
    const tls = ofJvm.trusted === null ? own : { ...own, ca: ofJvm.trusted.join(''), keepsDefaultCas: true }
    return { tls, warnings: [...warnings, ...(ofJvm.trustWarnings ?? [])] }
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return {
      tls: own,
      warnings: [...warnings, `Requests to ${url} trust only the default CAs: ${error.message}`],
    }
  }
}
