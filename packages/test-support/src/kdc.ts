import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from './free-ports.ts'
import { ServerProcess } from './server-process.ts'
import { until } from './until.ts'

const run = promisify(execFile)

/** The KDC also needs its UDP port, which on 127.0.0.1 is the lease of `freePort`. */
const host = '127.0.0.2'

export const realm = 'VIVARIUM.TEST'
/** A second realm of the same KDC. Neither trusts the other. */
export const otherRealm = 'OTHER.TEST'

/** The value for a test's `skip` option. */
export const withoutKdc: string | false =
  !['/usr/sbin/krb5kdc', '/usr/sbin/kadmin.local', '/usr/bin/kinit'].every(existsSync) &&
  'not installed: krb5-kdc, krb5-admin-server and krb5-user (npm run interop installs them)'

/**
 * MIT's KDC on loopback, with its files in a temporary folder. Its `krb5.conf` names no other KDC, and turns
 * DNS look-ups off.
 */
export class Kdc implements AsyncDisposable {
  readonly folder: string
  readonly #port: number
  #process: ServerProcess | null = null
  #output = ''

  private constructor(folder: string, port: number) {
    this.folder = folder
    this.#port = port
  }

  /**
   * Starts the KDC. `lifetimeSeconds` is the maximum ticket lifetime. `clockSkewSeconds` is the allowed clock
   * skew, and so also the time for which an expired ticket is still accepted.
   */
  static async start({ lifetimeSeconds = 3600, clockSkewSeconds = 300 } = {}): Promise<Kdc> {
    const kdc = new Kdc(await mkdtemp(join(tmpdir(), 'kdc-')), await freePort())
    const address = `${host}:${kdc.#port}`
    const database = (name: string) => `${name} = {
  database_name = ${kdc.folder}/${name}
  key_stash_file = ${kdc.folder}/${name}.stash
  max_life = ${lifetimeSeconds}s
  max_renewable_life = 1d
  supported_enctypes = aes256-cts-hmac-sha1-96:normal
}`
    await kdc.file(
      'kdc.conf',
      `[kdcdefaults]\nkdc_listen = ${address}\nkdc_tcp_listen = ${address}\n[logging]\nkdc = STDERR\n` +
        `[realms]\n${database(realm)}\n${database(otherRealm)}\n`,
    )
    await kdc.writeKrb5Conf('krb5.conf', clockSkewSeconds)
    for (const name of [realm, otherRealm])
      await kdc.#run('/usr/sbin/kdb5_util', '-r', name, '-P', 'master', 'create', '-s')
    await kdc.resume()
    return kdc
  }

  get krb5Conf(): string {
    return join(this.folder, 'krb5.conf')
  }

  /** The JVM flag that names `krb5Conf`. */
  get flag(): string {
    return `-Djava.security.krb5.conf=${this.krb5Conf}`
  }

  /** Environment variables that keep a program away from the Kerberos files of this machine. */
  get env(): Record<string, string> {
    return {
      KRB5_CONFIG: this.krb5Conf,
      KRB5_KDC_PROFILE: join(this.folder, 'kdc.conf'),
      KRB5_KTNAME: join(this.folder, 'default.keytab'),
      KRB5CCNAME: join(this.folder, 'default.cache'),
      KRB5RCACHEDIR: this.folder,
    }
  }

  /** The log, which has a line for each request. */
  get output(): string {
    return this.#output + (this.#process?.output ?? '')
  }

  /** Writes a file into the folder, and returns its path. */
  async file(name: string, text: string): Promise<string> {
    await writeFile(join(this.folder, name), text)
    return join(this.folder, name)
  }

  writeKrb5Conf(name: string, clockSkewSeconds: number): Promise<string> {
    const realms = [realm, otherRealm].map(name => `${name} = {\n  kdc = ${host}:${this.#port}\n}`)
    const defaults = [
      `default_realm = ${realm}`,
      `clockskew = ${clockSkewSeconds}`,
      'udp_preference_limit = 1',
      ...['dns_lookup_kdc', 'dns_lookup_realm', 'dns_uri_lookup', 'dns_canonicalize_hostname', 'rdns'].map(
        key => `${key} = false`,
      ),
      'qualify_shortname = ""',
    ]
    return this.file(name, ['[libdefaults]', ...defaults, '[realms]', ...realms, ''].join('\n'))
  }

  /** Creates a principal, and returns the path of its keytab. */
  async add(principal: string): Promise<string> {
    await this.#admin(principal, 'addprinc', '-randkey', '+requires_preauth', principal)
    return this.rekey(principal, join(this.folder, `${principal.replaceAll('/', '_')}.keytab`))
  }

  /** Gives a principal a new key, and adds that to a keytab. */
  async rekey(principal: string, keytab: string): Promise<string> {
    await this.#admin(principal, 'ktadd', '-k', keytab, principal)
    return keytab
  }

  /** Runs `kinit` with more `options`, and returns the path of the ticket cache. */
  async kinit(principal: string, keytab: string, ...options: string[]): Promise<string> {
    const cache = `${keytab}.cache`
    await this.#run('/usr/bin/kinit', ...options, '-k', '-t', keytab, '-c', cache, principal)
    return cache
  }

  async stop(): Promise<void> {
    await this.#process?.stop()
    this.#output = this.output
    this.#process = null
  }

  async resume(): Promise<void> {
    const process = new ServerProcess('/usr/sbin/krb5kdc', ['-n', '-r', realm, '-r', otherRealm], this.env)
    this.#process = process
    await until(() => process.hasExited || process.output.includes('commencing operation'))
    if (process.hasExited) throw new Error(`the KDC does not start:\n${process.output}`)
  }

  #admin(principal: string, ...query: string[]): Promise<void> {
    return this.#run('/usr/sbin/kadmin.local', '-r', principal.split('@')[1] ?? realm, ...query)
  }

  async #run(program: string, ...words: string[]): Promise<void> {
    await run(program, words, { env: { ...process.env, ...this.env } })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
    await rm(this.folder, { recursive: true, force: true })
  }
}

/** An entry of a JAAS file that authenticates with a keytab. */
export function keytabEntry(principal: string, keytab: string, more = ''): string {
  const options = `useKeyTab=true storeKey=true keyTab="${keytab}" principal="${principal}" ${more}`
  return `com.sun.security.auth.module.Krb5LoginModule required ${options};`
}
