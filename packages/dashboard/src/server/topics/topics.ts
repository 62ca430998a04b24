import { truncateTopics } from '@vivarium/jobs/internal'
import { Admin, type Cluster, ServerError, type TopicInfo, type TopicPartition } from '@vivarium/kafka-client'
import { partitionsOf, remoteOffsets } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { serviceTopics } from '@vivarium/monitor/internal/system-topics'
import { nullOnFailure, plainConfigs, reportIfBug } from '@vivarium/platform/internal/base'
import type { Election, ElectionResult } from '../../api/elections.ts'
import type {
  DeletedTopics,
  NewTopic,
  TopicChange,
  TopicDetails,
  TopicPage,
  TopicQuery,
  TopicRow,
  TopicToUndelete,
} from '../../api/topics.ts'
import type { HotKeys } from '../../api/usage.ts'
import { alterConfirmed } from '../confirmed-configs.ts'
import type { MaskRule } from '../users/masks.ts'
import { ConfigReader } from './config-reader.ts'
import { listDeletedTopics, undeleteTopic } from './deleted-topics.ts'
import { electLeaders } from './elections.ts'
import { findHotKeys } from './hot-keys.ts'
import { boundsOf } from './partition-offsets.ts'
import { Retentions } from './retentions.ts'

/** A measurement of the topics is cached for this multiple of the time that the measurement took. */
const restPerMeasurement = 10
const freshForMs = 2_000
/** With many topics, a request gets the last list for this long, while a new one is read. */
const usableForMs = 30_000
/**
 * With more topics than this, measuring their statistics takes seconds. The topics are then shown without
 * statistics until the measurement has finished.
 */
export const manyTopics = 1_000

interface Measured {
  ms: number
  starts: ReadonlyMap<string, number>
  ends: ReadonlyMap<string, number>
  sizes: ReadonlyMap<string, number>
}

interface ListedRow {
  isInternal: boolean
  row: TopicRow
}

const unmeasured: Measured = { ms: 0, starts: new Map(), ends: new Map(), sizes: new Map() }

/** The topics of the cluster. Queries the brokers only while a page shows them. */
export class Topics {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #configs: ConfigReader
  readonly #retentions: Retentions
  readonly #manyTopics: number
  readonly #now: () => number
  #topics: readonly TopicInfo[] = []
  #numbers: Measured | null = null
  #numbersBefore: Measured | null = null
  #rows: { topics: readonly TopicInfo[]; numbers: Measured | null; all: readonly ListedRow[] } | null = null
  /** Set while a request for the list is in progress. */
  #listing: Promise<void> | null = null
  #counting: Promise<void> | null = null
  #listStaleAtMs = 0
  #listUsedUntilMs = 0
  #numbersStaleAtMs = 0
  /** Counts the changes made through the dashboard, to detect metadata responses that predate a change. */
  #changes = 0

