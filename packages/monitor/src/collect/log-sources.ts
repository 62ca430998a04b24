import { type LogFiles, type LogKind, parseChannelAddress } from '@vivarium/log-feed'
import { ConfigError } from '@vivarium/platform'
import { nullOnFailure, reportIfBug } from '@vivarium/platform/internal/base'
import { parseConnectString } from '@vivarium/zookeeper-client'
import { fillAddressTemplate } from '../address-template.ts'
import type { MonitorConfig } from '../config.ts'
import type { BrokerStatus } from '../records.ts'
import type { OwnHealth } from '../rules/view.ts'
import { topics } from '../topic-names.ts'
import type { MonitorWorld } from '../world.ts'
import type { PublishedLog } from './log-files/log-reader.ts'
import { LogRelay } from './log-files/log-relay.ts'
import { RemoteLog } from './log-files/remote-log.ts'
import { isSameHost, type ShippedLog } from './log-topics/topic-lines.ts'
import type { LogTopic } from './log-topics/topic-logs.ts'

export type FollowedLog = PublishedLog & {
  files: LogFiles
  /** Aborted when a discovered broker leaves the cluster or changes its address. */
  removed?: AbortSignal
}

type Member = MonitorConfig['brokers'][number] & Partial<MonitorConfig['servers'][number]>

/** The logs of all servers and brokers: in local files, on other machines, or in the topics of shippers. */
export class LogSources {
  /** The logs that are read from local or remote files, rather than from a topic. */
  readonly followed: FollowedLog[] = []
  readonly topics: readonly LogTopic[]
  readonly #shipped: (ShippedLog & { rawTopic: string })[] = []
  readonly #world: MonitorWorld
  readonly #config: MonitorConfig
  /** The logs of the brokers that were found in the cluster's metadata, by the broker's name. */
  readonly #discovered = new Map<string, { log: FollowedLog; address: string; removal: AbortController }>()

  constructor(config: MonitorConfig, world: MonitorWorld) {
    const { cluster, servers, brokers } = config
    this.#config = config
    this.#world = world
    for (const server of servers) this.#add(cluster, server, 'zookeeper')
    for (const broker of brokers) this.#add(cluster, broker, 'broker')
    const byTopic = Map.groupBy(this.#shipped, ({ rawTopic }) => rawTopic)
    this.topics = [...byTopic].map(([name, logs]) => ({ name, logs }))
  }

  /**
   * How each server's and broker's log is collected. Processes whose logs are not collected have no entry.
   */
  get kinds(): Record<string, 'file' | 'network' | 'topic'> {
    return Object.fromEntries([
      ...this.followed.map(({ name, files }) => [name, files instanceof RemoteLog ? 'network' : 'file']),
      ...this.#shipped.map(({ name }) => [name, 'topic']),
    ])
  }

  /** How long ago each log file was modified. */
  get files(): NonNullable<OwnHealth['logFiles']> {
    const wallMs = this.#world.clock.wallMs()
    return Object.fromEntries(
      this.followed.flatMap(({ name, path, files }) => {
        try {
          const stat = files.stat?.(path)
          return stat == null
            ? []
            : [[name, { ageMs: wallMs - stat.modifiedMs, isEmpty: stat.sizeBytes === 0 }]]
        } catch (error) {
          reportIfBug(error)
          // Ignore the error here, because the LogUnreadable alert reports inaccessible files.
          return []
        }
      }),
    )
  }

  /**
   * Applies `otherBrokers.logAddress` to the current brokers: adds the logs of new brokers to `followed`, and
   * removes the logs of brokers that have left or moved. Returns the added logs.
   */
  discover(brokers: readonly Pick<BrokerStatus, 'id' | 'address'>[]): FollowedLog[] {
    const wanted = this.#logAddressesOf(brokers)
    for (const [name, { log, address, removal }] of this.#discovered) {
      if (wanted.get(name) === address) continue
      this.#discovered.delete(name)
      this.followed.splice(this.followed.indexOf(log), 1)
      removal.abort()
      this.#world.log.info(`No longer following the log of ${name} at ${address}`)
    }
    const added: FollowedLog[] = []
    for (const [name, address] of wanted) {
      if (this.#discovered.has(name)) continue
      const removal = new AbortController()
      const log = {
        cluster: this.#config.cluster,
        name,
        topic: topics.brokerLogs,
        ...this.#remote(address, 'broker'),
        removed: removal.signal,
      }
      this.#discovered.set(name, { log, address, removal })
      added.push(log)
      this.#world.log.info(`Discovered ${name}; following its log at ${address}`)
    }
    this.followed.push(...added)
    return added
  }

  #logAddressesOf(brokers: readonly Pick<BrokerStatus, 'id' | 'address'>[]): Map<string, string> {
    const addresses = new Map<string, string>()
    const template = this.#config.otherBrokers?.logAddress
    if (template === undefined) return addresses
    const withLog = this.#config.brokers.filter(
      broker => broker.logFile ?? broker.logAddress ?? broker.logTopic,
    )
    const configured = new Set(withLog.map(({ name }) => name))
    for (const { id, address } of brokers) {
      if (address === null || configured.has(`broker-${id}`)) continue
      const logAddress = fillAddressTemplate(template, id, address)
      // Skip a broker whose log address turns out invalid. The LogsNotCollected alert reports that broker.
      if (parseChannelAddress(logAddress) !== null) addresses.set(`broker-${id}`, logAddress)
    }
    return addresses
  }

