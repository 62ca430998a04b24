import { resolve } from 'node:path'
import {
  ConfigError,
  type Disk,
  type JaasEntry,
  type KerberosOptions,
  loginFileKey,
  type Property,
  readLoginFile,
} from '@vivarium/platform'
import { kerberosModule, readKerberosOptions } from '@vivarium/platform/internal'
import type { Credentials } from '@vivarium/zookeeper-protocol'

/** The JAAS file with the users and keytabs of a ZooKeeper server, in Apache ZooKeeper's format. */
export class LoginFile {
  readonly #path: string
  readonly #where: string
  readonly #sections: ReadonlyMap<string, readonly JaasEntry[]>
  readonly #properties: ReadonlyMap<string, Property>

  private constructor(
    named: Property,
    sections: ReadonlyMap<string, readonly JaasEntry[]>,
    properties: ReadonlyMap<string, Property>,
  ) {
    this.#path = resolve(named.value)
    this.#where = named.where
    this.#sections = sections
    this.#properties = properties
  }

  /** null if no file is named. Rejects with a ConfigError if it cannot be read. */
  static async read(disk: Disk, properties: ReadonlyMap<string, Property>): Promise<LoginFile | null> {
    const named = properties.get(loginFileKey)
    if (named === undefined) return null
    const sections = await readLoginFile(properties, path => disk.readFile(path))
    return new LoginFile(named, sections, properties)
  }

  has(section: string): boolean {
    return this.#sections.has(section)
  }

  /**
   * The Kerberos options of a section; undefined if it has none. ZooKeeper ignores the option `serviceName`.
   */
  kerberos(section: string, role: 'initiator' | 'acceptor'): KerberosOptions | undefined {
    const entry = this.#sections.get(section)?.find(({ module }) => module === kerberosModule)
    const source = { key: `section ${section} of ${this.#path}`, where: this.#where }
    return entry && { ...readKerberosOptions(entry, this.#properties, source, role), serviceName: undefined }
  }

  /** The users of a section, `user_<name>="<password>"`, with their passwords. */
  users(section: string): ReadonlyMap<string, string> {
    const users = new Map<string, string>()
    for (const [key, password] of this.#optionsOf(section))
      if (key.startsWith('user_')) users.set(key.slice('user_'.length), password)
    if (users.size > 0) return users
    return this.#fail(section, 'names no user', 'add user_anna="a password"')
  }

  /** This server's own credentials for other servers: `username` and `password`. */
  credentials(section: string): Credentials {
    const options = this.#optionsOf(section)
    const [username, password] = [options.get('username'), options.get('password')]
    if (username !== undefined && password !== undefined) return { username, password }
    return this.#fail(section, 'lacks username or password', 'add both')
  }

  #optionsOf(section: string): ReadonlyMap<string, string> {
    const entry = this.#sections.get(section)?.[0]
    const example = 'org.apache.zookeeper.server.auth.DigestLoginModule required …;'
    if (entry === undefined) return this.#fail(section, 'is missing', `add ${section} { ${example} };`)
    // Apache's server reads the options of any module, and many setups for Kafka name Kafka's here.
    if (['DigestLoginModule', 'PlainLoginModule'].includes(entry.module)) return entry.options
    const problem = `asks for ${entry.module}, which this server does not support`
    return this.#fail(section, problem, `use ${kerberosModule}, or ${example}`)
  }

  #fail(section: string, problem: string, fix: string): never {
    throw new ConfigError({
      key: `section ${section} of ${this.#path}`,
      where: this.#where,
      problem,
      fix,
    })
  }
}
