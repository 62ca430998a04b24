import { randomBytes, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import {
  adminProperties,
  type ClusterProtection,
  certify,
  type ProtectionFiles,
  protectCluster,
} from '@vivarium/broker/protected-cluster'
import { isWildcard } from '@vivarium/platform'
import { formatProperties } from '@vivarium/platform/internal'
import {
  type ClientFiles,
  clientFilesIn,
  isProtected,
  protectionFile,
  protectionFolder,
} from '../../local-cluster/protection-files.ts'
import { ToolError } from '../../tool/tool-error.ts'
import { writeIfNew } from '../../write-whole.ts'

const minDaysLeft = 30

/** The protection of a cluster, and the files that its servers and clients read. */
export interface StoredProtection {
  readonly protection: ClusterProtection
  readonly files: ProtectionFiles
  readonly clientFiles: ClientFiles
}

/**
 * Reads the passwords and certificates that an earlier start with `--secure` has stored, or creates them. The
 * passwords and the CA stay the same even if the host changes. Only the current user can read the files.
 */
export async function protectionIn(dataDirectory: string, host: string): Promise<StoredProtection> {
  const folder = protectionFolder(dataDirectory)
  const file = protectionFile(dataDirectory)
  const files = { server: join(folder, 'server.pem'), authority: join(folder, 'authority.pem') }
  const clientFiles = clientFilesIn(dataDirectory)
  const known = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as ClusterProtection) : null
  const protection = await current(known, namesOf(host))
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const write = (path: string, text: string) => writeIfNew(path, text, { mode: 0o600 })
  // The other files are derived from the first, so an interrupted start does no harm.
  write(file, JSON.stringify(protection))
  write(files.server, protection.server.key + protection.server.certificate)
  write(files.authority, protection.authority)
  write(clientFiles.client, formatProperties(adminProperties(protection, files)))
  write(clientFiles.zookeeper, formatProperties(zooKeeperClientProperties(files)))
  return { protection, files, clientFiles }
}

/**
 * Decides whether the cluster runs with TLS and authentication. `isSecure` is null if the user gave neither
 * `--secure` nor `--open`. Throws a ToolError if `isSecure` is null and the cluster was secured before,
 * because security may be turned off only on explicit request.
 */
export async function chosenProtection(
  { dataDirectory, host }: { dataDirectory: string; host: string },
  isSecure: boolean | null,
): Promise<{ protection: StoredProtection | null; wasProtected: boolean }> {
  const wasProtected = isProtected(dataDirectory)
  if (wasProtected && isSecure === null)
    throw new ToolError(
      `The cluster on ${dataDirectory} was protected with --secure. Fix: start it with --secure, or with --open to open it to all users of this machine, or start another one with --data`,
    )
  return { protection: isSecure === true ? await protectionIn(dataDirectory, host) : null, wasProtected }
}

/** The certificates with which the cluster's own processes connect to each other, as PEM strings. */
export function ownCertificates({ authority, server }: ClusterProtection): {
  ca: string
  cert: string
  key: string
} {
  return { ca: authority, cert: server.certificate, key: server.key }
}

/** Properties with which clients of ZooKeeper present the cluster's certificate. */
export function zooKeeperClientProperties({ server, authority }: ProtectionFiles): Record<string, string> {
  return {
    'zookeeper.ssl.client.enable': 'true',
    'zookeeper.ssl.keystore.location': server,
    'zookeeper.ssl.truststore.location': authority,
  }
}

async function current(
  known: ClusterProtection | null,
  hosts: readonly string[],
): Promise<ClusterProtection> {
  if (known === null) return protectCluster(hosts, { wallMs: Date.now(), randomBytes })
  if (isValid(known.server.certificate, hosts)) return known
  const { authority, authorityKey, adminPassword, brokerPassword } = known
  if (authorityKey !== undefined && isValid(authority))
    return certify({ authority, authorityKey, adminPassword, brokerPassword }, hosts, Date.now())
  const renewed = await protectCluster(hosts, { wallMs: Date.now(), randomBytes })
  return { ...renewed, adminPassword, brokerPassword }
}

/** Whether a certificate is valid for a while, and for all these hosts. */
function isValid(text: string, hosts: readonly string[] = []): boolean {
  const certificate = new X509Certificate(text)
  const daysLeft = (certificate.validToDate.getTime() - Date.now()) / 86_400_000
  const isFor = (host: string) =>
    (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  return daysLeft > minDaysLeft && hosts.every(isFor)
}

/** The names under which clients may reach a server that listens on `host`. */
function namesOf(host: string): string[] {
  const others = isWildcard(host)
    ? [
        hostname(),
        ...Object.values(networkInterfaces()).flatMap(list => (list ?? []).map(({ address }) => address)),
      ]
    : [host]
  return [...new Set(['127.0.0.1', 'localhost', ...others.map(name => name.replace(/%.*$/, ''))])]
}
