// Configures a ZooKeeper server from environment variables. Accepts the variables of three images: Docker's
// official image (ZOO_…), Bitnami's (ZOO_…) and Confluent's (ZOOKEEPER_…).
import { join } from 'node:path'
import { readJvmFlags } from '@vivarium/platform'
import { isLevelVariable, jvmVariables } from '@vivarium/platform/internal'
import { findSetting } from '@vivarium/zookeeper-server'
import { ensembleVariable } from './ensemble-record.ts'
import {
  type Container,
  dataFolder,
  EnvironmentError,
  foreignVariables,
  httpPort,
  isOff,
  mountedConfig,
  ordinalOf,
  type Plan,
  PropertiesFile,
  variablesIn,
} from './environment.ts'
import { planResizedMember } from './resized-ensemble.ts'

/** Most variables spell the name of their setting. These do not. */
const aliases: ReadonlyMap<string, string> = new Map([
  ['PORT', 'clientPort'],
  ['PORT_NUMBER', 'clientPort'],
  ['ADMINSERVER_ENABLED', 'admin.enableServer'],
  ['ENABLE_ADMIN_SERVER', 'admin.enableServer'],
  ['ADMIN_SERVER_PORT_NUMBER', 'admin.serverPort'],
  ['AUTOPURGE_INTERVAL', 'autopurge.purgeInterval'],
  ['AUTOPURGE_RETAIN_COUNT', 'autopurge.snapRetainCount'],
  ['LISTEN_ALLIPS_ENABLED', 'quorumListenOnAllIPs'],
  ['PROMETHEUS_METRICS_PORT_NUMBER', 'metricsProvider.httpPort'],
  ['AUTH_PROVIDER_X509', 'authProvider.x509'],
  ['AUTH_PROVIDER_SASL', 'authProvider.sasl'],
  ['X509_AUTHENTICATION_PROVIDER_SUPER_USER', 'X509AuthenticationProvider.superUser'],
])

/** Settings that take true and false, for which Bitnami's variables take yes and no. */
const switches = new Set([
  'admin.enableServer',
  'quorumListenOnAllIPs',
  'reconfigEnabled',
  'standaloneEnabled',
])

/**
 * Matches the names of variables that control who may connect, or which servers are members of the ensemble.
 * The image must never silently ignore such a variable.
 */
const critical = /AUTH|SASL|SSL|TLS|ACL|USER|PASSWORD|SECURE|SERVERS|(^|_)ID$|PEER|QUORUM/

/** Where the other images keep their data. */
const volumes = [
  { dataDir: '/var/lib/zookeeper/data', dataLogDir: '/var/lib/zookeeper/log' },
  { dataDir: '/bitnami/zookeeper/data', dataLogDir: null },
  { dataDir: '/data', dataLogDir: '/datalog' },
]

/** Where they take a zoo.cfg from. */
const configFiles = ['/conf/zoo.cfg', '/opt/bitnami/zookeeper/conf/zoo.cfg']

/**
 * Returns the image's default settings for zoo.cfg. Omits any setting that a JVM flag sets, such as
 * `-Dzookeeper.4lw.commands.whitelist=*`, because the value in the file would override the flag.
 */
function defaultsFor(container: Container): Record<string, string | number> {
  const flags = readJvmFlags(container.env, jvmVariables.zooKeeperServer).properties
  const defaults = Object.entries({
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 5,
    'autopurge.purgeInterval': 1,
    '4lw.commands.whitelist': 'mntr,srvr,ruok,conf',
    'admin.serverPort': httpPort(container),
  })
  return Object.fromEntries(defaults.filter(([key]) => !flags.has(`zookeeper.${key}`)))
}

