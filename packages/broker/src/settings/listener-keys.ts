import type { ConfigKey, Property } from '@vivarium/platform'
import { brokerKeys } from './keys.ts'

/** Key store settings, which can be updated dynamically only per listener. */
export const keyStoreKeys: readonly string[] = [
  'ssl.keystore.type',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.keystore.key',
  'ssl.keystore.certificate.chain',
  'ssl.key.password',
  'ssl.truststore.type',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.truststore.certificates',
]
const limitKeys: readonly string[] = ['max.connections', 'max.connection.creation.rate']

const prefix = 'listener.name.'

/** A setting that is for one listener only, such as `listener.name.external.ssl.keystore.location`. */
export interface ListenerKey {
  readonly listener: string
  readonly key: string
  readonly declaration: ConfigKey<unknown>
}

/** Null if a running broker cannot change the setting for one listener (KIP-226). */
export function liveListenerKey(name: string): ListenerKey | null {
  if (!name.startsWith(prefix)) return null
  const dot = name.indexOf('.', prefix.length)
  const key = name.slice(dot + 1)
  const isKeyStore = keyStoreKeys.includes(key)
  const isKerberos = key.startsWith('sasl.kerberos.') && Object.hasOwn(brokerKeys, key)
  if (dot < 0 || !(isKeyStore || isKerberos || limitKeys.includes(key))) return null
  const declaration = (brokerKeys as Readonly<Record<string, ConfigKey<unknown>>>)[key]!
  return { listener: name.slice(prefix.length, dot), key, declaration }
}

/** The broker-wide key that a per-listener or per-mechanism key overrides; null if there is none. */
export function keyOfAllListeners(name: string): string | null {
  const key = /^listener\.name\.[^.]+\.(.+)$/.exec(name)?.[1]
  if (key === undefined) return null
  const plain = key.replace(/^[\w-]+\.(?=sasl\.)/, '')
  return Object.hasOwn(brokerKeys, plain) ? plain : null
}

/** The name of a setting for one listener. */
export function listenerKey(listener: string, key: string): string {
  return `${prefix}${listener.toLowerCase()}.${key}`
}

/** The setting of one listener: from ZooKeeper, or else from `server.properties`. */
export function listenerProperty(
  {
    stored,
    given,
  }: { stored: Record<'own' | 'shared', ReadonlyMap<string, string>>; given: ReadonlyMap<string, Property> },
  listener: string,
  key: string,
): Property | undefined {
  const name = listenerKey(listener, key)
  const value = liveListenerKey(name) === null ? undefined : (stored.own.get(name) ?? stored.shared.get(name))
  return value === undefined ? given.get(name) : { value, where: 'ZooKeeper' }
}

/** The keys that take effect after `listener.name.<listener>.`, with the mechanism where they need one. */
const perListener: readonly RegExp[] = [
  /^ssl\./,
  /^max\.connection(s|\.creation\.rate)$/,
  /^sasl\.(enabled\.mechanisms|server\.max\.receive\.size)$/,
  /^(gssapi\.)?sasl\.kerberos\./,
  /^(oauthbearer\.)?sasl\.oauthbearer\./,
  /^([a-z\d-]+\.)?connections\.max\.reauth\.ms$/,
  /^[a-z\d-]+\.sasl\.(jaas\.config|(server|login)\.callback\.handler\.class)$/,
]

/** Returns why a key has no effect after a listener's prefix, or null if it takes effect. */
export function perListenerProblem(key: string): string | null {
  const keys: Readonly<Record<string, ConfigKey<unknown>>> = brokerKeys
  const plain = [key, key.replace(/^[\w-]+\./, '')].find(name => Object.hasOwn(keys, name))
  if (plain === undefined) return 'the key is unknown'
  const { unsupported } = keys[plain]!
  if (unsupported !== undefined) return unsupported
  if (perListener.some(pattern => pattern.test(key))) return null
  if (perListener.at(-1)!.test(`plain.${plain}`))
    return 'put the SASL mechanism, in lower case, after the listener’s name'
  return 'set it without the prefix, for all listeners'
}

/** Returns a warning for each per-listener setting that has no effect. */
export function listenerKeyWarnings(
  properties: ReadonlyMap<string, Property>,
  listeners: readonly string[],
): string[] {
  const prefixes = listeners.map(listener => listenerKey(listener, ''))
  return [...properties].flatMap(([name, { value, where }]) => {
    if (!name.startsWith(prefix)) return []
    const own = prefixes.find(start => name.startsWith(start))
    const problem =
      own === undefined
        ? `the prefixes of this broker’s listeners are ${prefixes.join(', ')}`
        : perListenerProblem(name.slice(own.length))
    if (problem !== null) return `${where}: ${name} has no effect: ${problem}`
    if (name.endsWith('.ssl.client.auth') && !/^(required|requested|none)$/i.test(value.trim()))
      return `${where}: ${name} is not one of required, requested, none, so the listener does not require certificates`
    return []
  })
}

/**
 * Apache Kafka applies `ssl.client.auth` to a SASL_SSL listener only with the listener's prefix (KIP-684). We
 * apply it in any case, so that no client gets in without a certificate that the operator has asked for. Returns
 * a warning for each listener that therefore refuses clients whom Apache Kafka admits.
 */
export function clientAuthWarnings(
  properties: ReadonlyMap<string, Property>,
  listeners: readonly { name: string; securityProtocol: string }[],
): string[] {
  const general = properties.get('ssl.client.auth')
  if (general === undefined || !/^(required|requested)$/i.test(general.value.trim())) return []
  const value = general.value.trim()
  return listeners.flatMap(({ name, securityProtocol }) => {
    const own = `listener.name.${name.toLowerCase()}.ssl.client.auth`
    if (securityProtocol !== 'SASL_SSL' || properties.has(own)) return []
    return [
      `${general.where}: ssl.client.auth=${value} also applies to the SASL_SSL listener ${name}, unlike in Apache Kafka. Fix: set ${own}=none to admit its clients without a certificate, or ${own}=${value} to keep the check`,
    ]
  })
}
