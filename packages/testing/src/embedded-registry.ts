import { adminSecurity, type ClusterProtection } from '@vivarium/broker/protected-cluster'
import { announceRegistry, type LocalAnswer } from '@vivarium/kafka-client/formats'
import { type Clock, silentLog } from '@vivarium/platform'
import { nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import type { SchemaRegistryServer } from '@vivarium/registry'

const host = '127.0.0.1'

/** Topic in which the registry keeps its schemas. */
export const schemasTopic = '_schemas'
/** Group in which registries elect their leader. */
export const registryGroup = 'schema-registry'

/** A schema registry inside the test's process. */
export class EmbeddedRegistry {
  readonly #bootstrapServers: readonly string[]
  readonly #clock: Clock
  readonly #protection: ClusterProtection | null
  #server: SchemaRegistryServer | null = null
  /** The address for clients. It stays the same after a restart. */
  url = ''
  #takeBack = () => {}

  constructor(bootstrapServers: readonly string[], clock: Clock, protection: ClusterProtection | null) {
    this.#bootstrapServers = bootstrapServers
    this.#clock = clock
    this.#protection = protection
  }

  async start(): Promise<void> {
    // Loaded here, because most tests need no schemas.
    const { SchemaRegistryServer, settingsFor } = await import('@vivarium/registry')
    const protection = this.#protection
    const access = protection === null ? {} : adminSecurity(protection)
    const port = this.url === '' ? 0 : Number(new URL(this.url).port)
    const tls = protection === null ? null : identityOf(protection)
    const settings = {
      ...settingsFor({ bootstrapServers: this.#bootstrapServers, ...access }, [{ host, port, tls }]),
      asksForLogin: protection !== null,
    }
    const world = { clock: this.#clock, network: nodeNetwork, random: nodeRandom, log: silentLog }
    this.#server = new SchemaRegistryServer(settings, world)
    const [url] = await this.#server.start()
    this.url = url!
    await this.#server.untilWritable()
    this.#takeBack = announceRegistry(this.url, request => this.#answer(request))
  }

  /** Serves the formats of `@vivarium/kafka-client`, whose synchronous requests block this thread. */
  #answer({ url, method, headers, body = '' }: Parameters<LocalAnswer>[0]): ReturnType<LocalAnswer> {
    if (this.#server === null) return { problem: 'it has stopped' }
    const login = `admin:${this.#protection?.adminPassword}`
    const isAuthenticated =
      this.#protection === null || headers.authorization === `Basic ${Buffer.from(login).toString('base64')}`
    if (!isAuthenticated)
      return { status: 401, body: 'Unauthorized: authenticate as the user of `cluster.access`' }
    return this.#server.answerDirectly({ method, path: url.slice(new URL(url).origin.length), body })
  }

  async stop(): Promise<void> {
    this.#takeBack()
    await this.#server?.stop()
    this.#server = null
  }
}

function identityOf({ server: { key, certificate } }: ClusterProtection) {
  const versions = ['TLSv1.2', 'TLSv1.3']
  return {
    key,
    certificates: [certificate],
    trusted: null,
    versions,
    ciphers: [],
    clientAuth: 'none' as const,
  }
}
