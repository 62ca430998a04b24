import { resolve } from 'node:path'
import { takesDuration } from '../../tool/conventions.ts'
import { UsageError } from '../../tool/options.ts'
import type { Given } from '../../tool/tool.ts'
import { webhookOption } from '../../webhook.ts'
import type { UpOptions } from './plan/planned.ts'
import { dataDirectoryOf, dataOption } from './running-cluster.ts'
import type { Size } from './size.ts'

/** The options of `vivarium up`, which `npm start` runs. */
export const upSpec = {
  name: 'vivarium up',
  about:
    'Start an ensemble, brokers, schema registry, monitor and dashboard on this machine, and keep them running.',
  runsBare: true,
  misuseExitCode: 2,
  lastOptionWins: true,
  options: {
    data: { ...dataOption.data, about: 'Directory for data, logs and generated configuration.' },
    config: {
      argument: '<directory>',
      about:
        'Directory with your zoo.cfg, server.properties and alerts.json. Created with the defaults if it is missing.',
    },
    servers: {
      argument: '<count>',
      about: 'Number of ZooKeeper servers. Default: as in the last run, or 3.',
    },
    brokers: { argument: '<count>', about: 'Number of brokers. Default: as in the last run, or 3.' },
    host: { argument: '<address>', about: 'Address on which all of them listen.', default: '127.0.0.1' },
    'zookeeper-port': { argument: '<port>', about: 'First client port of the ensemble.', default: '2181' },
    'kafka-port': { argument: '<port>', about: 'First port of the brokers.', default: '9092' },
    'dashboard-port': { argument: '<port>', about: 'Port of the dashboard.', default: '8080' },
    'registry-port': {
      argument: '<port>',
      about: 'Port of the schema registry. Default: the one after that of the dashboard.',
    },
    secure: { about: 'Secure the cluster with TLS, users and ACLs.' },
    open: { about: 'Open a cluster that was protected before to all users of this machine.' },
    'no-monitor': { about: 'Do not start the monitor.' },
    'no-dashboard': { about: 'Do not start the dashboard.' },
    'no-registry': { about: 'Do not start the schema registry.' },
    'read-only': { about: 'Make the dashboard read-only.' },
    'public-url': {
      argument: '<url>',
      about: 'URL at which users open the dashboard, if a reverse proxy is in front of it.',
    },
    webhook: webhookOption,
    'kafka-connect': { argument: '<url>', about: 'REST API of a Kafka Connect cluster to watch.' },
    'schema-registry': {
      argument: '<url>',
      about: 'External schema registry for the dashboard, instead of the built-in one.',
    },
    'restart-delay': {
      ...takesDuration('s'),
      about: 'Delay before a crashed process is restarted.',
      default: '5s',
    },
    'ready-timeout': {
      ...takesDuration('s'),
      about: 'Report processes that are not ready after this time.',
      default: '60s',
    },
  },
  examples: [
    'vivarium up                                     # three servers, three brokers, in ./data',
    'vivarium up --servers 1 --brokers 1             # the smallest cluster',
    'vivarium up --secure --data data-secure         # with TLS, users and ACLs',
    'vivarium up --data /tmp/b --zookeeper-port 12181 --kafka-port 19092 --dashboard-port 18080',
  ],
  notes:
    'Without --config, a clone uses its config/, and any other installation ./vivarium-config/ if that exists.\nIn a clone, npm start runs this command, and passes on the options after --.',
} as const

/** The command-line options. The security mode and the users are stored in the data directory instead. */
interface GivenUpOptions {
  options: Omit<UpOptions, 'protection' | 'wasProtected' | 'asksForNames' | 'isFirstStart' | keyof Size>
  /** The numbers that the options give. */
  size: { [K in keyof Size]: number | null }
  /** The directory of `--config`, or null. */
  configDirectory: string | null
  /** Whether to protect the cluster; null if the options do not say. */
  isSecure: boolean | null
  /**
   * Whether the start fails if the schema registry's port is taken. If false, the cluster starts without a
   * registry.
   */
  needsRegistry: boolean
  restartDelayMs: number
  readyTimeoutMs: number
}

/** Reads the options, with their defaults. Throws a UsageError. */
export function readUpOptions(given: Given<typeof upSpec>): GivenUpOptions {
  const count = (name: 'servers' | 'brokers') => given.integer(name, { min: 1, max: 99 })
  const port = (name: 'zookeeper-port' | 'kafka-port' | 'dashboard-port') =>
    given.integer(name, { min: 1, max: 63_000 }) ?? Number(upSpec.options[name].default)
  const dashboardPort = port('dashboard-port')
  const registryPort = given.integer('registry-port', { min: 1, max: 63_000 })
  const schemaRegistry = given.url('schema-registry')
  const config = given.filled('config')
  const options = {
    dataDirectory: dataDirectoryOf(given),
    host: given.filled('host') ?? upSpec.options.host.default,
    zookeeperPort: port('zookeeper-port'),
    kafkaPort: port('kafka-port'),
    dashboardPort,
    registryPort: registryPort ?? dashboardPort + 1,
    withMonitor: !given.has('no-monitor'),
    withDashboard: !given.has('no-dashboard'),
    withRegistry: !given.has('no-registry') && schemaRegistry === null,
    readOnly: given.has('read-only'),
    publicUrl: given.url('public-url') ?? undefined,
    webhook: given.url('webhook'),
    schemaRegistry,
    kafkaConnect: given.url('kafka-connect') ?? undefined,
  }
  return {
    options,
    size: { servers: count('servers'), brokers: count('brokers') },
    configDirectory: config === null ? null : resolve(config),
    isSecure: given.has('secure') ? true : given.has('open') ? false : null,
    needsRegistry: registryPort !== null,
    restartDelayMs: milliseconds(given, 'restart-delay'),
    readyTimeoutMs: milliseconds(given, 'ready-timeout'),
  }
}

function milliseconds(given: Given<typeof upSpec>, name: 'restart-delay' | 'ready-timeout'): number {
  const seconds = given.number(name) ?? Number.parseInt(upSpec.options[name].default, 10)
  if (!(seconds >= 0 && seconds <= 3600))
    throw new UsageError(`--${name} takes a number of seconds from 0 to 3600, not ${seconds}`)
  return seconds * 1000
}
