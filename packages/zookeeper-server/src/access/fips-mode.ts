import { ConfigError, type Property } from '@vivarium/platform'
import type { ClientLogins } from './client-logins.ts'
import type { AccessValues } from './keys.ts'
import type { MemberLoginSettings } from './member-login-settings.ts'

/** Throws a ConfigError if `fips-mode=true` meets SASL DIGEST-MD5. */
export function refuseDigestInFipsMode(
  {
    file,
    values,
    properties,
  }: { file: string; values: AccessValues; properties: ReadonlyMap<string, Property> },
  clients: ClientLogins,
  members: MemberLoginSettings | null,
): void {
  const isUsedByMembers = members !== null && (members.acceptor === undefined || members.own !== null)
  if (!values['fips-mode'] || (clients.users === null && !isUsedByMembers)) return
  throw new ConfigError({
    key: 'fips-mode',
    value: true,
    where: properties.get('fips-mode')?.where ?? file,
    problem: `forbids MD5, which SASL DIGEST-MD5 authentication of ${isUsedByMembers ? 'members' : 'clients'} needs`,
    fix: 'set fips-mode=false, or use Kerberos or certificates instead of passwords',
  })
}
