import { setTimeout as sleep } from 'node:timers/promises'
import {
  Admin,
  Cluster as Client,
  ServerError as ClientServerError,
  KafkaError,
  PartitionsError,
} from '@vivarium/kafka-client'
import {
  type Api,
  type Encodable,
  errorCode,
  type Fields,
  type Infer,
  type MetadataResponse,
  metadata,
} from '@vivarium/kafka-protocol'
import { type Address, formatAddress } from '@vivarium/platform'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { speaksTls } from '../speaks-tls.ts'
import { ToolError } from '../tool/tool.ts'
import type { ClientSecurity } from './client-security.ts'
import { ServerError } from './server-error.ts'

export interface ClusterOptions extends ClientSecurity {
  clientId: string
  requestTimeoutMs: number
  /** Total timeout for retries of a request that fails with a retriable error. */
  totalTimeoutMs: number
  /** Whether the caller only checks if brokers respond, and needs no reason for a failure. */
  isProbe?: boolean
}

const retryBackoffMs = 200
const maxBootstrapServers = 100

/** A broker could not be reached, or closed the connection before it responded. */
export class ConnectionError extends ToolError {
  override name = 'ConnectionError'
}

/** The brokers require TLS, which the tool is not configured to use. */
export class TlsNeededError extends ConnectionError {
  override name = 'TlsNeededError'
}

/** Throws an error that says how to reach the brokers, if the server at this address is not a plaintext broker. */
async function explain(address: Address): Promise<void> {
  const name = formatAddress(address)
  if (await speaksTls(address))
    throw new TlsNeededError(
      `${name} expects TLS. Fix: give the tool a file with security.protocol=SSL or SASL_SSL, such as --command-config client.properties`,
    )
  if (await isZooKeeper(address))
    throw new ConnectionError(`${name} is a ZooKeeper server. Fix: use a broker, which usually has port 9092`)
}

async function isZooKeeper(address: Address): Promise<boolean> {
  // Loaded only here, so that commands start faster.
  const { fourLetterWord } = await import('@vivarium/zookeeper-client')
  const options = { network: nodeNetwork, clock: nodeClock, timeoutMs: 2_000, tls: null }
  const answer = await fourLetterWord(address, 'srvr', options).catch(() => '')
  return /^Zookeeper version|^srvr is not executed/.test(answer)
}

/** The brokers of a cluster, as Apache's tools see them: every failure is a ToolError with a message for the user. */
export class Cluster {
  readonly options: ClusterOptions
  /** The metadata that the first broker sent when this connected to it. */
  readonly firstMetadata: MetadataResponse
  readonly #client: Client

  private constructor(client: Client, firstMetadata: MetadataResponse, options: ClusterOptions) {
    this.#client = client
    this.firstMetadata = firstMetadata
    this.options = options
  }

  /** Connects to the first broker of `host:port,…` that responds. Fails immediately if there is none. */
  static async connect(bootstrapServers: string, options: ClusterOptions): Promise<Cluster> {
    const { clientId, requestTimeoutMs, tls, sasl } = options
    const addresses = parseAddresses(bootstrapServers).map(formatAddress)
    const client = new Client({
      bootstrapServers: addresses,
      clientId,
      requestTimeoutMs,
      retryForMs: 0,
      tls,
      sasl,
    })
    try {
      return new Cluster(client, await forUser(client.any(metadata, metadataRequest([]))), options)
    } catch (error) {
      await client.close()
      if (error instanceof ConnectionError && tls === undefined && options.isProbe !== true)
        await explain(parseAddresses(bootstrapServers)[0]!)
      throw error
    }
  }

