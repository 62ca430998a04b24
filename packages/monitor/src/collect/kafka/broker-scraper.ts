import { Admin, Cluster, type ClusterOptions, KafkaError } from '@vivarium/kafka-client'
import { describeLogDirs, errorCode, listOffsets, metadata } from '@vivarium/kafka-protocol'
import {
  byTopic,
  type DescribedMinIsr,
  partitionMinIsr,
  partitionName,
} from '@vivarium/kafka-protocol/internal'
import { type Clock, parseAddress, Semaphore, sleep } from '@vivarium/platform'
import { getOrInsert, reportIfBug, within } from '@vivarium/platform/internal/base'
import type { ClientExperience } from '../../records/clients.ts'
import type { BrokerStatus, BrokersRecord } from '../../records.ts'
import { topicsOfPartitions } from '../../rules/facts.ts'
import type { Moment } from '../../rules/lifecycle.ts'
import { isSystemTopic } from '../../system-topics.ts'
import { CertificateDates } from '../certificate-dates.ts'
import { type PageTls, type ReadPage, readPage } from '../read-page.ts'
import { BrokerClients, nullIfUnavailable, scrapeTimeouts } from './broker-clients.ts'
import { BrokerMetrics, type Measured, metricsQuery, unmeasured } from './broker-metrics.ts'
import { absenceWith, BrokerProber, type Probe } from './broker-prober.ts'
import { ClientFailures } from './client-failures.ts'
import { DeadLetterTopics } from './dead-letter-topics.ts'
import { MinIsr } from './min-isr.ts'
import { healthOf, type Partition, StalledPartitions, trouble } from './partition-health.ts'
import { SilentTopics } from './silent-topics.ts'
import { withStoppedClients } from './stopped-clients.ts'
import { TopicTraffic } from './topic-traffic.ts'
import { TrafficDrops } from './traffic-drops.ts'
import { WrittenRecords } from './written-records.ts'

/** A JMX exporter can take many seconds. A scrape waits only briefly, and a later scrape uses the page. */
const pageWaitMs = 2_000
const pageTimeoutMs = 15_000
/** A scrape waits this long for requests that go to any broker. Late results are used in a later scrape. */
const optionalMs = 500
/** With this replica id, ListOffsets returns the log end offset instead of the high watermark. */
const debuggingReplicaId = -2
/** From this many partitions on, the steps of a scrape take long enough to delay the monitor's other work. */
const largePartitions = 20_000
/** In a large cluster, the responses of more leaders would wait for each other until they time out. */
const concurrentLeaders = 10
/** The rest between the scrapes of a large, unhealthy cluster, which spares its controller. */
const restMsPerPartition = 0.05

type Disks = Pick<BrokerStatus, 'disk' | 'offlineLogDirs' | 'sizeBytes'>
type Details = { disks: Disks; measured: Measured; certificate?: Pick<BrokerStatus, 'certificateEndsMs'> }
const noDetails: Details = { disks: { disk: null, offlineLogDirs: 0 }, measured: unmeasured }

/** Collects the brokers' responses. Sizes are requested only for a sample of the topics' traffic. */
interface Responses {
  sizes: Map<string, number> | undefined
  pages: Map<number, string>
}

export interface BrokerScraperOptions {
  /** The clock with which stalls are measured. The default is the monotonic clock. */
  awakeMs?: (() => number) | undefined
  cluster: string
  client: ClusterOptions & { bootstrapServers: readonly string[]; clock: Clock; tls?: PageTls | undefined }
  /** URL of each broker's metrics, by `broker-<id>`. */
  metrics?: ReadonlyMap<string, string>
  /** Returns the metrics URL for a broker that has no entry in `metrics`. */
  discoverMetrics?: (id: number, address: string) => string | undefined
  readPage?: ReadPage | undefined
  /** Returns a topic's minimum from a source that follows changes closely. */
  minIsrOf?: (topic: string) => DescribedMinIsr
  /** The last sample of an earlier run, so that brokers that are down now can be named. */
  known?: BrokersRecord | null
}

