import type { SaslServerExchange, SaslStep } from '@vivarium/kafka-protocol'
import { ConfigError, type KerberosOptions, type Log, silentLog } from '@vivarium/platform'
import {
  GssapiClient,
  KerberosError,
  type KerberosPeer,
  KerberosService,
  kafkaKerberosKeys,
  kerberosModule,
  parseAuthToLocal,
  parsePrincipal,
  readKerberosOptions,
} from '@vivarium/platform/internal'
import { type BrokerValues, brokerKeys } from '../settings/keys.ts'
import { listenerProperty } from '../settings/listener-keys.ts'
import type { BrokerSettings } from '../settings.ts'
import { ListenerTexts } from './listener-settings.ts'
import type { OwnLogin } from './outgoing.ts'

const rulesKey = 'sasl.kerberos.principal.to.local.rules'
type KerberosKey = keyof typeof kafkaKerberosKeys | typeof rulesKey

/**
 * Handles Kerberos authentication on one listener. The `sasl.kerberos.*` settings are looked up at each use,
 * because they can change while the broker runs.
 */
export class ListenerKerberos {
  /** The credentials of this broker. */
  readonly options: KerberosOptions
  readonly #texts: ListenerTexts
  readonly #settings: BrokerSettings
  readonly #log: Log
  readonly #service: KerberosService

  /** Throws a ConfigError if the listener has no keytab, or an invalid setting. */
  constructor(texts: ListenerTexts, settings: BrokerSettings, log: Log) {
    this.#texts = texts
    this.#settings = settings
    this.#log = log.named('org.apache.kafka.common.security.kerberos.KerberosLogin')
    const source = { key: texts.prefixed('gssapi.sasl.jaas.config'), where: settings.file }
    const entry = texts.login('GSSAPI')
    if (entry === null)
      throw new ConfigError({
        ...source,
        problem: `is missing, and so is a ${kerberosModule} in the KafkaServer section of a JAAS file, but the listener offers GSSAPI`,
        fix: 'add one of them, or list other mechanisms in sasl.enabled.mechanisms',
      })
    const given = readKerberosOptions(entry, settings.jvmFlags ?? new Map(), source, 'acceptor')
    const serviceName = given.serviceName ?? parsePrincipal(given.principal ?? '')?.primary
    const getters = Object.entries(kafkaKerberosKeys).map(([key, option]) => [
      option,
      { enumerable: true, get: () => this.#valueOf(key as KerberosKey) ?? serviceName },
    ])
    this.options = Object.defineProperties({ ...given }, Object.fromEntries(getters))
    this.#service = new KerberosService(given)
    for (const key of [...Object.keys(kafkaKerberosKeys), rulesKey]) this.#ownValue(key as KerberosKey)
  }

  /** The value that is set for this listener alone. Throws a ConfigError if it is invalid. */
  #ownValue<K extends KerberosKey>(key: K): BrokerValues[K] | undefined {
    const own =
      listenerProperty(this.#settings, this.#texts.listener, key) ??
      this.#settings.given.get(this.#texts.prefixed(`gssapi.${key}`))
    try {
      return own && (brokerKeys[key].parse(own.value.trim()) as BrokerValues[K])
    } catch (error) {
      const problem = (error as Error).message
      throw new ConfigError({ key: this.#texts.prefixed(key), ...own!, problem, fix: 'correct or remove it' })
    }
  }

  #valueOf<K extends KerberosKey>(key: K): BrokerValues[K] {
    try {
      return this.#ownValue(key) ?? this.#settings.values[key]
    } catch (error) {
      // Only a tool that writes to ZooKeeper directly can store such a value.
      this.#log.warn(`Ignoring a setting: ${(error as Error).message}`)
      return this.#settings.values[key]
    }
  }

  /** Rejects with a KerberosError unless the library and the keytab can be used. */
  check(): Promise<void> {
    return this.#service.check()
  }

  /** Starts the exchange with a client. */
  newExchange(): SaslServerExchange {
    const exchange = this.#service.exchange()
    return {
      take: async token => {
        try {
          const next = await exchange(token)
          return Buffer.isBuffer(next) ? { reply: next, user: null } : this.#admit(next)
        } catch (error) {
          if (!(error instanceof KerberosError)) throw error
          // The details name files and principals, which an unauthenticated client must not learn.
          this.#log.info(error.message)
          return {
            refused: `Authentication failed with SASL mechanism GSSAPI: ${error.reason}. Fix: ${error.fix}`,
          }
        }
      },
    }
  }

  #admit({ principal, defaultRealm }: KerberosPeer): SaslStep {
    const parts = parsePrincipal(principal)
    const user = parts && parseAuthToLocal(this.#valueOf(rulesKey).join(' '))(parts, defaultRealm)
    if (user) return { reply: Buffer.alloc(0), user }
    return { refused: `Authentication failed: no rule of ${rulesKey} maps ${principal} to a user name` }
  }

  /** Authenticates this broker to other brokers. */
  get ownLogin(): OwnLogin {
    const warn = (message: string) => this.#log.warn(message)
    return {
      mechanism: 'GSSAPI',
      authenticate: (exchange, { host }) =>
        new GssapiClient(
          this.options,
          { host, serviceName: 'kafka', canonicalizeHostName: false },
          warn,
        ).authenticate(exchange),
    }
  }
}

/** The Kerberos credentials of the listeners that offer GSSAPI, by listener. Throws a ConfigError. */
export function keytabsOf(settings: BrokerSettings): Map<string, KerberosOptions> {
  const offering = settings.listeners
    .filter(({ securityProtocol }) => securityProtocol.startsWith('SASL'))
    .map(({ name }) => new ListenerTexts(name, settings))
    .filter(texts => texts.mechanisms().includes('GSSAPI'))
  return new Map(
    offering.map(texts => [texts.listener, new ListenerKerberos(texts, settings, silentLog).options]),
  )
}
