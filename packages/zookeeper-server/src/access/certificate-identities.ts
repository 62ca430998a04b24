import type { Connection } from '@vivarium/platform'
import type { FormerNames } from '@vivarium/platform/internal'
import type { Identity } from './acl.ts'

/**
 * Returns the identities that a client's certificate proves: its name, and its former name, which stored
 * ACLs may hold. An ACL with the scheme `auth` stores both.
 */
export function certificateIdentities(
  { peerName, formerPeerName }: Connection,
  formerNames: FormerNames,
): Identity[] {
  if (peerName === undefined) return []
  const own = { scheme: 'x509', id: peerName }
  if (formerPeerName === undefined || !formerNames.isEnabled) return [own]
  const onGranted = () => formerNames.used(peerName, formerPeerName, 'An ACL')
  return [own, { scheme: 'x509', id: formerPeerName, onGranted }]
}
