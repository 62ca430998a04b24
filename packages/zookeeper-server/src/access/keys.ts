import { type ConfigValues, config } from '@vivarium/platform'
import { parseAuthToLocal } from '@vivarium/platform/internal'
import { hashOf } from './authentication.ts'

const { boolean, checked, list, string } = config

const noOwnTicket =
  'a server verifies its clients’ tickets with the keytab alone, and needs no ticket for that'

/** The keys of `zoo.cfg` for authentication. */
// biome-ignore format: one line for each key
export const accessKeys = {
  'DigestAuthenticationProvider.enabled': boolean({ default: true, about: 'Whether clients may authenticate with the digest scheme (user and password).' }),
  'DigestAuthenticationProvider.superDigest': string({ default: null, about: '`user:hash` of the superuser, who bypasses all ACLs.' }),
  'DigestAuthenticationProvider.digestAlg': checked(
    string({ default: null, about: 'Hash function of the digest scheme, such as SHA-256 or SHA3-256; default: SHA1. Existing ACLs keep their old hashes, and no longer match.' }),
    name => (hashOf(name) === null ? 'is not one of SHA1, SHA-224 to SHA-512, SHA3-224 to SHA3-512, or MD5' : null),
  ),
  'vivarium.reconfig.password': string({ default: null, about: 'If set, only the superuser and the digest user `reconfig` with this password may change the members, whatever the ACLs and skipACL say.' }),
  'vivarium.ssl.formerNames.enabled': boolean({ default: true, about: 'Whether x509 ACLs also grant access under the name that releases before 0.4 gave a certificate.' }),
  ensembleAuthName: string({ default: null, about: 'Names of this ensemble, separated by commas. A client that names another one with the ensemble scheme is disconnected.' }),
  letAnySaslUserDoX: string({ default: null, about: 'A name that stands for every SASL user in ACLs.' }),
  'java.security.auth.login.config': string({ default: null, about: 'JAAS file with the users or the keytab for SASL. Apache ZooKeeper takes it from a JVM flag.' }),
  'sasl.serverconfig': string({ default: null, about: 'Section of the JAAS file that authenticates clients; default: Server.' }),
  'fips-mode': boolean({ default: false, about: 'Whether to refuse to start if clients or members would authenticate with DIGEST-MD5.' }),
  allowSaslFailedClients: boolean({ default: false, about: 'Whether a client whose SASL authentication fails may continue unauthenticated.' }),
  sessionRequireClientSASLAuth: boolean({ default: false, about: 'Whether a client must authenticate with SASL before its first request.' }),
  'enforce.auth.enabled': boolean({ default: false, about: 'Whether a client must authenticate with one of enforce.auth.schemes before its first request.' }),
  'enforce.auth.schemes': list({ default: [], about: 'Schemes that satisfy enforce.auth.enabled: sasl, digest, x509, ip.' }),

  'quorum.auth.enableSasl': boolean({ default: false, about: 'Whether to enable SASL authentication between quorum peers.' }),
  'quorum.auth.learnerRequireSasl': boolean({ default: false, about: 'Whether this server authenticates with SASL when it connects to other quorum peers.' }),
  'quorum.auth.serverRequireSasl': boolean({ default: false, about: 'Whether this server rejects quorum peers that do not authenticate.' }),
  'quorum.auth.learner.saslLoginContext': string({ default: 'QuorumLearner', about: 'Section of the JAAS file with the credentials that this server presents to other quorum peers.' }),
  'quorum.auth.server.saslLoginContext': string({ default: 'QuorumServer', about: 'Section of the JAAS file that authenticates other quorum peers.' }),
  'quorum.auth.kerberos.servicePrincipal': string({ default: null, about: 'Kerberos principal of the other quorum peers, in which _HOST stands for the host of each server line; default: zkquorum/localhost.' }),

  'java.security.krb5.conf': string({ default: null, about: 'Path of krb5.conf; default: KRB5_CONFIG, or else /etc/krb5.conf. Apache ZooKeeper takes it from a JVM flag.' }),
  'security.auth_to_local': checked(
    string({ default: 'DEFAULT', about: 'Rules that shorten the first component of a client’s Kerberos principal, separated by spaces.' }),
    rules => parseAuthToLocal(rules) && null,
  ),
  'kerberos.removeHostFromPrincipal': boolean({ default: false, about: 'Whether ACLs name a Kerberos principal without its host.' }),
  'kerberos.removeRealmFromPrincipal': boolean({ default: false, about: 'Whether ACLs name a Kerberos principal without its realm.' }),
  'kerberos.canonicalizeHostNames': boolean({ default: false, about: 'Whether the principals of quorum peers use the reverse DNS names of the hosts in the server lines.' }),
  'kerberos.minReLoginTimeMs': config.long({ default: 60_000, min: 0, about: 'Minimum time between two Kerberos ticket renewals of this server, ms.' }),
  kinit: string({ default: 'kinit', about: 'Command that renews this server’s Kerberos ticket, if it comes from a ticket cache.' }),
  jaasLoginRenew: string({ default: null, about: 'Time between two Kerberos logins, ms.', unsupported: noOwnTicket }),
} as const

export type AccessValues = ConfigValues<typeof accessKeys>
