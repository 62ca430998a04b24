import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The files with which the owner of a protected cluster connects to it. */
export interface ClientFiles {
  /** For Apache's tools: `--command-config`. */
  readonly client: string
  /** For Apache's tools: `--zk-tls-config-file`, and `-client-configuration` of zkCli.sh. */
  readonly zookeeper: string
}

/** Paths of a secure cluster's keys, certificates and credentials, whether they exist or not. */
export function clientFilesIn(dataDirectory: string): ClientFiles {
  const folder = protectionFolder(dataDirectory)
  return { client: join(folder, 'client.properties'), zookeeper: join(folder, 'zookeeper.properties') }
}

/** Directory with the keys, certificates and passwords of a cluster. */
export function protectionFolder(dataDirectory: string): string {
  return join(dataDirectory, 'config', 'protection')
}

/** Whether a start with `--secure` has protected the cluster. */
export function isProtected(dataDirectory: string): boolean {
  return existsSync(protectionFile(dataDirectory))
}

/** File with the whole protection, from which the other files are derived. */
export function protectionFile(dataDirectory: string): string {
  return join(protectionFolder(dataDirectory), 'protection.json')
}