  #remote(address: string, kind: LogKind) {
    const { clock, secretNetwork: network = this.#world.network } = this.#world
    const path = `${address}/${kind}`
    const files = new RemoteLog(path, parseChannelAddress(address)!, kind, { clock, network })
    return { path, files, relay: new LogRelay() }
  }

  /**
   * Returns the usage of the disk that holds a process's log. For a remote log, returns the disk that the
   * agent reports.
   */
  async diskOf(name: string, otherPath?: string): ReturnType<LogFiles['disk']> {
    const log = this.followed.find(candidate => candidate.name === name)
    // LogUnreadable reports a log that cannot be reached.
    return (await log?.files.disk(otherPath ?? log.path).catch(nullOnFailure)) ?? null
  }

  #add(cluster: string, member: Member, kind: LogKind): void {
    const { name, timeZone, logPattern, logFile, auditFile, logAddress, logTopic } = member
    const { files } = this.#world
    const log = {
      cluster,
      name,
      timeZone,
      logPattern,
      topic: kind === 'zookeeper' ? topics.logs : topics.brokerLogs,
    }
    if (logFile !== undefined)
      this.followed.push({
        ...log,
        files,
        relay: new LogRelay(),
        path: logFile,
        skipsAudit: auditFile === logFile,
      })
    if (auditFile !== undefined) {
      const audit = { server: name, isShared: auditFile === logFile }
      this.followed.push({
        ...log,
        files,
        relay: new LogRelay(),
        path: auditFile,
        name: `${name}-audit`,
        topic: topics.audit,
        audit,
      })
    }
    if (logAddress !== undefined) this.followed.push({ ...log, ...this.#remote(logAddress, kind) })
    if (logTopic === undefined) return
    const { topic: rawTopic, host, source } = logTopic
    const own =
      member.address === undefined ? [name] : [name, parseConnectString(member.address).hosts[0]!.host]
    const shipped = { ...log, rawTopic, source, hosts: host === undefined ? own : [host] }
    const twin = this.#shipped.find(other => canBeMistaken(other, shipped))
    if (twin !== undefined) {
      const problem = `cannot be distinguished from the log of ${twin.name}`
      const fix =
        'set `source` for each log to a distinct part of its file path or unit name, or set different values of `host`'
      throw new ConfigError({ key: `The logTopic of ${name}`, problem, fix })
    }
    this.#shipped.push(shipped)
  }
}

function canBeMistaken(...[a, b]: (ShippedLog & { rawTopic: string })[]): boolean {
  const [one = '', other = ''] = [a!.source, b!.source]
  const isSameSource = one.includes(other) || other.includes(one)
  return (
    a!.rawTopic === b!.rawTopic &&
    isSameSource &&
    a!.hosts.some(own => b!.hosts.some(host => isSameHost(own, host)))
  )
}
