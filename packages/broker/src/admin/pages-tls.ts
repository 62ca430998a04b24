import { ConfigError, type Disk, readTlsIdentity, type TlsServer } from '@vivarium/platform'
import type { BrokerSettings } from '../settings.ts'

/**
 * TLS for the HTTP endpoints, with the broker's own key store; null without `vivarium.http.tls`. Rejects with
 * a ConfigError if the key store cannot be used.
 */
export async function pagesTls(
  { file, values, given }: BrokerSettings,
  disk: Disk,
  onRefused: TlsServer['onRefused'],
): Promise<TlsServer | null> {
  if (!values['vivarium.http.tls']) return null
  const ssl = {
    get: (name: string) => given.get(`ssl.${name}`)?.value ?? null,
    explain: (name: string) => ({ key: `ssl.${name}`, where: given.get(`ssl.${name}`)?.where ?? file }),
  }
  const identity = await readTlsIdentity(ssl, path => disk.readFile(path))
  if (identity.key !== null) return { ...identity, clientAuth: 'required', onRefused }
  throw new ConfigError({
    ...ssl.explain('keystore.location'),
    problem: 'is missing or holds no private key, and vivarium.http.tls=true',
    fix: 'set it to a key store with this broker’s key and certificate',
  })
}
