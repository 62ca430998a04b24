import { createHash } from 'node:crypto'
import { Cluster, type ClusterOptions, KafkaError, ServerError } from '@vivarium/kafka-client'
import { createTopics, describeCluster, errorCode, metadata } from '@vivarium/kafka-protocol'
import type { Context, Next } from 'hono'
import { errors, RegistryError } from '../errors.ts'
import { qualifiedSubjectOf } from '../subjects.ts'

/** Time for which credentials and permissions are cached. */
const cacheTtlMs = 60_000
const maxCachedUsers = 100
/** Kafka's ACL operation codes, as used in authorized operations. */
const [write, alter] = [4, 7]

const mechanisms = ['PLAIN', 'SCRAM-SHA-512', 'SCRAM-SHA-256'] as const

interface User {
  readonly cluster: Cluster
  readonly until: number
  readonly mayChange: Map<string, Promise<boolean>>
}

/**
 * Authenticates clients as users of the brokers. Every authenticated user can read schemas. Changing a
 * topic's schemas requires Write on that topic; changing anything else requires Alter on the cluster.
 */
export class BasicAuth {
  readonly #options: ClusterOptions
  readonly #users = new Map<string, Promise<User | null>>()

  constructor(options: ClusterOptions) {
    this.#options = options
  }

  async check(c: Context, next: Next): Promise<void> {
    const [, encoded] = /^Basic +(.+)$/i.exec(c.req.header('authorization') ?? '') ?? []
    const [, username, password] =
      /^([^:]*):(.*)$/s.exec(Buffer.from(encoded ?? '', 'base64').toString()) ?? []
    const user = username === undefined ? null : await this.#user(username, password!)
    if (user === null) {
      c.header('www-authenticate', 'Basic realm="Schema registry"')
      throw new RegistryError(
        401,
        'Unauthorized: authenticate with the name and password of a user of the brokers',
      )
    }
    const changed = changedBy(c)
    if (changed !== null && !(await this.#mayChange(user, changed)))
      throw new RegistryError(
        403,
        `User ${username} may not change ${changed === '' ? 'the registry' : `schemas of ${changed}`}`,
      )
    return next()
  }

  async #user(username: string, password: string): Promise<User | null> {
    const key = createHash('sha256').update(`${username}\0${password}`).digest('base64')
    const known = await this.#users.get(key)?.catch(() => null)
    if (known != null && known.until > performance.now()) return known
    if (known != null) await known.cluster.close()
    const asked = this.#authenticate(username, password)
    this.#users.set(key, asked)
    try {
      const user = await asked
      if (user === null) this.#users.delete(key)
      else await this.#evict()
      return user
    } catch (error) {
      this.#users.delete(key)
      throw errors.store(`cannot verify the credentials: ${(error as Error).message}`)
    }
  }

  /** Tries all SASL mechanisms, because a user may have credentials for only one of them. */
  async #authenticate(username: string, password: string): Promise<User | null> {
    const own = this.#options.sasl?.mechanism
    for (const mechanism of [...mechanisms].sort((a, b) => Number(b === own) - Number(a === own))) {
      const cluster = new Cluster({ ...this.#options, sasl: { mechanism, username, password } })
      try {
        await cluster.refresh([])
        return { cluster, until: performance.now() + cacheTtlMs, mayChange: new Map() }
      } catch (error) {
        await cluster.close()
        if (error instanceof KafkaError && (error.isRetriable || isTlsFailure(error))) throw error
      }
    }
    return null
  }

  async #evict(): Promise<void> {
    for (const [key, user] of this.#users) {
      if (this.#users.size <= maxCachedUsers) return
      this.#users.delete(key)
      await (await user)?.cluster.close()
    }
  }

  #mayChange(user: User, topic: string): Promise<boolean> {
    const known = user.mayChange.get(topic)
    if (known !== undefined) return known
    const asked = topic === '' ? mayAlterCluster(user.cluster) : mayWriteTo(user.cluster, topic)
    user.mayChange.set(topic, asked)
    asked.catch(() => user.mayChange.delete(topic))
    return asked
  }

  async close(): Promise<void> {
    for (const user of this.#users.values()) await (await user.catch(() => null))?.cluster.close()
  }
}

/**
 * Returns the topic whose schemas a request changes. Returns an empty string if the request changes something
 * else, and null if it changes nothing.
 */
function changedBy(c: Context): string | null {
  const { method, path } = c.req
  const isRead =
    method === 'GET' ||
    method === 'HEAD' ||
    (method === 'POST' && !/^\/subjects\/[^/]+\/versions\/?$/.test(path))
  if (isRead) return null
  const [, name] = /^\/(?:subjects|config|mode)\/([^/]+)/.exec(path) ?? []
  return name === undefined
    ? ''
    : qualifiedSubjectOf(decodeURIComponent(name)).subject.replace(/-(key|value)$/, '')
}

function includes(operations: number, operation: number): boolean {
  return (operations & (1 << operation)) !== 0
}

async function mayAlterCluster(cluster: Cluster): Promise<boolean> {
  const answer = await cluster.any(describeCluster, { includeClusterAuthorizedOperations: true })
  return includes(answer.clusterAuthorizedOperations, alter)
}

async function mayWriteTo(cluster: Cluster, name: string): Promise<boolean> {
  const asked = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
  const [topic] = (await cluster.any(metadata, asked)).topics
  if (topic?.errorCode === errorCode.NONE) return includes(topic.topicAuthorizedOperations, write)
  if (topic?.errorCode !== errorCode.UNKNOWN_TOPIC_OR_PARTITION) return false
  // Schemas may be registered before their topic exists, by a user who is allowed to create it.
  const configs: [] = []
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  const answer = await cluster.controller(
    createTopics,
    { topics, timeoutMs: 10_000, validateOnly: true },
    a => a.topics.map(topic => topic.errorCode),
  )
  const code = answer.topics[0]!.errorCode
  if (code === errorCode.INVALID_TOPIC_EXCEPTION) return mayAlterCluster(cluster)
  if (code === errorCode.NONE || code === errorCode.TOPIC_ALREADY_EXISTS) return true
  if (code === errorCode.TOPIC_AUTHORIZATION_FAILED || code === errorCode.CLUSTER_AUTHORIZATION_FAILED)
    return false
  throw new ServerError(code, `permission to create ${name}`)
}

/**
 * Whether the connection failed because the broker's certificate was rejected, rather than because of the
 * user's password. Certificate errors come from Node, and can be recognised by their string error code.
 */
function isTlsFailure({ cause }: KafkaError): boolean {
  return typeof (cause as NodeJS.ErrnoException | undefined)?.code === 'string'
}