  constructor(
    cluster: Cluster,
    options: { manyTopics?: number; nowMs?: () => number; configs?: ConfigReader } = {},
  ) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#configs = options.configs ?? new ConfigReader(cluster)
    this.#retentions = new Retentions(this.#configs)
    this.#manyTopics = options.manyTopics ?? manyTopics
    this.#now = options.nowMs ?? (() => performance.now())
  }

  /** `isOpen` tells which topics may be shown. */
  async list(query: TopicQuery, isOpen: (name: string) => boolean = () => true): Promise<TopicPage> {
    await this.#refresh()
    const wanted = query.search.trim().toLowerCase()
    const open = this.#allRows()
      .filter(({ isInternal, row }) => (query.internal === 'true' || !isInternal) && isOpen(row.name))
      .map(({ row }) => row)
    const hasOnlyServices = query.services === 'alone' && areOnlyServices(open)
    const all =
      query.services === 'true' || hasOnlyServices
        ? open
        : open.filter(({ name }) => !serviceTopics.has(name))
    const found = all.filter(({ name }) => name.toLowerCase().includes(wanted)).sort(order(query))
    const rows = found.slice(query.from, query.from + query.count)
    return {
      total: all.length,
      found: found.length,
      rows: query.configs === 'true' ? await this.#retentions.addTo(rows) : rows,
      ...(hasOnlyServices && { hasOnlyServices }),
    }
  }

  /** All topics, as they were some seconds ago at most. */
  async all(): Promise<readonly TopicInfo[]> {
    await this.#refreshList()
    return this.#topics
  }

  /** Computed once for each measurement, because ten thousand topics take longer than a request should. */
  #allRows(): readonly ListedRow[] {
    const [topics, numbers] = [this.#topics, this.#numbers]
    if (this.#rows?.topics !== topics || this.#rows.numbers !== numbers) {
      const all = topics.map(topic => ({
        isInternal: topic.isInternal,
        row: rowOf(topic, numbers ?? unmeasured, this.#numbersBefore),
      }))
      this.#rows = { topics, numbers, all }
    }
    return this.#rows.all
  }

  async describe(name: string): Promise<TopicDetails> {
    const [topic] = await this.#cluster.refresh([name])
    if (topic === undefined) throw new ServerError(errorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`)
    const [{ starts, ends }, sizes, { value: settings = [], problem }] = await Promise.all([
      boundsOf(this.#cluster, partitionsOf([topic])),
      this.#sizes(partitionsOf([topic])),
      this.#configs.read(admin => this.#settings(admin, name)),
    ])
    const hasRemote = settings.some(
      ({ name: key, value }) => key === 'remote.storage.enable' && value === 'true',
    )
    const led = partitionsOf([topic]).filter(({ partition }) => ends.has(`${name} ${partition}`))
    const remote = hasRemote ? await remoteOffsets(this.#cluster, led) : []
    const partitions = topic.partitions.map((info, partition) => {
      const tiered = remote.find(candidate => candidate.partition === partition)
      const key = `${name} ${partition}`
      return {
        partition,
        ...info,
        start: starts.get(key) ?? null,
        end: ends.get(key) ?? null,
        sizeBytes: sizes.get(key) ?? null,
        remote: tiered === undefined ? null : { localStart: tiered.localStart, end: tiered.remoteEnd },
      }
    })
    return { name, partitions, settings, ...(problem && { settingsProblem: problem }) }
  }

  async create({ name, partitions, replicas, settings }: NewTopic): Promise<void> {
    // The client library treats an existing topic as a success, but the user should know.
    if ((await this.#cluster.refresh([name])).length > 0)
      throw new ServerError(errorCode.TOPIC_ALREADY_EXISTS, `topic ${name}`)
    await this.#admin.createTopics([
      { name, partitions, replicationFactor: replicas, configs: plainConfigs(settings) },
    ])
    this.#changed()
  }

  async change(name: string, { partitions, settings = {}, isConfirmed }: TopicChange): Promise<void> {
    await alterConfirmed(this.#cluster, { type: 'topic', name }, plainConfigs(settings), { isConfirmed })
    if (partitions !== undefined) await this.#admin.createPartitions(name, partitions)
    this.#changed()
  }

  async delete(name: string): Promise<void> {
    await this.#cluster.topic(name)
    await this.#admin.deleteTopics([name])
    this.#changed()
  }

  async listDeleted(isOpen: (name: string) => boolean): Promise<DeletedTopics> {
    // The request would hang, and block the requests of other pages on the same connection.
    if (this.#configs.lacksQuorum)
      return {
        topics: [],
        total: 0,
        problem: 'Deleted topics cannot be listed while ZooKeeper has no quorum.',
      }
    return listDeletedTopics(this.#cluster, isOpen)
  }

  async undelete(name: string, wanted: TopicToUndelete): Promise<string[]> {
    const notices = await undeleteTopic(this.#cluster, name, wanted)
    this.#changed()
    return notices
  }

  /** Deletes every record; the topic stays. */
  async empty(name: string): Promise<void> {
    await truncateTopics(this.#cluster, [name])
    this.#changed()
  }

  async electLeaders(election: Election): Promise<ElectionResult> {
    const result = await electLeaders(this.#cluster, election)
    this.#changed()
    return result
  }

  hotKeys(name: string, masks: readonly MaskRule[]): Promise<HotKeys> {
    return findHotKeys(this.#cluster, name, masks)
  }

  async #refreshList(): Promise<void> {
    while (this.#now() >= this.#listStaleAtMs) {
      this.#listing ??= this.#list()
      // The next call tries again.
      if (this.#now() < this.#listUsedUntilMs) return void this.#listing.catch(reportIfBug)
      await this.#listing
    }
  }

  /**
   * Refreshes the topic list and the topics' statistics. With very many topics, the statistics are refreshed
   * in the background, so callers may see the previous values.
   */
  async #refresh(): Promise<void> {
    await this.#refreshList()
    while (this.#now() >= this.#numbersStaleAtMs) {
      this.#counting ??= this.#count()
      if (this.#topics.length <= this.#manyTopics) await this.#counting
      // The next call tries again.
      else return void this.#counting.catch(reportIfBug)
    }
  }

  /** Marks the list as outdated after a change. */
  #changed(): void {
    this.#changes++
    this.#retentions.invalidate()
    this.#listStaleAtMs = 0
    this.#listUsedUntilMs = 0
    this.#numbersStaleAtMs = 0
  }

  async #list(): Promise<void> {
    const startMs = this.#now()
    const changes = this.#changes
    try {
      this.#topics = await this.#cluster.refresh(null)
      if (changes === this.#changes) {
        this.#listStaleAtMs = this.#staleAfter(startMs)
        if (this.#topics.length > this.#manyTopics) this.#listUsedUntilMs = this.#listStaleAtMs + usableForMs
      }
    } finally {
      this.#listing = null
    }
  }

  async #count(): Promise<void> {
    const startMs = this.#now()
    const changes = this.#changes
    try {
      const [{ starts, ends }, sizes] = await Promise.all([
        boundsOf(this.#cluster, partitionsOf(this.#topics)),
        this.#sizes(null),
      ])
      const ms = this.#now()
      // Rates need some time between two measurements.
      if (this.#numbers !== null && ms - this.#numbers.ms > freshForMs / 2)
        this.#numbersBefore = this.#numbers
      this.#numbers = { ms, starts, ends, sizes }
      if (changes === this.#changes) this.#numbersStaleAtMs = this.#staleAfter(startMs)
    } finally {
      this.#counting = null
    }
  }

  /** Time at which the response to a request made at `startMs` becomes too old. */
  #staleAfter(startMs: number): number {
    const nowMs = this.#now()
    return nowMs + Math.max(freshForMs, (nowMs - startMs) * restPerMeasurement)
  }

  /** Bytes of the largest replica of each partition. */
  async #sizes(partitions: readonly TopicPartition[] | null): Promise<Map<string, number>> {
    const answers = await Promise.all(
      [...this.#cluster.brokers.keys()].map(id =>
        this.#admin.describeLogDirs(id, partitions).catch(nullOnFailure),
      ),
    )
    const sizes = new Map<string, number>()
    // Sizes are optional: they are left out if a broker is down or refuses the request.
    const directories = answers.flatMap(answer => answer ?? [])
    for (const { topic, partition, sizeBytes } of directories.flatMap(({ replicas }) => replicas)) {
      const key = `${topic} ${partition}`
      sizes.set(key, Math.max(sizes.get(key) ?? 0, sizeBytes))
    }
    return sizes
  }

  async #settings(admin: Admin, name: string): Promise<TopicDetails['settings']> {
    // If the DescribeConfigs permission is missing, return no configuration, so that the rest of the topic
    // page still works.
    const configs = await admin.describeConfigs({ type: 'topic', name }).catch((error: Error) => {
      if (error instanceof ServerError && error.code === errorCode.TOPIC_AUTHORIZATION_FAILED) return []
      throw error
    })
    return configs.map(({ name: key, value, isOwn, about }) => ({ name: key, value, isOwn, about }))
  }
}

function rowOf({ name, partitions }: TopicInfo, now: Measured, before: Measured | null): TopicRow {
  const keys = partitions.map((_, partition) => `${name} ${partition}`)
  const sum = (of: ReadonlyMap<string, number>): number | null =>
    keys.every(key => of.has(key)) ? keys.reduce((total, key) => total + of.get(key)!, 0) : null
  const end = sum(now.ends)
  const start = sum(now.starts)
  const earlier = before === null ? null : sum(before.ends)
  return {
    name,
    partitions: partitions.length,
    replicas: partitions[0]?.replicas.length ?? 0,
    offline: partitions.filter(({ leader }) => leader < 0).length,
    behind: partitions.filter(({ isr, replicas }) => isr.length < replicas.length).length,
    records: end === null || start === null ? null : end - start,
    sizeBytes: sum(now.sizes),
    recordsPerSecond:
      end === null || earlier === null || before === null
        ? null
        : Math.max(0, (end - earlier) / ((now.ms - before.ms) / 1000)),
  }
}

function order({ sort, descending }: TopicQuery): (a: TopicRow, b: TopicRow) => number {
  const sign = descending === 'true' ? -1 : 1
  const byName = (a: TopicRow, b: TopicRow) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0)
  if (sort === 'name') return (a, b) => sign * byName(a, b)
  const measure: Record<Exclude<TopicQuery['sort'], 'name'>, (row: TopicRow) => number> = {
    partitions: row => row.partitions,
    records: row => row.records ?? -1,
    size: row => row.sizeBytes ?? -1,
    rate: row => row.recordsPerSecond ?? -1,
    trouble: row => row.offline * 1e6 + row.behind,
  }
  return (a, b) => sign * (measure[sort](a) - measure[sort](b)) || byName(a, b)
}

/** Whether a cluster is so new that its only topics are those of the monitor and the other services. */
export function areOnlyServices(topics: readonly { name: string }[]): boolean {
  return topics.length > 0 && topics.every(({ name }) => serviceTopics.has(name))
}
