import { ConfigError, type JaasEntry, parseJaas, readConfig } from '@vivarium/platform'
import { refuseDisallowedModule } from '@vivarium/platform/internal'
import { type BrokerValues, brokerKeys } from '../settings/keys.ts'
import { listenerKey, listenerProperty } from '../settings/listener-keys.ts'
import type { BrokerSettings } from '../settings.ts'

/** The SASL mechanisms of this broker, and the login module that configures each in JAAS. */
export const mechanismModules: Readonly<Record<string, string>> = {
  GSSAPI: 'Krb5LoginModule',
  PLAIN: 'PlainLoginModule',
  'SCRAM-SHA-256': 'ScramLoginModule',
  'SCRAM-SHA-512': 'ScramLoginModule',
  OAUTHBEARER: 'OAuthBearerLoginModule',
}

const mechanismOf = (key: string): string | null =>
  key.startsWith('sasl.oauthbearer.') ? 'OAUTHBEARER' : null

/** The parts of a broker's settings and JAAS file that concern one listener. */
export class ListenerTexts {
  readonly listener: string
  readonly #settings: Pick<BrokerSettings, 'given' | 'stored' | 'loginFile' | 'jvmFlags'>

  constructor(
    listener: string,
    settings: Pick<BrokerSettings, 'given' | 'stored' | 'loginFile' | 'jvmFlags'>,
  ) {
    this.listener = listener
    this.#settings = settings
  }

  /** The entry for this listener, `listener.name.<name>.<key>`, or else the one for all. */
  find(key: string, mechanism = mechanismOf(key)): { key: string; value: string; where?: string } | null {
    // An entry for one mechanism, `listener.name.<name>.<mechanism>.<key>`, takes precedence over both.
    if (mechanism !== null) {
      const specific = `${mechanism.toLowerCase()}.${key}`
      if (this.#settings.given.has(this.prefixed(specific))) return this.find(specific, null)
    }
    const own = listenerProperty(this.#settings, this.listener, key)
    const found = own ?? this.#settings.given.get(key)
    if (found === undefined) return null
    return {
      key: own === undefined ? key : this.prefixed(key),
      value: found.value.trim(),
      where: found.where,
    }
  }

  get(key: string): string | null {
    return this.find(key)?.value ?? null
  }

  /** The parsed value of an entry. Throws a ConfigError if it is invalid. */
  value<Key extends keyof BrokerValues>(key: Key, mechanism?: string): BrokerValues[Key] {
    const found = this.find(key, mechanism)
    if (found === null) return brokerKeys[key].default as BrokerValues[Key]
    const given = new Map([[found.key, { value: found.value, where: found.where ?? '' }]])
    return readConfig({ [found.key]: brokerKeys[key] }, given).values[found.key] as BrokerValues[Key]
  }

  prefixed(key: string): string {
    return listenerKey(this.listener, key)
  }

  /** The login configuration of a mechanism; null if there is none. Throws a ConfigError if it is invalid. */
  login(mechanism: string): JaasEntry | null {
    const module = mechanismModules[mechanism]
    const key = this.prefixed(`${mechanism.toLowerCase()}.sasl.jaas.config`)
    const given = this.#settings.given.get(key)
    if (given === undefined) {
      const sections = [`${this.listener.toLowerCase()}.KafkaServer`, 'KafkaServer']
      const entries = sections
        .map(name => this.#settings.loginFile.get(name))
        .find(found => found !== undefined)
      return entries?.find(entry => entry.module === module) ?? null
    }
    const fail = (problem: string): never => {
      const fix =
        mechanism === 'GSSAPI'
          ? `write com.sun.security.auth.module.${module} required useKeyTab=true keyTab="…" principal="…";`
          : `write org.apache.kafka.common.security.….${module} required username="…" password="…";`
      throw new ConfigError({ key, where: given.where, problem, fix })
    }
    let entry: JaasEntry
    try {
      entry = parseJaas(given.value)
    } catch (error) {
      return fail((error as Error).message)
    }
    return entry.module === module ? entry : fail(`names ${entry.module}, which is not for ${mechanism}`)
  }

  /** The enabled SASL mechanisms. Throws a ConfigError if this broker lacks one. */
  mechanisms(): string[] {
    const found = this.find('sasl.enabled.mechanisms')
    const names = (found?.value ?? 'GSSAPI').split(',').map(name => name.trim())
    const missing = names.find(name => !Object.hasOwn(mechanismModules, name))
    if (missing === undefined) {
      for (const name of names)
        refuseDisallowedModule(mechanismModules[name]!, this.#settings.jvmFlags ?? new Map())
      return names
    }
    throw new ConfigError({
      key: found?.key ?? 'sasl.enabled.mechanisms',
      value: found?.value,
      ...(found?.where === undefined ? {} : { where: found.where }),
      problem: `asks for the SASL mechanism ${missing}, which this broker does not support`,
      fix: `use some of ${Object.keys(mechanismModules).join(', ')}`,
    })
  }
}