  /** Lowest and highest version of each API key that a broker supports. */
  async versionsOf(id: number): Promise<ReadonlyMap<number, readonly [number, number]>> {
    return (await forUser(this.#client.connection(id))).versions
  }

  /** Describes the topics with these names, or all. Does not create topics. */
  metadata(topics: readonly string[] | null): Promise<MetadataResponse> {
    return forUser(this.#client.any(metadata, metadataRequest(topics)))
  }

  /** Whether there is a topic of this name. Waits until it has leaders. */
  async hasTopic(name: string): Promise<boolean> {
    return this.retry(async () => {
      const { topics } = await this.metadata([name])
      const code = topics[0]?.errorCode ?? errorCode.UNKNOWN_TOPIC_OR_PARTITION
      if (code !== errorCode.NONE && code !== errorCode.UNKNOWN_TOPIC_OR_PARTITION)
        throw new ServerError(code)
      return code === errorCode.NONE
    })
  }

  /** A request to one broker. Fetch requests wait at the broker, and therefore use a separate connection. */
  broker<Q extends Fields, R extends Fields>(
    id: number,
    api: Api<Q, R>,
    body: Encodable<Infer<Q>>,
    lane: 'control' | 'fetch' = 'control',
  ): Promise<Infer<R>> {
    return forUser(this.#client.broker(id, api, body, { lane }))
  }

  /** Calls a function of the client library. Broker errors get the messages of Apache's tools. */
  use<T>(ask: (client: Client) => Promise<T>): Promise<T> {
    return this.retry(() => this.once(ask))
  }

  /** Like `use`, with the library's `Admin`. */
  admin<T>(ask: (admin: Admin) => Promise<T>): Promise<T> {
    return this.use(client => ask(new Admin(client)))
  }

  /** Like `use`, for callers that retry by themselves. */
  async once<T>(ask: (client: Client) => Promise<T>): Promise<T> {
    try {
      return await ask(this.#client)
    } catch (error) {
      if (error instanceof ClientServerError) {
        const refusals = error instanceof PartitionsError ? error.refusals : []
        throw new ServerError(error.code, error.detail, refusals)
      }
      return forUser(Promise.reject(error))
    }
  }

  /** Finds the broker that coordinates a group. */
  async groupCoordinator(groupId: string): Promise<{ id: number; host: string; port: number }> {
    const { id, host, port } = await this.use(client => client.coordinatorOf('group', groupId))
    return { id, host, port }
  }

  /** Retries `attempt` while it fails with a retriable error, until the timeout. */
  async retry<T>(attempt: () => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + this.options.totalTimeoutMs
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        const isRetriable =
          (error instanceof ServerError && error.isRetriable) || error instanceof ConnectionError
        if (!isRetriable || performance.now() + retryBackoffMs > deadlineMs) throw error
      }
      await sleep(retryBackoffMs)
    }
  }

  close(): Promise<void> {
    return this.#client.close()
  }
}

function metadataRequest(topics: readonly string[] | null) {
  return {
    topics: topics === null ? null : topics.map(name => ({ name })),
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: false,
  }
}

/** Throws a ToolError immediately if no broker responds. Producers and consumers would wait for one. */
export async function checkReachable(bootstrapServers: string, security: ClientSecurity = {}): Promise<void> {
  const options = { clientId: 'vivarium', requestTimeoutMs: 10_000, totalTimeoutMs: 0, ...security }
  await (await Cluster.connect(bootstrapServers, options)).close()
}

/** Turns the client's errors into those of tools. */
export async function forUser<T>(request: Promise<T>): Promise<T> {
  try {
    return await request
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    throw error.isRetriable ? new ConnectionError(error.message) : new ToolError(error.message)
  }
}
/** Parses `host:port,…`, with IPv6 addresses in brackets. Semicolons are accepted, too. Throws a ToolError. */
export function parseAddresses(text: string): Address[] {
  const entries = text
    .split(/[,;]/)
    .map(entry => entry.trim())
    .filter(entry => entry !== '')
  if (entries.length === 0) throw new ToolError('--bootstrap-server names no broker')
  if (entries.length > maxBootstrapServers)
    throw new ToolError(`--bootstrap-server names more than ${maxBootstrapServers} brokers`)
  return entries.map(entry => {
    const [, host, port] = /^(?:[A-Z_]+:\/\/)?\[?([^[\]]+?)\]?:(\d{1,5})$/.exec(entry) ?? []
    if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
      throw new ToolError(`Invalid url in bootstrap.servers: ${entry} is not of the form host:port`)
    return { host, port: Number(port) }
  })
}
