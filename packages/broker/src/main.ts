import { isMainThread, parentPort, workerData } from 'node:worker_threads'
import { runIfLogThread, ServedLog } from '@vivarium/log-feed'
import {
  compactInThreads,
  inspectInThread,
  inspectionRole,
  serveCompactions,
  serveInspections,
} from '@vivarium/log-storage'
import {
  type Address,
  background,
  ConfigError,
  createLog,
  formatAddress,
  kafkaLayout,
  prometheusText,
  readJvmFlags,
} from '@vivarium/platform'
import {
  allowedProvidersFlag,
  bypassProxy,
  concealInError,
  exitOnError,
  guardAgainstLostWakeups,
  instanceMetadataHosts,
  jvmVariables,
  noticesOf,
  notifySystemd,
  openAppenders,
  renewCertificates,
  restrictionFlags,
  runUntilSignal,
  setStartLevels,
  unsupportedVariableNotes,
  warnIfQuiet,
  watchOpenFiles,
} from '@vivarium/platform/internal'
import { bugsMetric, logBugsTo } from '@vivarium/platform/internal/base'
import {
  diskBytes,
  fileSink,
  idleRatio,
  nodeClock,
  nodeDisk,
  nodeNetwork,
  nodeRandom,
  type OperatorPages,
  ownName,
  processMetrics,
  serveOperatorPages,
} from '@vivarium/platform/node'
import { isAccessFlag } from '@vivarium/zookeeper-client'
import { pagesTls } from './admin/pages-tls.ts'
import type { EmbeddedZooKeeper } from './extensions/single-node/embedded-zookeeper.ts'
import { monitoredLoggers } from './handlers/support/log-levels.ts'
import { KafkaBroker } from './kafka-broker.ts'
import { type BrokerSettings, readSettings } from './settings.ts'

const logCopyKey = 'vivarium.text.log.copy.enable'

const servedLog = new ServedLog('broker', new URL(import.meta.url))
const log = createLog({
  layout: kafkaLayout(),
  sink: servedLog.tee(fileSink('-')),
  hiddenSink: servedLog.sink,
  onEvent: openAppenders(kafkaLayout()),
  wallMs: nodeClock.wallMs,
  name: 'kafka.Kafka',
})
const readFile = (path: string) => nodeDisk.readFile(path)
const die = exitOnError(log)

async function main(): Promise<void> {
  logBugsTo(log)
  guardAgainstLostWakeups()
  bypassProxy(...instanceMetadataHosts())
  const [configFile, ...rest] = process.argv.slice(2)
  const overrides = rest.filter((_, index) => index % 2 === 1)
  if (
    configFile === undefined ||
    configFile.startsWith('-') ||
    rest.some((word, index) => index % 2 === 0 && word !== '--override') ||
    rest.length % 2 === 1
  ) {
    console.error('usage: kafka-server-start.sh [-daemon] server.properties [--override property=value]*')
    process.exit(1)
  }
  await setStartLevels(log, { server: 'broker', configFile, environment: process.env, readFile })
  await servedLog.open(log)
  const jvm = readJvmFlags(process.env, jvmVariables.broker)
  const settings = await readSettings(nodeDisk, configFile, overrides, jvm.properties, ownName)
  const isSecured = settings.listeners.some(({ securityProtocol }) => securityProtocol !== 'PLAINTEXT')
  servedLog.onConfigured({ isSecured })
  if (settings.values[logCopyKey]) servedLog.keepCopy(settings.logDirs[0]!, logCopyKey, log)
  settings.warnings.push(...jvm.notes, ...unsupportedVariableNotes(process.env))
  const kafkaFlags: string[] = [allowedProvidersFlag, ...Object.values(restrictionFlags)]
  for (const [key, { where }] of jvm.properties) {
    if (isAccessFlag(key) || kafkaFlags.includes(key)) continue
    settings.warnings.push(
      `${where}: -D${key} has no effect: a broker reads its settings only from server.properties`,
    )
  }
  try {
    await run(settings)
  } catch (error) {
    throw concealInError(error, settings.given)
  }
}

