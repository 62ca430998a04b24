import { plainServer, type ScramIdentity, type ScramMechanism, ScramServer } from '@vivarium/kafka-protocol'
import { type Clock, ConfigError, type Disk, type Log, type Random } from '@vivarium/platform'
import type { EntityConfigs } from '../metadata/entity-configs.ts'
import type { BrokerMetrics } from '../metrics/broker-metrics.ts'
import type { BrokerSettings } from '../settings.ts'
import { ListenerKerberos } from './gssapi.ts'
import type { ListenerTexts } from './listener-settings.ts'
import { oauthServer, tokenRules } from './oauth-bearer.ts'
import { providerRequests } from './oauth-listener.ts'
import type { OwnLogin } from './outgoing.ts'
import { ownTokens } from './own-tokens.ts'
import type { Exchange, NewExchange } from './sasl-session.ts'
import { decoyCredential, readScramCredential } from './scram-users.ts'
import type { DelegationTokens } from './tokens/delegation-tokens.ts'
import { principalParts } from './tokens/token-znode.ts'

interface LoginsHost {
  readonly settings: BrokerSettings
  readonly configs: EntityConfigs
  readonly clock: Clock
  readonly disk: Disk
  readonly random: Random
  readonly log: Log
  readonly metrics: BrokerMetrics
}

/** The SASL mechanisms of each listener, with their users. */
export class Logins {
  readonly #broker: LoginsHost
  readonly #tokens: DelegationTokens | null
  /** By listener. */
  readonly #kerberos = new Map<string, ListenerKerberos>()
  #decoySecret: Buffer | null = null
  /**
   * The users that had a SCRAM credential when they tried to log in. Only these names appear in metrics,
   * because an unknown name may be a password that was typed into the wrong field.
   */
  readonly #knownUsers = new Set<string>()

  constructor(broker: LoginsHost, tokens: DelegationTokens | null) {
    this.#broker = broker
    this.#tokens = tokens
  }

  /** Throws a ConfigError if the listener asks for something that this broker lacks. */
  mechanismsOf(texts: ListenerTexts): ReadonlyMap<string, NewExchange> {
    return new Map(texts.mechanisms().map(mechanism => [mechanism, this.#exchangeOf(mechanism, texts)]))
  }

  /** Rejects with a KerberosError if a listener cannot use its keytab. */
  async check(): Promise<void> {
    for (const kerberos of this.#kerberos.values()) await kerberos.check()
  }

  #exchangeOf(mechanism: string, texts: ListenerTexts): NewExchange {
    if (mechanism === 'GSSAPI') {
      const kerberos = new ListenerKerberos(texts, this.#broker.settings, this.#broker.log)
      this.#kerberos.set(texts.listener, kerberos)
      return () => kerberos.newExchange()
    }
    if (mechanism === 'PLAIN') {
      const users = texts.login(mechanism)?.options
      return () => plainServer(user => users?.get(`user_${user}`) ?? null)
    }
    if (mechanism === 'OAUTHBEARER') {
      const { settings, disk, clock } = this.#broker
      const log = this.#broker.log.named(
        'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule',
      )
      const rules = tokenRules(texts, providerRequests(texts, settings, disk), { clock, log })
      return () => oauthServer(rules, () => clock.wallMs())
    }
    return () => this.#scramExchange(mechanism as ScramMechanism)
  }

  #scramExchange(mechanism: ScramMechanism): Exchange {
    let principal = ''
    let isStored = () => true
    const server = new ScramServer({
      mechanism,
      nonce: this.#broker.random.bytes(24).toString('base64'),
      credentialOf: (name, isToken) => {
        if (!isToken && this.#ofUser(mechanism, name) !== null) this.#knownUsers.add(name)
        if (!isToken && this.#knownUsers.has(name)) principal = `User:${name}`
        // A credential that was replaced, or that cannot be parsed, still counts as stored.
        isStored = () =>
          isToken ? this.#tokens!.has(name) : this.#broker.configs.userTexts(name).has(mechanism)
        const find = isToken ? this.#ofToken : this.#ofUser
        this.#decoySecret ??= this.#broker.random.bytes(32)
        const decoy = decoyCredential(mechanism, name, this.#decoySecret)
        return find(mechanism, name) ?? { credential: decoy, user: null }
      },
    })
    return {
      take: message => {
        const step = server.take(message)
        if ('refused' in step)
          this.#broker.metrics.clientFailures.add({ kind: 'login', reason: mechanism, principal })
        return step
      },
      isCredentialDeleted: () => !isStored(),
    }
  }

  readonly #ofUser = (mechanism: ScramMechanism, user: string): ScramIdentity | null => {
    const text = this.#broker.configs.userTexts(user).get(mechanism)
    const credential = text === undefined ? null : readScramCredential(text)
    return credential && { credential, user }
  }

  readonly #ofToken = (mechanism: ScramMechanism, id: string): ScramIdentity | null => {
    const found = this.#tokens?.login(mechanism, id) ?? null
    if (found === null) return null
    const { credential, token } = found
    const lifetimeMs = token.expiryMs - this.#broker.clock.wallMs()
    return { credential, user: principalParts(token.owner).principalName, lifetimeMs }
  }

  /** This broker's credentials for the listener of the same name on other brokers. */
  ownLogin(texts: ListenerTexts): OwnLogin {
    const { given, file, values } = this.#broker.settings
    const mechanism = values['sasl.mechanism.inter.broker.protocol']
    const offered = texts.mechanisms()
    if (!offered.includes(mechanism))
      throw new ConfigError({
        key: 'sasl.mechanism.inter.broker.protocol',
        value: mechanism,
        where: given.get('sasl.mechanism.inter.broker.protocol')?.where ?? file,
        problem: `cannot be used between brokers through the listener ${texts.listener}`,
        fix: `use one of ${offered.join(', ')}, or add it to sasl.enabled.mechanisms`,
      })
    if (mechanism === 'GSSAPI') return this.#kerberos.get(texts.listener)!.ownLogin
    const options = texts.login(mechanism)?.options
    if (mechanism === 'OAUTHBEARER') {
      const { settings, disk } = this.#broker
      return {
        mechanism,
        token: ownTokens(texts, options, settings, providerRequests(texts, settings, disk)),
      }
    }
    const [username, password] = [options?.get('username'), options?.get('password')]
    if (username !== undefined && password !== undefined)
      return { mechanism: mechanism as 'PLAIN', username, password }
    throw new ConfigError({
      key: texts.prefixed(`${mechanism.toLowerCase()}.sasl.jaas.config`),
      where: file,
      problem: 'lacks the username and password with which this broker authenticates to other brokers',
      fix: 'add them',
    })
  }
}
