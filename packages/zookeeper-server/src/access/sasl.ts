import {
  type AuthToLocal,
  KerberosError,
  type KerberosPeer,
  type KerberosService,
  parsePrincipal,
} from '@vivarium/platform/internal'
import type { AccessValues } from './keys.ts'

/** The server's next step: its reply, with the user once that is certain; or why it rejects the client. */
export type SaslStep =
  | { readonly reply: Buffer | null; readonly user: string | null }
  | { readonly refused: string }

/** The server's side of one exchange. DIGEST-MD5 responds synchronously, GSSAPI asynchronously. */
export interface SaslServer {
  take(token: Buffer): SaslStep | Promise<SaslStep>
}

/** `admit` makes the last step for a client that has proved its principal. */
export function gssapiServer(
  service: KerberosService,
  admit: (peer: KerberosPeer) => SaslStep | Promise<SaslStep>,
): SaslServer {
  const exchange = service.exchange()
  return {
    async take(token) {
      try {
        const next = await exchange(token)
        return Buffer.isBuffer(next) ? { reply: next, user: null } : await admit(next)
      } catch (error) {
        if (!(error instanceof KerberosError)) throw error
        return { refused: error.message }
      }
    },
  }
}

/**
 * Returns the name of a Kerberos principal in ACLs. The `auth_to_local` rules map the principal to a user
 * name. The host and the realm are appended to that name, unless the settings remove them. A principal to
 * which no rule applies keeps its whole name. Source: SaslServerCallbackHandler.
 */
export function aclName(
  { principal, defaultRealm }: KerberosPeer,
  rules: AuthToLocal,
  values: Pick<AccessValues, 'kerberos.removeHostFromPrincipal' | 'kerberos.removeRealmFromPrincipal'>,
): string {
  const parts = parsePrincipal(principal)
  const short = parts && rules(parts, defaultRealm)
  if (parts === null || short === null) return principal
  const host =
    parts.instance === null || values['kerberos.removeHostFromPrincipal'] ? '' : `/${parts.instance}`
  const realm = parts.realm === null || values['kerberos.removeRealmFromPrincipal'] ? '' : `@${parts.realm}`
  return short + host + realm
}
