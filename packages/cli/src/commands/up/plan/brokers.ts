import { relative } from 'node:path'
import { protectedBrokerSettings } from '@vivarium/broker/protected-cluster'
import { parseProperties } from '@vivarium/platform'
import { ToolError } from '../../../tool/tool-error.ts'
import { type StoredProtection, zooKeeperClientProperties } from '../protection.ts'
import {
  metricsPortDistance,
  type PathBelow,
  type Plan,
  type PlannedProcess,
  type UpOptions,
} from './planned.ts'
import { overriding } from './settings-text.ts'

/** Brokers start side by side, and a topic must not get fewer replicas because it was created early. */
const threeReplicas = { 'default.replication.factor': '3' }

/**
 * The same for the internal topics, at the first start only. They may already exist with fewer replicas at a later
 * start, and gain more only while these settings are absent.
 */
const threeInternalReplicas = {
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
}

/** Files for a single broker set these to 1, which would leave three brokers with one copy of all commits. */
const singleCopyKeys = [...Object.keys(threeInternalReplicas), 'transaction.state.log.min.isr']

/** These brokers need no copy of their logs, which go to files anyway. */
const logCopyKey = 'vivarium.text.log.copy.enable'

/** Plans the brokers. `base` is the text of `config/server.properties`. */
export function planBrokers(options: UpOptions, base: string, zookeeperConnect: string, at: PathBelow): Plan {
  const { host, protection } = options
  const processes: PlannedProcess[] = []
  const files = new Map<string, string>()
  const given = parseProperties(base, 'server.properties')
  const singleCopies = singleCopyKeys.filter(key => options.brokers >= 3 && given.get(key)?.value === '1')
  for (let id = 0; id < options.brokers; id++) {
    const name = `broker-${id}`
    const port = options.kafkaPort + id
    const metricsPort = port + metricsPortDistance
    const configFile = at('config', `${name}.properties`)
    const settings = {
      'broker.id': String(id),
      ...(protection === null
        ? { listeners: `PLAINTEXT://${host}:${port}` }
        : protectedSettings(protection, `${host}:${port}`)),
      'log.dirs': withoutComma(at(name)),
      'vivarium.http.host': host,
      'vivarium.http.port': String(metricsPort),
      'zookeeper.connect': zookeeperConnect,
      ...(options.brokers >= 3 && threeReplicas),
      ...(options.brokers >= 3 && options.isFirstStart && threeInternalReplicas),
    }
    files.set(configFile, overriding(base, settings, [logCopyKey, ...singleCopies]))
    processes.push({
      name,
      role: 'broker',
      package: 'broker',
      configFile,
      logFile: at('logs', `${name}.log`),
      address: { host, port },
      pages: { host, port: metricsPort },
      ports: [
        { port, option: '--kafka-port', distance: 0 },
        { port: metricsPort, option: '--kafka-port', distance: metricsPortDistance },
      ],
    })
  }
  return { processes, files }
}

/**
 * Settings with which a broker requires authentication, secures its HTTP endpoints, and connects to ZooKeeper
 * with its certificate.
 */
export function protectedSettings(
  { protection, files }: Omit<StoredProtection, 'clientFiles'>,
  address: string,
): Record<string, string> {
  return {
    ...protectedBrokerSettings(protection, files, address),
    'vivarium.http.tls': 'true',
    ...zooKeeperClientProperties(files),
    'zookeeper.set.acl': 'true',
  }
}

/**
 * Returns a form of the path that contains no comma, because commas separate the entries of `log.dirs` and
 * cannot be escaped. If the absolute path has a comma, tries the path relative to the working directory,
 * which the brokers inherit.
 */
export function withoutComma(path: string): string {
  const spelling = [path, relative('.', path)].find(candidate => !candidate.includes(','))
  if (spelling !== undefined) return spelling
  throw new ToolError(
    `A broker cannot keep its data in ${path}, because a comma separates the directories in log.dirs. Fix: choose another directory with --data`,
  )
}
