import type { Certified } from '@vivarium/platform/certificates'

const dayMs = 86_400_000
/** Browsers reject servers whose certificates are valid for longer. */
const validDays = 825
const authorityDays = 3650

/**
 * Everything that secures a cluster on one machine: a certificate authority (CA), a server certificate, and
 * two users.
 */
export interface ClusterProtection {
  /** The CA certificate, which clients must trust. */
  readonly authority: string
  /** The CA's key, which signs new server certificates. Missing in the first version of this format. */
  readonly authorityKey?: string
  /** The servers' key and certificate. */
  readonly server: Certified
  /** Password of the superuser `admin`. */
  readonly adminPassword: string
  /** The password with which brokers authenticate to each other. */
  readonly brokerPassword: string
}

/** The superusers of such a cluster. */
export const superUsers: readonly string[] = ['User:admin', 'User:broker']

interface Sources {
  wallMs: number
  randomBytes: (count: number) => Buffer
}

/** Generates new keys and passwords. */
export async function protectCluster(
  hosts: readonly string[],
  { wallMs, randomBytes }: Sources,
): Promise<ClusterProtection> {
  // Loaded lazily, so that unsecured clusters do not wait for it.
  const { makeCertificate } = await import('@vivarium/platform/certificates')
  const { key, certificate } = makeCertificate({
    name: 'Vivarium cluster authority',
    ...daysFrom(wallMs, authorityDays),
  })
  const passwords = { adminPassword: newPassword(randomBytes), brokerPassword: newPassword(randomBytes) }
  return certify({ authority: certificate, authorityKey: key, ...passwords }, hosts, wallMs)
}

/**
 * Issues a new key and certificate for the servers, for example because their host name has changed.
 * Everything else is kept.
 */
export async function certify(
  protection: Omit<ClusterProtection, 'server'> & { authorityKey: string },
  hosts: readonly string[],
  wallMs: number,
): Promise<ClusterProtection> {
  const { makeCertificate } = await import('@vivarium/platform/certificates')
  const authority = { certificate: protection.authority, key: protection.authorityKey }
  const server = makeCertificate({ name: 'vivarium', hosts, authority, ...daysFrom(wallMs, validDays) })
  return { ...protection, server }
}

function daysFrom(wallMs: number, days: number): { from: Date; until: Date } {
  return { from: new Date(wallMs - dayMs), until: new Date(wallMs + days * dayMs) }
}

function newPassword(randomBytes: Sources['randomBytes']): string {
  return randomBytes(18).toString('base64url')
}

/** The files that hold the servers' key with its certificate, and the CA certificate. */
export interface ProtectionFiles {
  readonly server: string
  readonly authority: string
}

/** Settings of a broker that listens at `address` with TLS, SASL and ACLs. */
export function protectedBrokerSettings(
  { adminPassword, brokerPassword }: ClusterProtection,
  files: ProtectionFiles,
  address: string,
): Record<string, string> {
  const users = `username="broker" password="${brokerPassword}" user_broker="${brokerPassword}" user_admin="${adminPassword}"`
  return {
    listeners: `SASL_SSL://${address}`,
    'security.inter.broker.protocol': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${users};`,
    // Apache's brokers do not start without it.
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config':
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': files.server,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': files.authority,
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'super.users': superUsers.join(';'),
  }
}

/** Properties with which Apache's clients and tools connect as `admin`. */
export function adminProperties(
  { adminPassword }: ClusterProtection,
  files: Pick<ProtectionFiles, 'authority'>,
): Record<string, string> {
  return {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${adminPassword}";`,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': files.authority,
  }
}

/** Options with which `@vivarium/kafka-client` connects as `admin`. */
export function adminSecurity({ adminPassword, authority }: ClusterProtection): {
  tls: { ca: string }
  sasl: { mechanism: 'PLAIN'; username: string; password: string }
} {
  return {
    tls: { ca: authority },
    sasl: { mechanism: 'PLAIN', username: 'admin', password: adminPassword },
  }
}