export function planZooKeeper(container: Container): Plan {
  const notes = foreignVariables(container, /^KAFKA_/)
  const config = new PropertiesFile(defaultsFor(container))
  chooseFolders(container, config, notes)
  const members = new PropertiesFile()
  let id: { name: string; value: string } | undefined
  let servers: string[] = []
  for (const [key, { value, where }] of mountedConfig(container, configFiles, notes)) {
    const file = key.startsWith('server.') ? members : config
    file.setVerbatim(key, value, where)
    if (file === members) servers.push(value)
  }
  for (const variable of variablesIn(container, /^ZOO(KEEPER)?_(CFG_(?!EXTRA$))?/)) {
    const { name, rest, value } = variable
    const key = aliases.get(rest) ?? findSetting(rest)
    if (value.trim() === '' || name === 'ZOO_CFG_EXTRA' || isLevelVariable(name)) continue
    if (rest === 'MY_ID' || rest === 'SERVER_ID') id = variable
    else if (rest === 'SERVERS') servers = addMembers(members, name, value)
    else if (rest === 'GROUPS' || rest === 'WEIGHTS')
      for (const [index, one] of value.split(';').entries())
        members.set(`${rest.slice(0, -1).toLowerCase()}.${index + 1}`, one, name)
    else if (rest === 'ENABLE_PROMETHEUS_METRICS') {
      if (!isOff(value))
        config.set(
          'metricsProvider.className',
          'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
          name,
        )
    } else if (key !== null)
      config.set(
        key,
        switches.has(key) ? value.replace(/^yes$/i, 'true').replace(/^no$/i, 'false') : value,
        name,
      )
    else if (critical.test(rest) && !isOff(value))
      throw new EnvironmentError(
        `${name} defines membership or security, and this image cannot honour it. Fix: give the settings of zoo.cfg in ZOO_CFG_EXTRA instead, and a JAAS file in JVMFLAGS (docs/guides/security.md)`,
      )
    else notes.push(`${name} has no effect in this image`)
  }
  for (const entry of words(container.env.ZOO_CFG_EXTRA)) config.set(...splitEntry(entry), 'ZOO_CFG_EXTRA')
  // A member's own line may name its client port.
  if (
    config.get('clientPort') === undefined &&
    config.get('secureClientPort') === undefined &&
    config.get('dynamicConfigFile') === undefined &&
    !servers.some(line => line.includes(';'))
  )
    config.set('clientPort', '2181')

  const dataDir = config.get('dataDir')!.replaceAll('\\\\', '\\')
  const configFile = join(dataDir, 'zookeeper.conf')
  const ownId = myId(container, id, members, servers.length, dataDir)
  // With reconfigEnabled=true, the server points its configuration to the members that were agreed on last.
  const dynamicFile = /^dynamicConfigFile=(.*)$/m.exec(container.read(configFile) ?? '')?.[1]
  const resized = planResizedMember(container, { id: Number(ownId), dataDir, configFile, dynamicFile })
  for (const entry of resized?.settings ?? []) config.set(...splitEntry(entry), ensembleVariable)
  const isAgreed =
    config.get('reconfigEnabled') === 'true' &&
    servers.length > 0 &&
    dynamicFile !== undefined &&
    !resized?.ignoresStoredMembers
  const listed = resized === null ? members : `${resized.members.join('\n')}\n`
  const files = new Map([
    [join(dataDir, 'myid'), `${ownId}\n`],
    [configFile, `${config}${isAgreed ? `dynamicConfigFile=${dynamicFile}\n` : listed}`],
    ...(resized?.files ?? []),
  ])
  return { configFile, files, moves: resized?.moves, notes: [...notes, ...(resized?.notes ?? [])] }
}

/**
 * Chooses the data directories. Uses Vivarium's own directory if that directory already has data, or if
 * VIVARIUM_DATA is set. Otherwise, looks for a volume that is mounted where another vendor's ZooKeeper image
 * keeps its data. Without such a volume, falls back to Vivarium's own directory.
 */
function chooseFolders(container: Container, config: PropertiesFile, notes: string[]): void {
  const own = dataFolder(container)
  const isFixed = container.env.VIVARIUM_DATA !== undefined || container.exists(join(own, 'version-2'))
  const volume = isFixed ? undefined : volumes.find(({ dataDir }) => container.isOnVolume(dataDir))
  config.setVerbatim('dataDir', volume?.dataDir ?? own)
  if (volume === undefined) return
  if (volume.dataLogDir !== null && container.isOnVolume(volume.dataLogDir))
    config.set('dataLogDir', volume.dataLogDir)
  notes.push(`The data is in the volume at ${volume.dataDir}`)
}

/**
 * Parses a list of ensemble members, adds a `server.N` entry to `members` for each, and returns the values of
 * these entries. The list has one of two forms:
 * - `server.1=host:2888:3888;2181 server.2=…`, as in the official image.
 * - Addresses such as `host:2888:3888`, separated by semicolons, commas or spaces. An address that ends in
 *   `::id` gets that id. Any other address is numbered by its position, starting at 1.
 */
function addMembers(members: PropertiesFile, name: string, text: string): string[] {
  const entries = text.includes('=')
    ? words(text).map(splitEntry)
    : words(text.replace(/[;,]/g, ' ')).map((entry, index) => {
        const [, address, id = index + 1] = /^(.*?)(?:::(\d+))?$/.exec(entry)!
        return [`server.${id}`, address!] as const
      })
  for (const [key, value] of entries) members.set(key, value, name)
  return entries.map(([, value]) => value)
}

function myId(
  container: Container,
  given: { name: string; value: string } | undefined,
  members: PropertiesFile,
  count: number,
  dataDir: string,
): string {
  const id = given?.value.trim() ?? defaultId(container, members, dataDir)
  if (count > 1 && members.get(`server.${id}`) === undefined && given !== undefined)
    throw new EnvironmentError(
      `${given.name}=${id} is not among the ${count} servers of the ensemble. Fix: give the number of this server's entry`,
    )
  return id
}

/**
 * Chooses the server id if none is configured. An id that is stored in the data directory has priority,
 * because with another id the server would vote as a different member.
 */
function defaultId(container: Container, members: PropertiesFile, dataDir: string): string {
  const stored = container.read(join(dataDir, 'myid'))?.trim()
  if (stored) return stored
  const firstLabel = (address: string) => address.split(/[.:]/)[0]
  const ownEntries = members
    .keys()
    .filter(
      key => key.startsWith('server.') && firstLabel(members.get(key)!) === firstLabel(container.hostname),
    )
  if (ownEntries.length === 1) return ownEntries[0]!.slice('server.'.length)
  return String((ordinalOf(container) ?? 0) + 1)
}

function splitEntry(entry: string): [key: string, value: string] {
  const [key, ...value] = entry.split('=')
  return [key!, value.join('=')]
}

function words(text = ''): string[] {
  return text.split(/\s+/).filter(word => word !== '')
}
