import type { StoredProtection } from '../protection.ts'
import {
  metricsPortDistance,
  type PathBelow,
  type Plan,
  type PlannedProcess,
  type UpOptions,
} from './planned.ts'
import { overriding } from './settings-text.ts'

/** The ports of a protected cluster for clients with TLS are higher by this than those of an open one. */
const securePortDistance = 100
/** These servers need no copy of their logs, which go to files anyway. */
const logCopyKey = 'vivarium.textLogCopy.enabled'

/** Plans the ZooKeeper servers. `base` is the text of `config/zoo.cfg`. */
export function planServers(options: UpOptions, base: string, at: PathBelow): Plan {
  const { host, protection } = options
  const ids = Array.from({ length: options.servers }, (_, index) => index + 1)
  const firstPort = (id: number) => options.zookeeperPort + id - 1
  const clientPort = (id: number) => firstPort(id) + (protection === null ? 0 : securePortDistance)
  const quorumPort = (id: number) => firstPort(id) + 707
  const electionPort = (id: number) => firstPort(id) + 1707
  const isEnsemble = options.servers > 1
  const isAudited = /^\s*(zookeeper\.)?audit\.enable\s*[=:]\s*true\s*$/im.test(base)
  const members = ids.map(id => {
    const line = `server.${id}=${host}:${quorumPort(id)}:${electionPort(id)}`
    return protection === null ? `${line};${host}:${clientPort(id)}` : line
  })
  const processes: PlannedProcess[] = []
  const files = new Map<string, string>()
  for (const id of ids) {
    const name = `server-${id}`
    const configFile = at('config', `${name}.cfg`)
    const metricsPort = firstPort(id) + metricsPortDistance
    const auditFile = at('logs', `${name}-audit.log`)
    const settings = {
      dataDir: at(name),
      // In an open ensemble, the server line has the client address. It must not be configured twice.
      ...(protection !== null
        ? protectedSettings(protection, host, clientPort(id))
        : !isEnsemble && { clientPort: String(clientPort(id)), clientPortAddress: host }),
      ...(options.wasProtected && protection === null && { skipACL: 'yes' }),
      ...(isAudited && { 'auditlog.file': auditFile }),
      'admin.enableServer': 'true',
      'admin.serverAddress': host,
      'admin.serverPort': String(metricsPort),
    }
    const text = overriding(base, settings, ['clientPort', 'clientPortAddress', logCopyKey])
    files.set(configFile, isEnsemble ? `${text}${members.map(line => `${line}\n`).join('')}` : text)
    files.set(at(name, 'myid'), `${id}\n`)
    const own = [clientPort(id), metricsPort, ...(isEnsemble ? [quorumPort(id), electionPort(id)] : [])]
    const ports = own.map(port => ({ port, option: '--zookeeper-port', distance: port - firstPort(id) }))
    processes.push({
      name,
      role: 'server',
      package: 'zookeeper-server',
      configFile,
      logFile: at('logs', `${name}.log`),
      ...(isAudited && { auditFile }),
      address: { host, port: clientPort(id) },
      pages: { host, port: metricsPort },
      ports,
    })
  }
  return { processes, files }
}

/**
 * Settings with which a ZooKeeper server requires a certificate from the cluster's CA on every connection:
 * from clients, from other members of the ensemble, and from users of its HTTP endpoints.
 */
export function protectedSettings(
  { files }: Pick<StoredProtection, 'files'>,
  host: string,
  port: number,
): Record<string, string> {
  const stores = (prefix: string) => ({
    [`${prefix}.keyStore.location`]: files.server,
    [`${prefix}.trustStore.location`]: files.authority,
  })
  return {
    secureClientPort: String(port),
    secureClientPortAddress: host,
    sslQuorum: 'true',
    'admin.forceHttps': 'true',
    'admin.needClientAuth': 'true',
    ...stores('ssl'),
    ...stores('ssl.quorum'),
  }
}
