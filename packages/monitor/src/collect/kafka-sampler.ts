import { Cluster, KafkaError } from '@vivarium/kafka-client'
import { fillAddressTemplate } from '../address-template.ts'
import { clientOptions, type MonitorConfig } from '../config.ts'
import type { BrokersRecord } from '../records.ts'
import type { Sample } from '../rules/engine.ts'
import type { View } from '../rules/view.ts'
import { serviceTlsOf } from '../service-trust.ts'
import { troubledClients, troubledReads } from './changes/change-history.ts'
import { ChangeWatcher } from './changes/change-watcher.ts'
import type { CollectorWorld } from './collector-world.ts'
import { scrapeTimeouts } from './kafka/broker-clients.ts'
import { BrokerScraper } from './kafka/broker-scraper.ts'
import { Canary } from './kafka/canary.ts'
import { fencedBrokers } from './kafka/fenced-brokers.ts'
import { GroupScraper } from './kafka/group-scraper.ts'
import { QuorumProber } from './kafka/quorum-prober.ts'
import { ServiceProber } from './services.ts'

const brokerProbeMs = 2_000
const brokerScrapeMs = 6_000
const groupScrapeMs = 5_000
const changePollMs = 5_000
const serviceProbeMs = 2_000
/**
 * If the cluster has no KRaft quorum that the monitor can read, the monitor checks again at this interval.
 * The cluster may have migrated to KRaft by then, or a missing ACL may have been granted. The interval is
 * long because brokers log every denied request.
 */
const recheckMs = 60_000
/** The intervals grow with the cluster, which limits the load on the brokers. */
const msPerPartition = 1
const msPerGroup = 2

type Emit = (sample: Sample, startedMs: number, isNew?: boolean) => void

/** Samples a Kafka cluster: its brokers, its consumer groups, and its controller quorum if it has one. */
export class KafkaSampler {
  readonly cluster: Cluster
  readonly canary: Canary | null
  readonly changes: ChangeWatcher
  readonly #services: ServiceProber
  /** The topics in which a group has lost records. */
  #lossyTopics: string[] = []
  #troubledReads: string[] = []
  readonly #world: CollectorWorld
  readonly #brokers: BrokerScraper
  readonly #quorum: QuorumProber
  /**
   * Distinguishes crashed brokers from stopped brokers through ZooKeeper; null if the cluster has no
   * ZooKeeper ensemble.
   */
  readonly #fenced: ReturnType<typeof fencedBrokers> | null
  readonly #groups: GroupScraper
  #last: BrokersRecord | null = null
  #dueMs = 0
  /** The lag of each group in its latest sample. */
  readonly #lags = new Map<string, { lag: number; unknown: number }>()
  #isTotalLagKnown = false
  #groupsProblem: string | null = null