async function run(settings: BrokerSettings): Promise<void> {
  const machine = { clock: nodeClock, random: nodeRandom, disk: nodeDisk, network: nodeNetwork, log }
  const onFailure = (error: Error) => process.nextTick(die, error)
  let zookeeper: EmbeddedZooKeeper | null = null
  if (settings.embeddedZooKeeper !== undefined) {
    const { startEmbeddedZooKeeper } = await import('./extensions/single-node/embedded-zookeeper.ts')
    zookeeper = await startEmbeddedZooKeeper(settings.embeddedZooKeeper, machine, onFailure)
  }
  const world = {
    ...machine,
    network: zookeeper?.network ?? nodeNetwork,
    compact: compactInThreads(new URL(import.meta.url)),
    inspect: inspectInThread(new URL(import.meta.url)),
  }
  const broker = new KafkaBroker(settings, world, onFailure)
  const stop = async () => {
    await broker.stop()
    await zookeeper?.stop()
  }
  await runUntilSignal({ start: () => startBroker(broker, zookeeper !== null), stop }, die)
}

async function startBroker(broker: KafkaBroker, isSingleNode: boolean): Promise<void> {
  const { settings } = broker
  // Start the HTTP endpoints first, because recovering large logs after a crash takes a while.
  const { 'vivarium.http.host': host, 'vivarium.http.port': port } = settings.values
  const shortages = watchOpenFiles(log)
  if (port !== null) await servePages(broker, { host, port }, shortages)
  await broker.start()
  announceStart(broker, isSingleNode)
  if (!servedLog.isServed) warnIfQuiet(log, monitoredLoggers)
  await notifySystemd(() => broker.notReadyBecause(), settings.values['vivarium.shutdown.max.wait.ms'], log)
}

/**
 * Logs the same phrases as Apache's broker, because Testcontainers and many test scripts wait for them. If a level
 * hides them, a warning repeats them.
 */
function announceStart({ id }: KafkaBroker, isSingleNode: boolean): void {
  const phrases = [
    ...(isSingleNode ? ['The broker accepts clients. Transitioning from RECOVERY to RUNNING.'] : []),
    'Kafka Server started',
  ]
  for (const phrase of phrases) log.info(phrase)
  if (!['kafka.Kafka', 'kafka.server.KafkaServer'].every(name => log.levels.writes(name, 'info')))
    noticesOf(log).warn(`[KafkaServer id=${id}] started with a quiet log. ${phrases.join(' ')}`)
}

async function servePages(broker: KafkaBroker, address: Address, shortages: () => string[]): Promise<void> {
  const onRefused = (host: string, problem: string) =>
    log.debug(`The HTTP server refused the connection from ${host}: ${problem}`)
  const readTls = () => pagesTls(broker.settings, nodeDisk, onRefused)
  const tls = await readTls()
  if (tls !== null) renewCertificates(broker, tls, readTls)
  const ofProcess = processMetrics()
  const use = { idleRatio: idleRatio(), diskBytes }
  try {
    const pages: OperatorPages = {
      *metrics(only) {
        yield* broker.metricsText(use, only)
        yield* prometheusText([...ofProcess, bugsMetric], null, only)
      },
      problems: () => [...broker.problems(), ...shortages()],
      notReadyBecause: () => broker.notReadyBecause(),
    }
    const setting = 'vivarium.http.allowed.hosts'
    // `vivarium watch` asks for the metrics under the name that the broker advertises.
    const advertised = broker.settings.listeners.map(({ advertisedHost }) => advertisedHost)
    const allowedHosts = { setting, names: [...broker.settings.values[setting], ...advertised] }
    const { port } = await serveOperatorPages({ ...address, allowedHosts }, pages, tls)
    log.info(
      `Metrics are at ${tls === null ? 'http' : 'https'}://${formatAddress({ ...address, port })}/metrics`,
    )
  } catch (error) {
    throw new ConfigError({
      key: 'vivarium.http.port',
      value: address.port,
      problem: `cannot be used: ${(error as Error).message}`,
      fix: 'choose a free port on this machine, or remove the setting',
      isTransient: true,
    })
  }
}

// This file is also the entry point of the broker's worker threads, which compact logs, inspect compressed
// batches, and serve the broker's own diagnostic log.
if (isMainThread) background(main(), die)
else if (workerData === inspectionRole) serveInspections(parentPort!)
else if (!runIfLogThread()) serveCompactions(parentPort!, nodeDisk, nodeClock)
