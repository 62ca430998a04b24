import { ConfigError } from '../config.ts'
import type { JaasEntry } from '../jaas.ts'
import type { Property } from '../properties.ts'

/**
 * Kerberos credentials for SASL/GSSAPI. If `keytab` is not set, the client uses the ticket that `kinit` has
 * put into the ticket cache.
 */
export interface KerberosOptions {
  /** Such as `app@EXAMPLE.COM`. Required with `keytab`. `_HOST` stands for the name of this machine. */
  readonly principal?: string | undefined
  /** Path of the keytab; `true` for the system's default. It is read again for each new ticket. */
  readonly keytab?: string | boolean | undefined
  /**
   * Name of the ticket cache; `true` for the system's default. If `keytab` is set too, the cache is tried
   * first.
   */
  readonly ticketCache?: string | boolean | undefined
  /**
   * The first component of the servers' principals. Default: `kafka` for brokers, `zookeeper` for ZooKeeper
   * servers. The value may also be a whole principal such as `kafka/_HOST@EXAMPLE.COM`, where `_HOST` stands
   * for the name of each server.
   */
  readonly serviceName?: string | undefined
  /**
   * Whether to replace a server's name by the reverse DNS name of its address. Default: true for ZooKeeper,
   * false for Kafka.
   */
  readonly canonicalizeHostName?: boolean | undefined
  /** Path of `krb5.conf`. A process can use only one. Default: `KRB5_CONFIG`, or else `/etc/krb5.conf`. */
  readonly krb5Conf?: string | undefined
  /** The command that renews the ticket in `ticketCache`. Default: `kinit`. */
  readonly kinitCommand?: string | undefined
  /** Share of a ticket's lifetime after which it is renewed. Default: 0.8. */
  readonly renewWindowFactor?: number | undefined
  /** Largest random addition to `renewWindowFactor`. Default: 0.05. */
  readonly renewJitter?: number | undefined
  /** Shortest time between two tickets, unless the first would expire meanwhile. Default: 1 minute. */
  readonly minTimeBeforeReloginMs?: number | undefined
}

export const kerberosModule = 'Krb5LoginModule'

/** The JVM flag that names `krb5.conf`. */
const krb5ConfKey = 'java.security.krb5.conf'
/** JVM flags that replace `krb5.conf`. The system's library has nothing like them. */
const realmKeys = ['java.security.krb5.realm', 'java.security.krb5.kdc']

export function isKerberosFlag(key: string): boolean {
  return key === krb5ConfKey || realmKeys.includes(key)
}

/**
 * Reads the options of a `Krb5LoginModule`, and the JVM's `flags`. `source` names the JAAS entry in error
 * messages. The role 'acceptor' is for servers, which verify their clients' tickets and therefore need a
 * keytab. Throws a ConfigError.
 */
export function readKerberosOptions(
  { options }: JaasEntry,
  flags: ReadonlyMap<string, Property>,
  source: { key: string; where?: string | undefined },
  role: 'initiator' | 'acceptor' = 'initiator',
): KerberosOptions {
  const fail = (problem: string, fix: string): never => {
    throw new ConfigError({ key: source.key, ...(source.where && { where: source.where }), problem, fix })
  }
  const isTrue = (name: string) => options.get(name)?.toLowerCase() === 'true'
  const principal = options.get('principal')
  const keytab = isTrue('useKeyTab') && withoutFileUrl(options.get('keyTab'))
  const ticketCache = isTrue('useTicketCache') && withoutFileUrl(options.get('ticketCache'))
  const withKeytab = 'useKeyTab=true keyTab="…" principal="…"'
  if (role === 'acceptor' && keytab === false)
    fail('has no keytab, which a server needs to verify tickets', `add ${withKeytab}`)
  if (keytab === false && ticketCache === false)
    fail('has neither a keytab nor a ticket cache', `add ${withKeytab}, or useTicketCache=true`)
  if (keytab !== false && ticketCache === false && principal === undefined)
    fail('has a keytab but no principal', 'add principal="…"; `klist -k` lists those of a keytab')
  const serviceName = options.get('serviceName')
  const krb5Conf = readKrb5Conf(flags)
  return {
    ...(principal !== undefined && { principal }),
    ...(keytab !== false && { keytab }),
    ...(ticketCache !== false && { ticketCache }),
    ...(serviceName !== undefined && { serviceName }),
    ...(krb5Conf !== undefined && { krb5Conf }),
  }
}

/** Kafka's properties for Kerberos, and the option that each sets. */
export const kafkaKerberosKeys = {
  'sasl.kerberos.service.name': 'serviceName',
  'sasl.kerberos.kinit.cmd': 'kinitCommand',
  'sasl.kerberos.ticket.renew.window.factor': 'renewWindowFactor',
  'sasl.kerberos.ticket.renew.jitter': 'renewJitter',
  'sasl.kerberos.min.time.before.relogin': 'minTimeBeforeReloginMs',
} as const satisfies Record<string, keyof KerberosOptions>

/** Reads the `sasl.kerberos.*` properties of a Kafka client. Throws a ConfigError. */
export function readKafkaKerberos(textOf: (key: string) => string | undefined): KerberosOptions {
  const options = Object.entries(kafkaKerberosKeys).flatMap(([key, option]): [string, string | number][] => {
    const value = textOf(key)?.trim()
    if (value === undefined) return []
    if (optionTypes.get(option)!.includes('string')) return [[option, value]]
    if (value !== '' && Number(value) >= 0) return [[option, Number(value)]]
    throw new ConfigError({
      key,
      value,
      problem: 'is not a number of 0 or more',
      fix: 'correct or remove it',
    })
  })
  return Object.fromEntries(options)
}

function readKrb5Conf(flags: ReadonlyMap<string, Property>): string | undefined {
  const key = realmKeys.find(candidate => flags.has(candidate))
  if (key === undefined) return flags.get(krb5ConfKey)?.value
  throw new ConfigError({
    key,
    ...flags.get(key)!,
    problem: 'cannot be passed to the system’s Kerberos library',
    fix: `put the realm and its KDC into a krb5.conf, and name that with -D${krb5ConfKey}=…`,
  })
}

/** Java also accepts `file:///etc/a.keytab`. Without a name, the default is meant. */
function withoutFileUrl(name: string | undefined): string | true {
  return name?.replace(/^file:(\/\/)?/, '') ?? true
}

/** Returns what is wrong with options that a program has passed, as the end of a sentence; or null. */
export function kerberosOptionsProblem(options: KerberosOptions): string | null {
  const given: ReadonlyMap<string, unknown> = new Map(Object.entries(options))
  for (const [name, value] of given) {
    if (name === 'mechanism' || value === undefined) continue
    const types = optionTypes.get(name)
    if (types === undefined) return `has no option ${name}; it takes ${[...optionTypes.keys()].join(', ')}`
    if (!types.includes(typeof value)) return `takes a ${types.join(' or ')} as ${name}`
    if (typeof value === 'number' && !(value >= 0)) return `takes no ${name} of ${value}`
  }
  return options.keytab && !options.ticketCache && !options.principal
    ? 'needs a principal with a keytab'
    : null
}

const optionTypes: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    principal: ['string'],
    keytab: ['string', 'boolean'],
    ticketCache: ['string', 'boolean'],
    serviceName: ['string'],
    canonicalizeHostName: ['boolean'],
    krb5Conf: ['string'],
    kinitCommand: ['string'],
    renewWindowFactor: ['number'],
    renewJitter: ['number'],
    minTimeBeforeReloginMs: ['number'],
  } satisfies Record<keyof KerberosOptions, string[]>),
)