/**
 * Samples the brokers of a cluster and the state of all partitions. A scrape takes at most a few request
 * timeouts, no matter which brokers are down.
 */
export class BrokerScraper implements AsyncDisposable {
  /** Why the metrics of brokers that are up cannot be read, by `broker-<id>`. */
  readonly problems = new Map<string, string>()
  /** Ids of the brokers in the latest metadata. */
  listed: ReadonlySet<number> = new Set()
  /** The topics in the latest metadata. */
  topics: ReadonlySet<string> = new Set()
  /** The latest known size of each partition, by `topic-partition`. */
  sizes: ReadonlyMap<string, number> = new Map()
  readonly #options: BrokerScraperOptions
  readonly #failures = new ClientFailures()
  readonly #drops = new TrafficDrops()
  readonly #clock: Clock
  readonly #cluster: Cluster
  readonly #clients: BrokerClients
  readonly #prober: BrokerProber
  readonly #minIsr: MinIsr
  readonly #certificates: CertificateDates
  readonly #silentTopics: SilentTopics
  readonly #deadLetters: DeadLetterTopics
  readonly #written = new WrittenRecords()
  #writtenSinceMs: number | undefined
  readonly #traffic: TopicTraffic
  readonly #stalled: StalledPartitions
  readonly #metrics = new Map<number, BrokerMetrics>()
  /** The requests for metrics whose results have not been used yet, by broker id. */
  readonly #pageRequests = new Map<number, Promise<string>>()
  readonly #details = new Map<number, Details>()
  /** null until a broker has provided metadata. */
  #partitions: Partition[] | null = null
  #last: BrokersRecord | null
  #lastProbe = ''
  #restsUntilMs = 0
  #optional: Promise<void> | null = null
  #silent: readonly string[] = []
  /** The number of replicas that reassignments are adding, by the name of the partition. */
  #addingReplicas: ReadonlyMap<string, number> = new Map()

  constructor(options: BrokerScraperOptions) {
    const { client, known = null } = options
    this.#options = options
    this.#clock = client.clock
    this.#last = known
    this.#traffic = new TopicTraffic(client.clock.wallMs())
    this.#stalled = new StalledPartitions(known?.stalled?.names)
    this.#cluster = new Cluster({ ...client, ...scrapeTimeouts })
    this.#clients = new BrokerClients(client)
    const addresses = (known?.brokers ?? []).flatMap(({ id, address }): [number, string][] =>
      address === null ? [] : [[id, address]],
    )
    this.#prober = new BrokerProber(this.#clients, client.bootstrapServers, addresses)
    this.#certificates = new CertificateDates(client.clock, client.tls)
    this.#deadLetters = new DeadLetterTopics(this.#cluster, known?.deadLetters)
    this.#minIsr = new MinIsr(this.#cluster)
    this.#silentTopics = new SilentTopics(this.#cluster, options.awakeMs)
  }

