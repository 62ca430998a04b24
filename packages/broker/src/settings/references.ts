// The rules for references to config providers in a running broker. Only the references in server.properties
// are resolved: otherwise, a client that may alter configs could read the broker's files and environment.
import type { ConfigKey } from '@vivarium/platform'
import { providersKey, referencesIn } from '@vivarium/platform/internal'
import type { BrokerSettings, StoredSettings } from '../settings.ts'

/** Settings that cannot be secret, because clients and tools find the cluster's parts through them. */
const publicKeys = [
  'advertised.listeners',
  'broker.rack',
  'listeners',
  'log.dir',
  'log.dirs',
  'zookeeper.connect',
]

const onlyInFile = 'config providers work only in server.properties'

/** Whether a config provider supplied text for this setting that responses and logs must not show. */
export function isResolvedSecret(
  { given }: BrokerSettings,
  name: string,
  { type }: ConfigKey<unknown>,
): boolean {
  const isText = type === 'string' || type === 'list' || type === 'password'
  return isText && given.get(name)?.resolved !== undefined && !publicKeys.includes(name)
}

/** Returns why a dynamic setting is refused because it involves a config provider, or null. */
export function referenceProblem(
  name: string,
  text: string,
  { given, stored }: Pick<BrokerSettings, 'given' | 'stored'>,
): string | null {
  if (name === providersKey || name.startsWith(`${providersKey}.`))
    return `${name} cannot be updated dynamically: ${onlyInFile}`
  // Apache's brokers may have stored a list of providers in ZooKeeper.
  const lists = [
    given.get(providersKey)?.value,
    stored.own.get(providersKey),
    stored.shared.get(providersKey),
  ]
  if (referencesIn(text, lists.join(',')).length === 0) return null
  return `${name} refers to a config provider, but ${onlyInFile}: set it there, or pass the value itself`
}

/** Drops the stored settings that involve a config provider, and appends the reasons to `notes`. */
export function withoutReferences(
  { given }: BrokerSettings,
  stored: StoredSettings,
  notes: string[],
): StoredSettings {
  const usable = (texts: ReadonlyMap<string, string>) => {
    const kept = new Map<string, string>()
    for (const [name, text] of texts) {
      // The list of providers stays visible, so that an operator can delete it.
      const problem = name.startsWith(providersKey) ? null : referenceProblem(name, text, { given, stored })
      if (problem === null) kept.set(name, text)
      else notes.push(`Ignoring a setting in ZooKeeper: ${problem}`)
    }
    return kept
  }
  return { own: usable(stored.own), shared: usable(stored.shared) }
}
