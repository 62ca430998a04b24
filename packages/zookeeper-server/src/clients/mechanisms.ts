import type { Random } from '@vivarium/platform'
import { KerberosService, parseAuthToLocal } from '@vivarium/platform/internal'
import { DigestServer, digestServices } from '@vivarium/zookeeper-protocol'
import { aclName, gssapiServer, type SaslServer } from '../access/sasl.ts'
import type { ServerSettings } from '../settings.ts'

/** Returns a function that starts the SASL exchange with a client; null if SASL is not configured. */
export function clientMechanism(
  { logins, values }: ServerSettings,
  random: Random,
): (() => SaslServer) | null {
  const { users, kerberos } = logins
  if (kerberos !== undefined) {
    const service = new KerberosService(kerberos)
    const rules = parseAuthToLocal(values['security.auth_to_local'])
    // Java's clients wait for a last reply without a token.
    return () => gssapiServer(service, peer => ({ reply: null, user: aclName(peer, rules, values) }))
  }
  if (users === null) return null
  return () =>
    new DigestServer(
      digestServices.client,
      random.bytes(24).toString('base64'),
      user => users.get(user) ?? null,
    )
}
