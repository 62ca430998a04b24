import { ConfigError, type Property } from '@vivarium/platform'
import type { Refuse } from '@vivarium/platform/internal'

const javaClass = 'names a Java class for authentication, but this broker cannot load Java classes'
const javaPolicy = 'names a Java class that restricts changes, but this broker cannot load Java classes'
const oauth = 'org.apache.kafka.common.security.oauthbearer'

/**
 * Security settings that this broker does not support. Each entry lists the values that are harmless and
 * therefore accepted, and the problem to report for any other value.
 */
export const protections: Readonly<Record<string, readonly [harmless: readonly string[], problem: string]>> =
  {
    'authorizer.class.name': [
      ['', 'kafka.security.authorizer.AclAuthorizer', 'kafka.security.auth.SimpleAclAuthorizer'],
      'names a Java authorizer class, but this broker cannot load Java classes',
    ],
    'zookeeper.ssl.crl.enable': [
      ['false'],
      'requires certificate revocation lists, which this broker does not support',
    ],
    'zookeeper.ssl.ocsp.enable': [
      ['false'],
      'requires OCSP revocation checks, which this broker does not support',
    ],
    'principal.builder.class': [
      ['', 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder'],
      javaClass,
    ],
    'sasl.server.callback.handler.class': [
      [
        '',
        `${oauth}.OAuthBearerValidatorCallbackHandler`,
        `${oauth}.secured.OAuthBearerValidatorCallbackHandler`,
      ],
      javaClass,
    ],
    'sasl.login.callback.handler.class': [
      ['', `${oauth}.OAuthBearerLoginCallbackHandler`, `${oauth}.secured.OAuthBearerLoginCallbackHandler`],
      'names a Java class for this broker’s own credentials, but this broker cannot load Java classes',
    ],
    'ssl.engine.factory.class': [[''], javaClass],
    'create.topic.policy.class.name': [[''], javaPolicy],
    'alter.config.policy.class.name': [[''], javaPolicy],
  }

/**
 * Settings of the authorizer's own connection to ZooKeeper that must equal the broker's. Otherwise this broker
 * would read its ACLs from another ensemble, or with less protection, than the operator configured.
 */
export const sharedWithAuthorizer: Readonly<Record<string, string>> = {
  'authorizer.zookeeper.url': 'zookeeper.connect',
  'authorizer.zookeeper.ssl.client.enable': 'zookeeper.ssl.client.enable',
  'authorizer.zookeeper.ssl.crl.enable': 'zookeeper.ssl.crl.enable',
  'authorizer.zookeeper.ssl.ocsp.enable': 'zookeeper.ssl.ocsp.enable',
}

function refuseSeparateAclStore(properties: ReadonlyMap<string, Property>): void {
  if (!properties.get('authorizer.class.name')?.value.trim()) return
  // The order of the servers in a connect string does not matter.
  const normalized = (text = '') =>
    text.trim().replace(/^[^/]*/, hosts => hosts.toLowerCase().split(',').sort().join())
  for (const [key, ofBroker] of Object.entries(sharedWithAuthorizer)) {
    const given = properties.get(key)
    if (
      given === undefined ||
      ['false', normalized(properties.get(ofBroker)?.value)].includes(normalized(given.value))
    )
      continue
    const problem = `differs from ${ofBroker}, but this broker reads ACLs through its own connection to ZooKeeper`
    const fix = `keep the ACLs in the broker’s ensemble, configure that connection with ${ofBroker}, and remove the line`
    throw new ConfigError({ key, value: given.value, where: given.where, problem, fix })
  }
}

/** Refuses to run with weaker security than the operator configured. */
export function refuseMissingProtection(properties: ReadonlyMap<string, Property>): void {
  refuseSeparateAclStore(properties)
  for (const [name, given] of properties) {
    const key = Object.keys(protections).find(
      candidate => name === candidate || isForListener(name, candidate),
    )
    if (key === undefined) continue
    const [harmless, problem] = protections[key]!
    if (harmless.some(value => value.toLowerCase() === given.value.trim().toLowerCase())) continue
    const fix = `${harmless.at(-1)!.length > 5 ? `use ${harmless[1]}, ` : ''}remove the line if only trusted machines reach this broker and its ensemble, or use Apache’s broker`
    throw new ConfigError({ key: name, value: given.value, where: given.where, problem, fix })
  }
}

const validatorKey = 'sasl.oauthbearer.jwt.validator.class'
const ownValidators = ['', `${oauth}.DefaultJwtValidator`, `${oauth}.BrokerJwtValidator`]

/** Refuses Kafka 4's setting for a class that validates OAuth tokens, unless the broker makes the same checks. */
export function refuseTokenValidators(properties: ReadonlyMap<string, Property>, refuse: Refuse): void {
  for (const [key, { value, where }] of properties) {
    if (key !== validatorKey && !isForListener(key, validatorKey)) continue
    if (ownValidators.includes(value.trim())) continue
    const fix = 'remove the line if signature, expiry, audience and issuer are all that a token must prove'
    refuse(new ConfigError({ key, value, where, problem: javaClass, fix }))
  }
}

/** Such as `listener.name.external.plain.sasl.server.callback.handler.class`. */
function isForListener(name: string, key: string): boolean {
  return name.startsWith('listener.name.') && name.endsWith(`.${key}`)
}
