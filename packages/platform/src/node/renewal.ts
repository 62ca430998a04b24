import { isDeepStrictEqual } from 'node:util'
import { background } from '../background.ts'
import type { Clock, Timer } from '../clock.ts'
import type { Log } from '../log.ts'
import { type Purpose, renewalProblem } from '../tls/renewed-certificate.ts'
import type { TlsIdentity } from '../tls/settings.ts'
import { contextOptions } from './tls.ts'

const reloadMs = 10_000

/**
 * Periodically reloads certificates with `read`, and updates the `tls` object in place. `tls` is a
 * TlsIdentity or Node's TLS options. Clients and servers read that object for each new connection, so renewed
 * certificates take effect without a restart. A TlsIdentity's certificate must keep the given `purposes`.
 */
export function renewCertificates(
  { clock, log }: { clock: Clock; log: Log },
  tls: object,
  read: () => Promise<object | null>,
  purposes: readonly Purpose[] = [],
): Timer {
  const reload = async () => {
    const next = { ...tls, ...(await read()) }
    if (isDeepStrictEqual(next, { ...tls })) return
    // Validate the new certificates before using them. `createSecureContext` throws if the key and the
    // certificate do not match, which happens while only one of the two files has been replaced.
    const options = 'certificates' in next ? contextOptions(next as TlsIdentity) : next
    process.getBuiltinModule('node:tls').createSecureContext(options)
    const found =
      'certificates' in next && renewalProblem(tls as TlsIdentity, next as TlsIdentity, purposes, Date.now())
    if (found) throw new Error(`the key store ${found.problem}. Fix: ${found.fix}`)
    Object.assign(tls, next)
    log.info('The key stores have changed: new connections use the new certificates')
  }
  return clock.every(reloadMs, () =>
    background(reload(), error => log.error(`The old certificates stay in use: ${error.message}`)),
  )
}
