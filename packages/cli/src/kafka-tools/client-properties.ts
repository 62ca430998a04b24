import { type Cluster, errorCodes, ServerError } from '@vivarium/kafka-client'
import { ConfigError, type Property, parseProperties } from '@vivarium/platform'
import { isProviderKey, refuseDisallowedUrls, resolveReferences } from '@vivarium/platform/internal'
import { nodeDisk } from '@vivarium/platform/node'
import type { CommandIo } from '../io.ts'
import { configOptions, type Options, UsageError } from '../tool/options.ts'
import { rememberSecrets } from '../tool/secrets.ts'
import { ToolError } from '../tool/tool.ts'
import { readNamedFile } from '../tool/tool-error.ts'
import { reasonToIgnore } from './client-keys.ts'
import { type ClientSecurity, clientSecurity, jvmFlags, securityKeys } from './client-security.ts'
import { connectTo } from './cluster.ts'
import { usesMskIam } from './msk-iam.ts'
import { failureText } from './server-error.ts'

/**
 * Reads client properties from a file and from `key=value` words. The words override the file. References to
 * config providers are resolved.
 */
export async function clientProperties(
  file: string | null,
  words: readonly string[] = [],
): Promise<Map<string, string>> {
  return resolveClientProperties(await readProperties(file, words))
}

/** Resolves the references to config providers. Rejects with a ToolError. */
export async function resolveClientProperties(
  given: ReadonlyMap<string, Property>,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<Map<string, string>> {
  const sources = { disk: nodeDisk, environment, jvmFlags: jvmFlags() }
  try {
    const properties = await resolveReferences(given, sources)
    rememberSecrets(properties)
    refuseDisallowedUrls(properties, sources.jvmFlags)
    // A file that holds one secret usually ends with a line break.
    return new Map(
      [...properties].map(([key, { value, resolved }]) => [key, resolved ? value.trim() : value]),
    )
  } catch (error) {
    throw error instanceof ConfigError ? new ToolError(error.message) : error
  }
}

/** Reads the properties of a line reader or a formatter. They shape records, so they have no references. */
export async function layoutProperties(
  file: string | null,
  words: readonly string[],
): Promise<Map<string, string>> {
  return new Map([...(await readProperties(file, words))].map(([key, { value }]) => [key, value]))
}

/** Reads properties from a file and from `key=value` words, and leaves references in place. */
export async function readProperties(
  file: string | null,
  words: readonly string[],
): Promise<Map<string, Property>> {
  const properties = new Map<string, Property>()
  if (file !== null) {
    const content = await readNamedFile(file)
    // Apache's clients trim values, and editors do not show spaces at the end of a line.
    for (const [key, { value, where }] of parseProperties(content, file))
      properties.set(key, { value: value.trim(), where })
  }
  // A key alone has an empty value, as in Apache's console tools.
  for (const [key, value] of words.flatMap(word => keyValues(word.includes('=') ? word : `${word}=`)))
    properties.set(key, { value, where: 'the command line' })
  return properties
}

/** Splits `key=value`. Commas belong to the value. */
export function keyValues(word: string): [string, string][] {
  const at = word.indexOf('=')
  if (at < 1) throw new UsageError(`${word} is not of the form key=value`)
  return [[word.slice(0, at).trim(), word.slice(at + 1)]]
}

/** Warns of given keys that the tool does not use. All tools use those for TLS and SASL. */
export function warnOfUnused(
  properties: ReadonlyMap<string, string>,
  used: readonly string[],
  io: CommandIo,
): void {
  for (const key of properties.keys()) {
    if (used.includes(key) || securityKeys.includes(key) || isProviderKey(key)) continue
    if (key === 'sasl.client.callback.handler.class' && usesMskIam(properties)) continue
    const reason = reasonToIgnore(key)
    io.stderr.write(
      `WARNING: ${key} has no effect on this tool${reason === undefined ? '' : `: ${reason}`}\n`,
    )
  }
}

/** Reads the security settings from a file, for tools that ignore its other properties. */
export async function securityIn(file: string | null, io: CommandIo): Promise<ClientSecurity> {
  const properties = await clientProperties(file)
  warnOfUnused(properties, [], io)
  return clientSecurity(properties)
}

export const adminKeys = ['bootstrap.servers', 'client.id', 'default.api.timeout.ms', 'request.timeout.ms']

/** Options of every tool that administers a cluster. */
export const clusterOptions = {
  'bootstrap-server': { argument: '<host:port,…>', about: 'Brokers to connect to.' },
  'command-config': { argument: '<file>', about: 'Client properties file.' },
} as const

/**
 * The option `--bootstrap-server` with the alias `--broker-list`, which was the option's name in some tools
 * before Kafka 2.5 (KIP-499).
 */
export const bootstrapServerOrBrokerList = {
  ...clusterOptions['bootstrap-server'],
  deprecatedNames: ['broker-list'],
} as const

/** The explanation that tools print when they reject `--bootstrap-controller`. */
export const noControllerListener = 'this tool does not connect to KRaft controllers. Use --bootstrap-server'

/** Options of every tool that connects to ZooKeeper. */
export const zooKeeperOptions = {
  'zk-tls-config-file': {
    argument: '<file>',
    about: 'Properties with which to connect to ZooKeeper over TLS.',
  },
} as const

/**
 * Connects to the cluster at `--bootstrap-server`, runs `use`, and disconnects. Broker errors are reworded to
 * match the messages of Apache's tools.
 */
export async function withCluster<T>(
  options: Options<'bootstrap-server'>,
  io: CommandIo,
  use: (cluster: Cluster) => Promise<T>,
  { retryForMs, fileOptions = configOptions }: { retryForMs?: number; fileOptions?: readonly string[] } = {},
): Promise<T> {
  const file = fileOptions.map(name => (options as Options).value(name)).find(value => value !== null)
  await using cluster = await connect(options.required('bootstrap-server'), file ?? null, io, retryForMs)
  try {
    return await use(cluster)
  } catch (error) {
    if (!(error instanceof ServerError)) throw error
    // Apache's text for an unknown topic does not say which topic it is.
    const subject =
      error.code === errorCodes.UNKNOWN_TOPIC_OR_PARTITION && !error.detail ? ` (${error.message})` : ''
    throw new ToolError(failureText(error) + subject)
  }
}

/** Connects to a cluster, with the client settings in the file `--command-config`. */
export async function connect(
  bootstrapServers: string,
  commandConfig: string | null,
  io: CommandIo,
  retryForMs?: number,
): Promise<Cluster> {
  const properties = await clientProperties(commandConfig)
  warnOfUnused(properties, adminKeys, io)
  retryForMs ??= milliseconds(properties, 'default.api.timeout.ms', 60_000)
  return connectWith(properties, { bootstrapServers, clientId: 'vivarium-admin', retryForMs })
}

/** Connects with the client id, request timeout and security settings of client properties. */
export async function connectWith(
  properties: ReadonlyMap<string, string>,
  defaults: { bootstrapServers: string; clientId: string; retryForMs?: number },
): Promise<Cluster> {
  return connectTo({
    ...defaults,
    clientId: properties.get('client.id') ?? defaults.clientId,
    requestTimeoutMs: milliseconds(properties, 'request.timeout.ms', 30_000),
    ...(await clientSecurity(properties)),
  })
}

export function milliseconds(properties: ReadonlyMap<string, string>, key: string, fallback: number): number {
  const text = properties.get(key)
  if (text === undefined) return fallback
  if (!/^\d{1,9}$/.test(text.trim())) throw new ToolError(`${key}=${text} is not a number of milliseconds`)
  return Number(text)
}