  constructor(config: MonitorConfig, world: CollectorWorld, earlier: Pick<View, 'brokers' | 'groups'>) {
    const { cluster, brokers, servers } = config
    const { clock, readPage, awakeMs } = world
    const client = clientOptions(config, world, 'vivarium-monitor-looks')
    const metrics = new Map(
      brokers.flatMap(({ name, metrics: url }) => (url === undefined ? [] : [[name, url]])),
    )
    const discoverMetrics = (id: number, address: string | null) => {
      const template = config.otherBrokers?.metrics
      if (template === undefined || address === null || metrics.has(`broker-${id}`)) return undefined
      return fillAddressTemplate(template, id, address)
    }
    this.#world = world
    this.changes = new ChangeWatcher(client, world.log)
    this.#services = new ServiceProber(
      config,
      {
        get tls() {
          return serviceTlsOf(config)
        },
        readPage,
      },
      earlier.brokers,
    )
    const settingOf = (topic: string, key: string) => this.changes.settingOf(topic, key)
    this.#brokers = new BrokerScraper({
      cluster,
      client,
      metrics,
      discoverMetrics,
      readPage,
      awakeMs,
      minIsrOf: topic => this.changes.minIsrOf(topic),
      known: earlier.brokers,
    })
    this.#quorum = new QuorumProber(client, earlier.brokers?.quorum ?? null)
    this.cluster = new Cluster({ ...client, ...scrapeTimeouts })
    this.canary = config.canary ? new Canary({ ...client, clientId: 'vivarium-canary' }) : null
    this.#fenced = servers.length === 0 ? null : fencedBrokers(config, world, this.cluster)
    this.#groups = new GroupScraper(cluster, this.cluster, clock, {
      pages: [...metrics.values()],
      discoveredPages: () =>
        (this.#last?.brokers ?? []).flatMap(({ id, address }) => discoverMetrics(id, address) ?? []),
      tls: client.tls,
      readPage,
      awakeMs,
      settingOf,
      sizeOf: name => this.#brokers.sizes.get(name),
      known: Object.values(earlier.groups),
    })
  }

  /** Sampling errors that occur although the brokers are up, keyed by the affected component. */
  get problems(): [string, string][] {
    const areUp = this.#last?.brokers.every(({ isUp }) => isUp) === true && this.#last.error === undefined
    const parts = { groups: this.#groupsProblem, quorum: this.#quorum.problem, canary: this.canary?.problem }
    const others = Object.entries(parts).flatMap(([part, problem]): [string, string][] =>
      problem ? [[part, problem]] : [],
    )
    return [...this.#brokers.problems, ...(areUp ? others : [])]
  }

  async close(): Promise<void> {
    await Promise.all([
      this.cluster.close(),
      this.#quorum.close(),
      this.changes.close(),
      this.#brokers[Symbol.asyncDispose](),
    ])
  }

  /**
   * Samples the brokers once, and returns the interval until the next sample. The next methods follow the
   * same convention.
   */
  async sampleBrokers(startedMs: number, emit: Emit): Promise<number> {
    const { clock, logs } = this.#world
    const quorum = this.#quorum.status
    const scraped = await this.#brokers.scrape(
      startedMs >= this.#dueMs,
      quorum === null ? undefined : (quorum.leaderId ?? -1),
    )
    if (scraped !== null) {
      for (const broker of scraped.brokers) {
        // Old brokers and brokers that are down do not report their disk size. Fall back to the disk that
        // holds the broker's log file.
        broker.disk ??= await logs.diskOf(`broker-${broker.id}`)
        const canaryMs = this.canary?.latencyOf(broker.id)
        if (broker.isUp && canaryMs !== undefined) broker.canaryMs = canaryMs
      }
      const needsCheck = (id: number) => !this.#brokers.listed.has(id) && !(`broker-${id}` in logs.kinds)
      if (quorum === null) await this.#fenced?.mark(scraped, needsCheck)
      this.#last = withoutTraffic(scraped)
      this.#dueMs =
        startedMs + Math.max(brokerScrapeMs, scraped.partitions * msPerPartition) - brokerProbeMs / 2
    }
    const changes = this.changes.changesFor([
      ...troubledClients(this.#last!),
      ...this.#lossyTopics,
      ...this.#troubledReads,
    ])
    const replicationThrottle = this.changes.throttleOf(this.#last!.underReplicated.names)
    const record = {
      ...(scraped ?? { ...this.#last!, ts: clock.wallMs() }),
      ...(changes.length > 0 && { changes }),
      ...(replicationThrottle && { replicationThrottle }),
      ...this.#services.statuses,
      ...(this.#quorum.status && { quorum: this.#quorum.status }),
      ...(this.canary && { canary: this.canary.availability.check(clock.monotonicMs()) }),
      ...this.#totalLag(),
    }
    // Take the controller from the quorum's state, which is sampled separately and may be newer than the
    // sample of the brokers.
    const leaderId = record.quorum?.leaderId
    if (leaderId !== undefined)
      record.brokers = record.brokers.map(broker => ({
        ...broker,
        isController: broker.isUp && broker.id === leaderId,
      }))
    emit({ kind: 'brokers', record }, startedMs, scraped !== null)
    return brokerProbeMs
  }

  #totalLag(): Pick<BrokersRecord, 'lag' | 'unknownLag'> {
    if (!this.#isTotalLagKnown) return {}
    const lag = this.#lags.values().reduce((sum, group) => sum + group.lag, 0)
    const unknownLag = this.#lags.values().reduce((sum, group) => sum + group.unknown, 0)
    return { lag, ...(unknownLag > 0 && { unknownLag }) }
  }

  async probeQuorum(): Promise<number> {
    const addresses = (this.#last?.brokers ?? []).flatMap(({ isUp, address }) => (isUp ? address! : []))
    const isAnswered = await this.#quorum.probe(addresses)
    if (this.#last === null) return 100
    const { status, problem } = this.#quorum
    return isAnswered && (status === null || problem !== null) ? recheckMs : brokerProbeMs
  }

  async pollChanges(): Promise<number> {
    if (this.#last === null) return 100
    const { brokers, error } = this.#last
    const troubled = [...troubledClients(this.#last), ...this.#lossyTopics]
    if (error === undefined) await this.changes.poll(brokers, this.#brokers.topics, troubled)
    return changePollMs
  }

  async probeServices(): Promise<number> {
    await this.#services.probe(this.#world.clock.monotonicMs())
    return serviceProbeMs
  }

  async sampleGroups(startedMs: number, emit: Emit): Promise<number> {
    try {
      const { groups, deleted, isPartial } = await this.#groups.scrape()
      this.#groupsProblem = null
      this.#isTotalLagKnown = !isPartial
      this.#lossyTopics = groups.flatMap(({ lost, unconfirmed }) => lost?.topics ?? unconfirmed ?? [])
      this.#troubledReads = groups.flatMap(troubledReads)
      for (const record of groups) {
        this.#lags.set(record.group, { lag: record.lag, unknown: record.unknown ?? 0 })
        emit({ kind: 'group', id: record.group, record }, startedMs)
      }
      for (const id of deleted) {
        this.#lags.delete(id)
        emit({ kind: 'group', id, record: null }, startedMs)
      }
      return groupScrapeMs * Math.max(1, Math.ceil((groups.length * msPerGroup) / groupScrapeMs))
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#isTotalLagKnown = false
      this.#groupsProblem = `Consumer groups cannot be sampled: ${error.message}`
      return groupScrapeMs
    }
  }
}

/**
 * Removes the per-topic traffic, which can be large and is needed only in the record that is written to
 * Kafka.
 */
export function withoutTraffic({ traffic: _, ...record }: BrokersRecord): BrokersRecord {
  return record
}
