// The key store and the trust store of a listener.
import { ConfigError, type Disk, readTlsIdentity, type TlsIdentity } from '@vivarium/platform'
import type { Purpose } from '@vivarium/platform/internal'
import type { BrokerSettings } from '../settings.ts'
import { ListenerTexts } from './listener-settings.ts'

/** Rejects with a ConfigError if a store cannot be used. */
export async function readListenerIdentity(
  settings: BrokerSettings,
  texts: ListenerTexts,
  disk: Disk,
): Promise<TlsIdentity> {
  const checksPeers = asksForCertificates(texts) || isBetweenBrokers(settings, texts.listener)
  const values = {
    get: (key: string) => texts.get(`ssl.${key}`),
    explain: (key: string) => {
      const found = texts.find(`ssl.${key}`)
      return {
        key: found?.key ?? `ssl.${key}`,
        ...(found?.where === undefined ? {} : { where: found.where }),
      }
    },
    jvmFlags: checksPeers ? settings.jvmFlags : undefined,
  }
  const identity = await readTlsIdentity(values, path => disk.readFile(path))
  if (identity.key !== null) return checksPeers ? identity : { ...identity, trustWarnings: [] }
  throw new ConfigError({
    key: 'ssl.keystore.location',
    where: settings.file,
    problem: `is missing or holds no private key, and the listener ${texts.listener} uses TLS`,
    fix: 'set it to a key store with this broker’s key and certificate',
  })
}

/** Reads the stores of all listeners as a start does, and returns the warnings about them. */
export async function trustWarningsOf(settings: BrokerSettings, disk: Disk): Promise<string[]> {
  const warnings = new Set<string>()
  for (const { name, securityProtocol } of settings.listeners) {
    if (!usesTls(securityProtocol)) continue
    const identity = await readListenerIdentity(settings, new ListenerTexts(name, settings), disk)
    for (const warning of identity.trustWarnings ?? []) warnings.add(warning)
  }
  return [...warnings]
}

/** A broker is a client only on the listeners between brokers, and shows its certificate there only if asked. */
export function purposesOf(settings: BrokerSettings, texts: ListenerTexts): Purpose[] {
  const isClient = isBetweenBrokers(settings, texts.listener) && asksForCertificates(texts)
  return isClient ? ['serverAuth', 'clientAuth'] : ['serverAuth']
}

export function usesTls(securityProtocol: string): boolean {
  return securityProtocol.endsWith('SSL')
}

function isBetweenBrokers(
  { interBrokerListener, controlPlaneListener }: BrokerSettings,
  name: string,
): boolean {
  return name === interBrokerListener || name === controlPlaneListener
}

function asksForCertificates(texts: ListenerTexts): boolean {
  return /^(required|requested)$/i.test(texts.get('ssl.client.auth') ?? '')
}
