// A registry writes to the brokers under its own credentials. These rules keep it from lending them to every visitor.
import type { ClusterOptions } from '@vivarium/kafka-client'
import { type Address, ConfigError, formatAddress, type Property, type TlsServer } from '@vivarium/platform'
import type { Refuse } from '@vivarium/platform/internal'
import { isLoopback } from '@vivarium/platform/internal/base'

type Brokers = Pick<ClusterOptions, 'bootstrapServers' | 'tls' | 'sasl'>
type Listener = Address & { readonly tls: Pick<TlsServer, 'clientAuth'> | null }
type Properties = ReadonlyMap<string, Property>

/** Whether other machines can use a listener without a certificate. */
function isExposed({ host, tls }: Listener): boolean {
  return !isLoopback(host) && tls?.clientAuth !== 'required'
}

/** Logins are verified by the brokers, so they need a listener that takes passwords. */
export function hasPassword({ sasl }: Brokers): boolean {
  return sasl != null && 'password' in sasl
}

function hasCredentials({ sasl, tls }: Brokers): boolean {
  const hasCertificate =
    typeof tls === 'object' && tls !== null && ('cert' in tls ? tls.cert !== undefined : 'pfx' in tls)
  return sasl != null || hasCertificate
}

export function asksForLoginByDefault(brokers: Brokers, listeners: readonly Listener[]): boolean {
  return hasPassword(brokers) && listeners.some(isExposed)
}

/** Returns a listener on which a login would show a password that the brokers take only over TLS. */
export function unencryptedListener(brokers: Brokers, listeners: readonly Listener[]): Listener | undefined {
  return brokers.tls ? listeners.find(listener => isExposed(listener) && listener.tls === null) : undefined
}

/** Refuses a registry whose default login would expose passwords. `fix` names the ways out. */
export function refuseUnencryptedLogin(
  brokers: Brokers,
  listeners: readonly Listener[],
  { key, fix }: { key: string; fix: string },
  refuse: Refuse,
): void {
  const plain = unencryptedListener(brokers, listeners)
  if (plain === undefined || !hasPassword(brokers)) return
  const problem = `is missing, so clients would send their passwords for the brokers to ${formatAddress(plain)} unencrypted, although the brokers use TLS`
  refuse(new ConfigError({ key, problem, fix }))
}

/** Refuses a registry that has credentials, but can demand neither a login nor a certificate. */
export function refuseOpenPort(brokers: Brokers, listeners: readonly Listener[], refuse: Refuse): void {
  const exposed = listeners.find(isExposed)
  if (exposed === undefined || !hasCredentials(brokers) || hasPassword(brokers)) return
  refuse(
    new ConfigError({
      key: 'authentication.method',
      problem: `is missing, so everybody who reaches ${formatAddress(exposed)} could change schemas with the registry’s credentials`,
      fix: 'in schema-registry.properties, use an https listener with ssl.client.authentication=REQUIRED, or admit everybody with authentication.method=NONE',
    }),
  )
}

const clientAuths = new Map<string, TlsServer['clientAuth']>([
  ['REQUIRED', 'required'],
  ['REQUESTED', 'requested'],
  ['NONE', 'none'],
])

/** Reads `ssl.client.authentication`, or else Confluent's older `ssl.client.auth`. */
export function clientAuthOf(given: Properties): TlsServer['clientAuth'] {
  const textOf = (key: string) => given.get(key)?.value.trim().toUpperCase()
  const older = textOf('ssl.client.auth') === 'TRUE' ? 'REQUIRED' : 'NONE'
  return clientAuths.get(textOf('ssl.client.authentication') ?? older) ?? 'none'
}

const javaCheck = 'names a Java class that checks clients, but this registry cannot load Java classes'

/** Settings of Confluent's registry that restrict its clients, with the values that this registry cannot honour. */
const checks: readonly [key: string, unsupported: RegExp, problem: string][] = [
  ['ssl.client.authentication', /^(?!(required|requested|none)$)/i, 'is not REQUIRED, REQUESTED or NONE'],
  ['ssl.client.auth', /^(?!(true|false)$)/i, 'is not true or false'],
  [
    'authentication.roles',
    /[^*]/,
    'admits only some roles, but this registry admits all users of the brokers',
  ],
  ['confluent.schema.registry.authorizer.class', /./, javaCheck],
  ['rest.servlet.initializor.classes', /security/i, javaCheck],
  ['resource.extension.class', /security/i, javaCheck],
  ['schema.registry.resource.extension.class', /security/i, javaCheck],
]

/** Refuses to run with weaker checks than the operator configured. */
export function refuseMissingChecks(given: Properties, refuse: Refuse): void {
  for (const [key, unsupported, problem] of checks) {
    const { value, where = '' } = given.get(key) ?? {}
    if (value === undefined || !unsupported.test(value.trim())) continue
    const fix = 'correct or remove the line; with authentication.method=BASIC, the brokers’ ACLs apply'
    refuse(new ConfigError({ key, value, where, problem, fix }))
  }
}
