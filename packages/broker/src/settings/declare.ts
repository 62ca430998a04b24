import { type ConfigKey, type ConfigKeys, config } from '@vivarium/platform'

// Shorthands that let the table declare each setting on one line.

type Extra = { dynamic?: 'per-broker' | 'cluster-wide' }
type Range = Extra & { min?: number; max?: number }
type Words = Extra & { oneOf?: readonly string[]; ignoresCase?: boolean }

export const boolean = (value: boolean, about: string, extra: Extra = {}): ConfigKey<boolean> =>
  config.boolean({ default: value, about, ...extra })
export const int = <D extends number | null>(
  value: D,
  about: string,
  extra: Range = {},
): ConfigKey<number | D> => config.int({ default: value, about, ...extra })
export const long = <D extends number | null>(
  value: D,
  about: string,
  extra: Range = {},
): ConfigKey<number | D> => config.long({ default: value, about, ...extra })
export const double = (value: number, about: string, extra: Range = {}): ConfigKey<number> =>
  config.double({ default: value, about, ...extra })
export const string = <D extends string | null>(
  value: D,
  about: string,
  extra: Words = {},
): ConfigKey<string | D> => config.string({ default: value, about, ...extra })
export const list = (
  value: readonly string[],
  about: string,
  extra: Words = {},
): ConfigKey<readonly string[]> => config.list({ default: value, about, ...extra })
export const password = (value: null, about: string, extra: Extra = {}): ConfigKey<string | null> =>
  config.password({ default: value, about, ...extra })
export const { checked } = config

/** Java's Long.MAX_VALUE, which stands for "no limit". */
export const longest = Number.MAX_SAFE_INTEGER
/** Dynamic: can be changed at runtime, per broker or cluster-wide. */
export const live = { dynamic: 'cluster-wide' } as const
/** Dynamic, but only per broker. */
export const livePerBroker = { dynamic: 'per-broker' } as const

/** Keys that Apache Kafka knows and this broker ignores. It warns about them at startup if they are set. */
export function withoutEffect<K extends ConfigKeys>(unsupported: string, keys: K): K {
  return Object.fromEntries(Object.entries(keys).map(([name, key]) => [name, { ...key, unsupported }])) as K
}

/** Like `withoutEffect`, for keys that have no meaning here, so that ignoring them is harmless. */
export function moot<K extends ConfigKeys>(reason: string, keys: K): K {
  const marked = Object.entries(keys).map(([name, key]) => [name, { ...key, isMoot: true }])
  return withoutEffect(reason, Object.fromEntries(marked) as K)
}
