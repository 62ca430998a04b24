// Turns a mounted Kubernetes TLS Secret into a PEM key store. The Secret has the key and the certificate in
// two files, but the settings of ZooKeeper and Kafka expect a single file that contains both.

import { realpathSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { type Container, EnvironmentError } from './environment.ts'

const refreshMs = 2_000

/**
 * Builds the key store file that VIVARIUM_TLS_KEYSTORE names from the Secret that is mounted at
 * VIVARIUM_TLS_SECRET. Rewrites the file whenever the Secret is renewed.
 */
export function followTlsSecret(container: Container): void {
  const { VIVARIUM_TLS_SECRET: directory, VIVARIUM_TLS_KEYSTORE: keyStore } = container.env
  if (!directory) return
  if (!keyStore)
    throw new EnvironmentError(
      'VIVARIUM_TLS_SECRET is set without VIVARIUM_TLS_KEYSTORE. Fix: name the file to write',
    )
  const refresh = () => {
    const pem = readKeyAndCertificate(container, directory)
    if (pem === container.read(keyStore)) return
    const temporary = `${keyStore}.${process.pid}`
    writeFileSync(temporary, pem, { mode: 0o600 })
    renameSync(temporary, keyStore)
  }
  refresh()
  let reportedProblem: string | null = null
  setInterval(() => {
    try {
      refresh()
      reportedProblem = null
    } catch (error) {
      reportIfBug(error)
      const { message } = error as Error
      if (message !== reportedProblem) console.error(`${keyStore} keeps its previous certificate: ${message}`)
      reportedProblem = message
    }
  }, refreshMs).unref()
}

function readKeyAndCertificate(container: Container, directory: string): string {
  // The kubelet renews a Secret by pointing the symbolic link `..data` at a new directory. Resolve the link
  // once, so that a renewal between two reads cannot pair the old key with the new certificate.
  const link = join(directory, '..data')
  const version = container.exists(link) ? realpathSync(link) : directory
  const combined = container.read(join(version, 'tls-combined.pem'))
  if (combined !== null) return combined
  const key = container.read(join(version, 'tls.key'))
  const certificate = container.read(join(version, 'tls.crt'))
  if (key !== null && certificate !== null) return `${key.trimEnd()}\n${certificate}`
  throw new EnvironmentError(
    `The Secret at ${directory} has no key and certificate. Fix: give it tls.key and tls.crt, or tls-combined.pem`,
  )
}
