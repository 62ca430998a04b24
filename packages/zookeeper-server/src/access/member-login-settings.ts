import { ConfigError, type KerberosOptions, loginFileKey } from '@vivarium/platform'
import type { Credentials } from '@vivarium/zookeeper-protocol'
import type { AccessValues } from './keys.ts'
import type { LoginFile } from './login-file.ts'

/** How quorum peers authenticate to each other. */
export interface MemberLoginSettings {
  /** Passwords of the peers that may authenticate to this server, by user name. */
  readonly users: ReadonlyMap<string, string>
  /** This server's credentials for other peers; null: it connects unauthenticated. */
  readonly own: Credentials | null
  /** Whether an unauthenticated peer is rejected. */
  readonly isRequired: boolean
  /** The keytab that verifies the tickets of other members. It replaces `users`. */
  readonly acceptor?: KerberosOptions | undefined
  /** The Kerberos credentials of this server. They replace `own`. */
  readonly initiator?: KerberosOptions | undefined
}

/**
 * Reads the SASL settings for authentication between members. For a rolling upgrade, an operator enables
 * three settings in this order, each on all servers: `enableSasl`, `learnerRequireSasl`, `serverRequireSasl`.
 * Throws a ConfigError if a setting is enabled while an earlier setting is not.
 */
export function readMemberLogins(
  values: AccessValues,
  loginFile: LoginFile | null,
): MemberLoginSettings | null {
  const steps = [
    'quorum.auth.enableSasl',
    'quorum.auth.learnerRequireSasl',
    'quorum.auth.serverRequireSasl',
  ] as const
  for (const [index, key] of steps.entries()) {
    const missing = steps.slice(0, index).find(earlier => values[key] && !values[earlier])
    if (missing !== undefined)
      throw new ConfigError({
        key,
        value: true,
        problem: `needs ${missing}=true`,
        fix: `add ${missing}=true`,
      })
  }
  if (!values['quorum.auth.enableSasl']) return null
  if (loginFile === null)
    throw new ConfigError({
      key: 'quorum.auth.enableSasl',
      value: true,
      problem: 'needs the passwords or keytabs of the quorum peers',
      fix: `name a JAAS file with the sections QuorumServer and QuorumLearner in ${loginFileKey}`,
    })
  const server = values['quorum.auth.server.saslLoginContext']
  const learner = values['quorum.auth.learnerRequireSasl']
    ? values['quorum.auth.learner.saslLoginContext']
    : null
  const acceptor = loginFile.kerberos(server, 'acceptor')
  const initiator = learner === null ? undefined : loginFile.kerberos(learner, 'initiator')
  const renewal = { kinitCommand: values.kinit, minTimeBeforeReloginMs: values['kerberos.minReLoginTimeMs'] }
  return {
    users: acceptor === undefined ? loginFile.users(server) : new Map(),
    own: learner === null || initiator !== undefined ? null : loginFile.credentials(learner),
    acceptor,
    initiator: initiator && { ...initiator, ...renewal },
    isRequired: values['quorum.auth.serverRequireSasl'],
  }
}
