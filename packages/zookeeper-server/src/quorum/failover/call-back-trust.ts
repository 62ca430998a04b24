/**
 * Decides whether a learner may follow its leader over a connection that the leader has opened.
 *
 * A learner that connects to the leader knows whom it has dialled. In a call-back, the caller only claims the
 * leader's id. SASL does not prove that claim: the learner logs in to the caller, which could relay the login
 * to another member. So a call-back must prove as much as the outgoing connection would:
 *
 *     protection between members    call-back
 *     TLS, with or without SASL     needs a certificate that the learner would accept from the leader
 *     SASL without TLS              is never used
 *     none                          is accepted, because anybody can act as a member anyway
 */
import type { Connection } from '@vivarium/platform'

/** The server's settings that protect the connections between members. */
export interface Protection {
  readonly values: { readonly sslQuorum: boolean }
  readonly quorumTls: { readonly checksHost: boolean } | null
  readonly memberLogins: object | null
}

export function allowsCallBacks({ values, memberLogins }: Protection): boolean {
  return values.sslQuorum || memberLogins === null
}

/** Whether the caller may be taken for the member whose server line names `hosts`. */
export function isTrustedCaller(
  protection: Protection,
  connection: Connection,
  hosts: readonly string[],
): boolean {
  if (!protection.values.sslQuorum) return allowsCallBacks(protection)
  if (protection.quorumTls?.checksHost === false) return connection.peerName !== undefined
  return hosts.some(host => connection.isCertifiedAs?.(host))
}
