import type { ConfigKey } from '@vivarium/platform'
import type { BrokerSettings } from '../settings.ts'
import { brokerKeys } from './keys.ts'

/** Kafka's ConfigSource codes. */
export const configSource = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  dynamicBrokerLogger: 6,
  group: 8,
} as const

/** A value that a key could take, and the name under which it was given. */
export interface ConfigSynonym {
  name: string
  value: string | null
  source: number
}

/** The effective value of a key. */
export interface ConfigInForce extends Omit<ConfigSynonym, 'name'> {
  /**
   * The values from all sources of this key, with the effective value first. Each value is in the unit of its
   * own setting, for example hours for `log.retention.hours`.
   */
  synonyms: ConfigSynonym[]
}

/** All values of a broker's key, the effective one first. The last one is the default. */
export function brokerSynonyms({ stored, given }: BrokerSettings, name: string): ConfigSynonym[] {
  const texts = [
    [stored.own.get(name), configSource.dynamicBroker],
    [stored.shared.get(name), configSource.dynamicDefaultBroker],
    [given.get(name)?.value.trim(), configSource.staticBroker],
  ] as const
  const known = (brokerKeys as Record<string, ConfigKey<unknown>>)[name]
  const found: ConfigSynonym[] = []
  for (const [value, source] of texts) if (value !== undefined) found.push({ name, value, source })
  return [...found, { name, value: configText(known?.default), source: configSource.default }]
}

/** Formats a value as in `server.properties`. */
export function configText(value: unknown): string | null {
  if (value === null || value === undefined) return null
  if (value === Number.MAX_SAFE_INTEGER) return '9223372036854775807'
  if (Array.isArray(value)) return value.join(',')
  if (typeof value === 'number' && Math.abs(value) >= 1e21)
    return String(value).toUpperCase().replace('+', '')
  return String(value)
}
