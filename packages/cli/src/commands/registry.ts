import { ConfigError, createLog, kafkaLayout, type Log } from '@vivarium/platform'
import { stopStart } from '@vivarium/platform/internal'
import {
  contextOptions,
  nodeClock,
  nodeDisk,
  nodeNetwork,
  nodeRandom,
  onStopSignal,
} from '@vivarium/platform/node'
import { readSettings, SchemaRegistryServer, settingsFor } from '@vivarium/registry'
import { hasPassword, refuseOpenPort, refuseUnencryptedLogin } from '@vivarium/registry/internal'
import type { CommandIo } from '../io.ts'
import { clusterOptions, securityIn } from '../kafka-tools/client-properties.ts'
import { chosenProfile } from '../tool/profiles.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium registry',
  about: 'Start a schema registry, which keeps its schemas in the topic _schemas of a cluster.',
  words: '[schema-registry.properties]',
  runsBare: true,
  defaultCluster: 'own choice',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    host: { argument: '<address>', about: 'Address to listen on.', default: '127.0.0.1' },
    port: { argument: '<port>', about: 'Port to listen on.', default: '8081' },
    'behind-tls-proxy': {
      about: 'Accept the passwords of clients without TLS, because a proxy terminates it.',
    },
  },
  examples: [
    'vivarium registry --bootstrap-server k1:9092,k2:9092',
    'vivarium registry --cluster production --port 8091',
    'vivarium registry /etc/schema-registry/schema-registry.properties',
  ],
  notes: 'The file has the format of Confluent’s registry; docs/reference/settings.md lists its settings.',
} as const

/** Runs a schema registry until Ctrl-C. */
export const run = tool(spec, async (options, io, out) => {
  const log = createLog({
    layout: kafkaLayout(),
    sink: text => void io.stderr.write(text),
    wallMs: nodeClock.wallMs,
    name: 'SchemaRegistry',
  })
  const world = { clock: nodeClock, network: nodeNetwork, random: nodeRandom, log }
  const stopped = new Promise<void>(resolve => onStopSignal(() => resolve()))
  try {
    const registry = new SchemaRegistryServer(await settingsOf(options, io, log), world)
    const urls = await registry.start()
    out.event(
      { urls },
      `The schema registry is listening at ${urls.join(' and ')}. Press Ctrl-C to stop it.\n`,
    )
    await stopped
    await registry.stop()
  } catch (error) {
    if (error instanceof ConfigError) throw new ToolError(error.message)
    throw error
  }
})

async function settingsOf(options: Given<typeof spec>, io: CommandIo, log: Log) {
  const [file] = options.words
  if (file !== undefined) {
    const { settings, warnings } = await readSettings(nodeDisk, file, contextOptions)
    for (const warning of warnings) log.warn(warning)
    return settings
  }
  const servers = options.value('bootstrap-server')
  const profile = servers === null ? await chosenProfile(options.value('cluster')) : null
  const security = await securityIn(options.value('command-config') ?? profile?.commandConfig ?? null, io)
  const bootstrapServers = servers ?? profile!.bootstrapServers
  if (bootstrapServers === undefined) throw new ToolError('The cluster has no "bootstrapServers"')
  const listener = {
    host: options.filled('host') ?? spec.options.host.default,
    port: options.integer('port', { min: 0, max: 65535 }) ?? 8081,
    tls: null,
  }
  const brokers = { bootstrapServers, ...security }
  refuseOpenPort(brokers, [listener], stopStart)
  const settings = settingsFor(brokers, [listener])
  // A proxy makes even a listener on loopback reachable from other machines.
  if (options.has('behind-tls-proxy')) return { ...settings, asksForLogin: hasPassword(brokers) }
  const fix =
    'start the registry with a schema-registry.properties that has an https listener (docs/guides/schema-registry.md). If a proxy terminates TLS, pass --behind-tls-proxy'
  refuseUnencryptedLogin(brokers, [listener], { key: 'TLS', fix }, stopStart)
  return settings
}