  /**
   * Probes the brokers. Also runs a full scrape if `isDue` is set, if the cluster has changed, or if the
   * cluster is unhealthy. Returns null if the scrape was skipped. With KRaft, `quorumLeader` is the id of the
   * controller quorum's leader, or −1 if there is no leader.
   */
  async scrape(isDue = true, quorumLeader?: number): Promise<BrokersRecord | null> {
    const ts = this.#clock.wallMs()
    const startMs = this.#clock.monotonicMs()
    const probe = await this.#prober.probe(quorumLeader)
    this.listed = probe.listed
    for (const id of probe.down.keys()) this.#pageRequests.delete(id)
    const isHealthy = !this.#stalled.hasSuspects && this.#last?.underReplicated.count === 0
    const isCalm = summaryOf(probe) === this.#lastProbe && (isHealthy || startMs < this.#restsUntilMs)
    if (isCalm && !isDue) return null
    const metadataError = probe.error ?? (await this.#readMetadata(probe))
    const partitions = this.#partitions ?? []
    await this.#pause()
    const sizes =
      metadataError === null && this.#traffic.isDue(startMs) ? new Map<string, number>() : undefined
    const pages = new Map<number, string>()
    const readAt = {
      nowMs: this.#options.awakeMs?.() ?? this.#clock.monotonicMs(),
      wallMs: this.#clock.wallMs(),
    }
    const [ends] = await Promise.all([
      this.#readOffsets(partitions, probe),
      ...[...probe.up].map(([id, address]) => this.#readDetails(id, address, { sizes, pages })),
    ])
    await this.#pause()
    const leaders = new Map(partitions.map(({ name, leader }) => [name, leader]))
    this.#writtenSinceMs ??= ts
    const written = this.#written.add(leaders.keys(), ends, leaders)
    await this.#pause()
    const experience = await this.#experienceOfClients(probe, { pages, ends }, readAt)
    await this.#pause()
    const confirmed = await this.#confirmReturns(probe)
    this.#lastProbe = summaryOf(confirmed)
    const error = metadataError ?? confirmed.error
    const brokers = this.#brokersIn(partitions, confirmed, `it ${absenceWith(quorumLeader)}`)
    await this.#pause()
    if (error === null) await this.#readOptional(partitions, ends, brokers)
    await this.#pause()
    const nowMs = this.#clock.monotonicMs()
    if (this.#isLarge) this.#restsUntilMs = nowMs + partitions.length * restMsPerPartition
    const topicNames = new Set(partitions.map(({ topic }) => topic))
    this.topics = topicNames
    const namesNoController = probe.error === null && quorumLeader === undefined && probe.controllerId < 0
    const judged = {
      topics: topicNames.size,
      systemTopics: [...topicNames].filter(isSystemTopic).length,
      partitions: partitions.length,
      ...healthOf(
        partitions,
        brokers,
        (topic, factor) => this.#minIsrOf(topic, factor),
        this.#addingReplicas,
      ),
      stalled: this.#stalled.at(nowMs),
      silentTopics: trouble(this.#silent.map(name => ({ name }))),
    }
    if (this.#cannotJudgeMinIsr(judged)) judged.underMinIsr = this.#last!.underMinIsr
    const {
      error: _,
      namesNoController: _namesNoController,
      quorum: _quorum,
      lag: _lag,
      unknownLag: _unknownLag,
      canary: _canary,
      ...earlier
    } = withoutExperience(this.#last) ?? {}
    this.#last = {
      ...judged,
      // If no broker has provided metadata yet, keep the findings of the monitor's previous run.
      ...(this.#partitions === null && earlier),
      ts,
      cluster: this.#options.cluster,
      brokers,
      written,
      writtenSinceMs: this.#writtenSinceMs,
      ...experience,
      ...(this.#deadLetters.arrivals.length > 0 && { deadLetters: this.#deadLetters.arrivals }),
      ...(namesNoController && { namesNoController }),
      ...(error !== null && { error }),
      scrapeMs: Math.round(nowMs - startMs),
    }
    if (sizes === undefined) return this.#last
    this.sizes = sizes
    await this.#pause()
    return { ...this.#last, traffic: this.#traffic.sample({ partitions, ends, sizes, pages }, startMs) }
  }

  /**
   * While a broker hangs, a scrape ends many seconds after its probe. A broker that was down therefore counts
   * as back only if it still responds, so that its alert is not resolved after it has failed again.
   */
  #confirmReturns(probe: Probe): Promise<Probe> {
    const wereDown = this.#last?.brokers.filter(({ isUp }) => !isUp).map(({ id }) => id)
    return this.#prober.confirm(probe, new Set(wereDown))
  }

  get #isLarge(): boolean {
    return (this.#partitions?.length ?? 0) >= largePartitions
  }

  /** Lets timers run. If they were late by seconds, the monitor would assume that it had been suspended. */
  async #pause(): Promise<void> {
    if (this.#isLarge) await sleep(this.#clock, 1)
  }

  async #experienceOfClients(
    { up, down }: Probe,
    { pages, ends }: { pages: Responses['pages']; ends: ReadonlyMap<string, number> },
    now: Moment,
  ): Promise<ClientExperience> {
    const clientFailures = this.#failures.add(pages, now)
    const drops = this.#drops.add(this.#partitions ?? [], ends, now)
    // The names are needed only for the alert about a failed broker.
    const asked = down.size === 0 ? [] : [...up.values()].map(address => this.#clients.at(address))
    const trafficDrops = await withStoppedClients(drops, asked, now.wallMs)
    return {
      ...(clientFailures.length > 0 && { clientFailures }),
      ...(this.#failures.areComplete && { countsRejections: true }),
      ...(trafficDrops.length > 0 && { trafficDrops }),
    }
  }

  /** Prefers the controller, whose metadata is the newest. Returns why that failed, or null. */
  async #readMetadata({ up, controllerId }: Probe): Promise<string | null> {
    try {
      const address = up.get(controllerId) ?? [...up.values()][0]!
      const { topics } = await this.#clients
        .at(address)
        .any(metadata, { topics: null, allowAutoTopicCreation: false })
      this.#partitions = topics.flatMap(({ name: topic, partitions }) =>
        partitions
          .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
          .map(({ partitionIndex: partition, leaderId: leader, replicaNodes: replicas, isrNodes: isr }) => ({
            topic: topic!,
            partition,
            name: `${topic}-${partition}`,
            leader,
            replicas,
            isr,
          })),
      )
      return null
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return error.message
    }
  }

  /** After a start during an outage, the minimums may be unreadable for a while. The earlier finding holds until then. */
  #cannotJudgeMinIsr({
    underMinIsr,
    underReplicated,
  }: Pick<BrokersRecord, 'underMinIsr' | 'underReplicated'>): boolean {
    const earlier = this.#last?.underMinIsr
    if (earlier === undefined || underReplicated.count === 0 || underMinIsr.count >= earlier.count)
      return false
    const isUnread = (topic: string) =>
      (this.#options.minIsrOf?.(topic) ?? this.#minIsr.of(topic)) === undefined
    return topicsOfPartitions(earlier.names).some(topic => this.topics.has(topic) && isUnread(topic))
  }

  #minIsrOf(topic: string, factor: number): number {
    return partitionMinIsr(this.#options.minIsrOf?.(topic) ?? this.#minIsr.of(topic), factor)
  }

  #brokersIn(
    partitions: readonly Partition[],
    { up, down, silent, listed, controllerId, error }: Probe,
    absence: string,
  ): BrokerStatus[] {
    const earlier = new Map(this.#last?.brokers.map(broker => [broker.id, broker]))
    const { held, led } = countByBroker(partitions)
    const ids = new Set([
      ...up.keys(),
      ...held.keys(),
      ...(error === null && this.#partitions !== null ? [] : earlier.keys()),
    ])
    // A broker without replicas that has left is no longer part of the cluster, unless monitor.json names it.
    for (const id of down.keys())
      if (this.#options.metrics?.has(`broker-${id}`)) ids.add(id)
      else if (!ids.has(id)) {
        this.#prober.addresses.delete(id)
        this.problems.delete(`broker-${id}`)
      }
    return [...ids]
      .sort((a, b) => a - b)
      .map(id => {
        const isUp = up.has(id)
        if (!isUp) this.problems.delete(`broker-${id}`)
        const { disks, measured, certificate } = (isUp && this.#details.get(id)) || noDetails
        const holds = held.get(id) ?? 0
        return {
          id,
          address: this.#prober.addresses.get(id) ?? null,
          isUp,
          ...(!isUp && { error: down.get(id) ?? absence }),
          ...(error === null && silent.has(id) && !listed.has(id) && { hasLeft: true as const }),
          ...(error === null && silent.has(id) && listed.has(id) && { isRegistered: true as const }),
          written: this.#written.ledBy(id),
          isController: isUp && id === controllerId,
          leads: led.get(id) ?? 0,
          holds: this.#partitions === null ? (earlier.get(id)?.holds ?? 0) : holds,
          ...disks,
          ...measured,
          ...certificate,
        }
      })
  }

  /** A detail that cannot be read keeps its earlier value, so that a timeout resolves no alert. */
  async #readDetails(id: number, address: string, answers: Responses): Promise<void> {
    const [disks, measured, certificateEndsMs] = await Promise.all([
      this.#readDisks(address, answers.sizes).catch(nullIfUnavailable),
      this.#readMetrics(id, address, answers.pages),
      this.#certificates.endOf(parseAddress(address)!),
    ])
    const before = this.#details.get(id) ?? noDetails
    this.#details.set(id, {
      disks: { ...before.disks, ...disks },
      measured: measured ?? before.measured,
      ...(certificateEndsMs !== null && { certificate: { certificateEndsMs } }),
    })
  }

  /**
   * Reads a broker's disks. If `sizes` is given, also fetches the sizes of all replicas, and stores the size
   * of each partition's largest replica in `sizes`.
   */
  async #readDisks(address: string, sizes?: Map<string, number>): Promise<Disks> {
    const { results } = await this.#clients.at(address).any(describeLogDirs, { topics: sizes ? null : [] })
    let sizeBytes = 0
    for (const { name, partitions } of results.flatMap(({ topics }) => topics))
      for (const { partitionIndex, partitionSize } of partitions) {
        const key = `${name}-${partitionIndex}`
        sizes?.set(key, Math.max(sizes.get(key) ?? 0, partitionSize))
        sizeBytes += partitionSize
      }
    const [disk = null] = results
      .filter(({ totalBytes, usableBytes }) => totalBytes > 0 && usableBytes >= 0)
      .map(({ totalBytes, usableBytes }) => ({ totalBytes, freeBytes: usableBytes }))
      .sort((a, b) => a.freeBytes / a.totalBytes - b.freeBytes / b.totalBytes)
    const offline = results.filter(result => result.errorCode === errorCode.KAFKA_STORAGE_ERROR)
    return { disk, offlineLogDirs: offline.length, ...(sizes && results.length > 0 && { sizeBytes }) }
  }

  async #readMetrics(id: number, address: string, pages: Map<number, string>): Promise<Measured | null> {
    const { metrics, discoverMetrics, client, readPage: read = readPage } = this.#options
    const name = `broker-${id}`
    const url = metrics?.get(name) ?? discoverMetrics?.(id, address)
    if (url === undefined) return unmeasured
    const reader = getOrInsert(this.#metrics, id, () => new BrokerMetrics())
    try {
      const request = () => read(`${url}?${metricsQuery}`, client.tls ?? {}, pageTimeoutMs)
      const page = await within(this.#clock, pageWaitMs, getOrInsert(this.#pageRequests, id, request))
      if (typeof page !== 'string') return null
      this.#pageRequests.delete(id)
      this.problems.delete(name)
      pages.set(id, page)
      return reader.read(page, this.#clock.monotonicMs())
    } catch (error) {
      reportIfBug(error)
      this.#pageRequests.delete(id)
      this.problems.set(name, `The metrics of ${name} cannot be read: ${(error as Error).message}`)
      return null
    }
  }

  /** Returns the high watermarks of the partitions whose leaders respond. */
  async #readOffsets(partitions: readonly Partition[], { up }: Probe): Promise<Map<string, number>> {
    const highWatermarks = new Map<string, number>()
    const logEnds = new Map<string, number>()
    const readFrom = async (address: string, led: readonly Partition[]) => {
      const topics = byTopic('name', led, ({ partition }) => ({ partitionIndex: partition, timestamp: -1 }))
      for (const [replicaId, offsets] of [
        [-1, highWatermarks],
        [debuggingReplicaId, logEnds],
      ] as const) {
        const answer = await this.#clients.at(address).any(listOffsets, { replicaId, topics })
        for (const { name, partitions: found } of answer.topics)
          for (const { partitionIndex, errorCode: code, offset } of found)
            if (code === errorCode.NONE) offsets.set(`${name}-${partitionIndex}`, offset)
      }
    }
    const byLeader = [...Map.groupBy(partitions, ({ leader }) => up.get(leader))]
    const semaphore = new Semaphore(this.#isLarge ? concurrentLeaders : Number.POSITIVE_INFINITY)
    await Promise.all(
      byLeader.map(
        ([address, led]) => address && semaphore.run(() => readFrom(address, led)).catch(nullIfUnavailable),
      ),
    )
    this.#stalled.add(highWatermarks, logEnds, this.#clock.monotonicMs())
    return highWatermarks
  }

  async #readOptional(
    partitions: readonly Partition[],
    ends: ReadonlyMap<string, number>,
    brokers: readonly BrokerStatus[],
  ): Promise<void> {
    if (this.#optional !== null) return
    const down = brokers.filter(({ isUp }) => !isUp).map(({ id }) => id)
    for (const id of down) this.#cluster.suspect(id)
    const read = async () => {
      const lagging = partitions.filter(({ isr, replicas }) => isr.length < replicas.length)
      // List reassignments only if all brokers are up. While a broker is down, the controller may not
      // respond, and partitions are under-replicated whether or not they are being reassigned.
      const mayBeReassigning = lagging.length > 0 && down.length === 0
      this.#addingReplicas = mayBeReassigning ? await this.#readAddingReplicas() : new Map()
      const isUnknown = (topic: string) => this.#options.minIsrOf?.(topic) === undefined
      const topicsOf = (list: readonly Partition[]) =>
        new Set(list.map(({ topic }) => topic).filter(isUnknown))
      await this.#minIsr
        .refresh([...topicsOf(partitions)], topicsOf(lagging), this.#clock.monotonicMs())
        .catch(nullIfUnavailable)
      const finding = this.#silentTopics.find(partitions, ends, this.#clock.wallMs())
      this.#silent = (await finding.catch(nullIfUnavailable)) ?? this.#silent
      await this.#deadLetters.examine(partitions, ends, this.#clock.wallMs()).catch(nullIfUnavailable)
    }
    this.#optional = read().finally(() => {
      this.#optional = null
    })
    await within(this.#clock, this.#last === null ? 10 * optionalMs : optionalMs, this.#optional)
  }

  /** If the reassignments cannot be listed, every replica outside the ISR counts as missing. */
  async #readAddingReplicas(): Promise<Map<string, number>> {
    const ongoing = await new Admin(this.#cluster).listPartitionReassignments().catch(nullIfUnavailable)
    return new Map(ongoing?.map(reassignment => [partitionName(reassignment), reassignment.adding.length]))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#cluster.close(), this.#clients.close()])
  }
}

/** A text that changes when a broker or the controller comes or goes. */
function summaryOf({ controllerId, up, listed }: Probe): string {
  return `${controllerId} ${[...up.keys()].sort()} ${listed.size}`
}

/** The numbers of replicas and of leaders, by broker id. */
function countByBroker(partitions: readonly Partition[]) {
  const held = new Map<number, number>()
  const led = new Map<number, number>()
  for (const { leader, replicas } of partitions) {
    led.set(leader, (led.get(leader) ?? 0) + 1)
    for (const id of replicas) held.set(id, (held.get(id) ?? 0) + 1)
  }
  return { held, led }
}

function withoutExperience(record: BrokersRecord | null): BrokersRecord | null {
  if (record === null) return null
  const { changes, clientFailures, trafficDrops, registry, connect, ...rest } = record
  return rest
}
