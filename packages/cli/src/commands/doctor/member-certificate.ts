import { X509Certificate } from 'node:crypto'
import { checkServerIdentity } from 'node:tls'
import { isWildcard } from '@vivarium/platform'
import type { ServerSettings } from '@vivarium/zookeeper-server'
import { type Finding, warning } from './finding.ts'

/**
 * Checks that the other members will admit the certificate with which this server connects to them. It is only a
 * warning, because a certificate for the address that they see passes too, and that address is unknown here.
 */
export function examineMemberCertificate(path: string, settings: ServerSettings): Finding[] {
  const { quorum, quorumTls, outgoingQuorumTls = quorumTls } = settings
  const pem = outgoingQuorumTls?.identity.certificates[0]
  if (quorum === null || pem === undefined || !quorumTls?.checksIncomingHost) return []
  const certificate = new X509Certificate(pem).toLegacyObject()
  const hosts = quorum.members.peers.flatMap(({ endpoints }) => endpoints.map(({ host }) => host))
  // A wildcard in this server's own line hides the name by which the others know it.
  const passes = (host: string) => isWildcard(host) || checkServerIdentity(host, certificate) === undefined
  if (hosts.some(passes)) return []
  return [
    warning(
      path,
      'the certificate of ssl.quorum is valid for no host in the server lines, so the members refuse this server unless the certificate names the address from which it connects',
      'add this server’s host to the certificate, or set ssl.quorum.clientHostnameVerification=false on all members',
    ),
  ]
}
