import { Cluster, type ClusterOptions, ConnectionError } from '@vivarium/kafka-client'
import { type MetadataResponse, metadata } from '@vivarium/kafka-protocol'
import { type Address, formatAddress, parseAddress } from '@vivarium/platform'
import { reportIfBug, splitList } from '@vivarium/platform/internal/base'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { speaksTls } from '../speaks-tls.ts'
import { ToolError } from '../tool/tool.ts'

const maxBootstrapServers = 100

/** The brokers require TLS, which the tool is not configured to use. */
export class TlsNeededError extends ToolError {
  override name = 'TlsNeededError'
}

/**
 * Connects to the first broker that responds. If no broker responds, fails immediately instead of retrying as
 * the client normally does.
 */
export async function connectTo(options: ClusterOptions & { bootstrapServers: string }): Promise<Cluster> {
  const addresses = parseAddresses(options.bootstrapServers)
  const cluster = new Cluster({ ...options, bootstrapServers: addresses.map(formatAddress) })
  try {
    await cluster.any(metadata, { topics: [], allowAutoTopicCreation: false }, { retryForMs: 0 })
    return cluster
  } catch (error) {
    await cluster.close()
    if (error instanceof ConnectionError && options.tls === undefined) await explain(addresses[0]!)
    throw error
  }
}

/**
 * Returns the metadata of the named topics, or of all topics if `names` is null, including their error codes.
 * Does not auto-create topics.
 */
export function metadataOf(cluster: Cluster, names: readonly string[] | null): Promise<MetadataResponse> {
  const topics = names?.map(name => ({ name })) ?? null
  return cluster.any(metadata, { topics, allowAutoTopicCreation: false })
}

/**
 * Diagnoses a failed connection. Throws an error with advice if the server at this address expects TLS or is
 * a ZooKeeper server.
 */
async function explain(address: Address): Promise<void> {
  const name = formatAddress(address)
  if (await speaksTls(address))
    throw new TlsNeededError(
      `${name} expects TLS. Fix: give the tool a file with security.protocol=SSL or SASL_SSL, such as --command-config client.properties`,
    )
  if (await isZooKeeper(address))
    throw new ToolError(`${name} is a ZooKeeper server. Fix: use a broker, which usually has port 9092`)
}

async function isZooKeeper(address: Address): Promise<boolean> {
  // Loaded only here, so that commands start faster.
  const { fourLetterWord } = await import('@vivarium/zookeeper-client')
  const options = { network: nodeNetwork, clock: nodeClock, timeoutMs: 2_000, tls: null }
  const answer = await fourLetterWord(address, 'srvr', options).catch(error => {
    reportIfBug(error)
    return ''
  })
  return /^Zookeeper version|^srvr is not executed/.test(answer)
}

/**
 * Parses `host:port,…`, with IPv6 addresses in brackets. Semicolons are accepted, too. Throws a ToolError.
 */
export function parseAddresses(text: string): Address[] {
  const entries = splitList(text, /[,;]/)
  if (entries.length === 0) throw new ToolError('--bootstrap-server names no broker')
  if (entries.length > maxBootstrapServers)
    throw new ToolError(`--bootstrap-server names more than ${maxBootstrapServers} brokers`)
  return entries.map(entry => {
    const address = parseAddress(entry)
    if (!address?.host || address.port === 0)
      throw new ToolError(`Invalid url in bootstrap.servers: ${entry} is not of the form host:port`)
    return address
  })
}
