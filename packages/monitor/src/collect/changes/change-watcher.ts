/**
 * Notices changes of settings, ACLs, quotas and credentials, so that an alert can name its cause.
 *
 * Kafka has no history of changes, so this module reads the current state through the admin API, and compares
 * it with the previous reading. That works with any cluster. A large cluster's topics are read in turns, but
 * a topic is read at once if it is in trouble, or if a broker has logged a change of it.
 *
 * Invariants:
 * - The first reading of anything is only a baseline, and a failed reading keeps the previous baseline.
 * - At most one round is in flight, on connections of its own, and a request that hangs is not sent again.
 *   While ZooKeeper is down, each such request occupies one of the eight request threads of an Apache broker,
 *   so retries would stop a broker that still serves its clients.
 */

import { unescape as percentDecoded } from 'node:querystring'
import {
  type Acl,
  Admin,
  Cluster,
  type ClusterOptions,
  KafkaError,
  type Quota,
  type ScramUser,
  ServerError,
} from '@vivarium/kafka-client'
import { describeConfigs, errorCode } from '@vivarium/kafka-protocol'
import type { DescribedMinIsr } from '@vivarium/kafka-protocol/internal'
import type { Log } from '@vivarium/platform'
import { getOrInsert, within } from '@vivarium/platform/internal/base'
import type { ClusterChange, ReplicationThrottle } from '../../records/clients.ts'
import type { BrokerStatus, LogRecord } from '../../records.ts'
import { ChangeHistory } from './change-history.ts'
import {
  aclDifferences,
  credentialDifferences,
  type Difference,
  deletionOf,
  quotaDifferences,
  recreationOf,
  type Settings,
  settingDifferences,
  settingsIn,
  source,
} from './differences.ts'
import { throttleOf } from './replication-throttle.ts'

const timeouts = { connectTimeoutMs: 2_000, requestTimeoutMs: 6 * 3_600_000, retryForMs: 0 }
const roundWaitMs = 4_000
const resourceTypes = { topic: 2, broker: 4 } as const
/** Each round reads this many topics in turn, and at most this many that are new or urgent. */
const topicsInTurn = 100
const maxUrgentTopics = 500
const maxOverriding = 100
const maxDistinctSettings = 1_000
/** A refused request is repeated rarely, because brokers log every denial. */
const refusedRetryMs = 10 * 60_000
const refusals: readonly number[] = [
  errorCode.CLUSTER_AUTHORIZATION_FAILED,
  errorCode.TOPIC_AUTHORIZATION_FAILED,
  errorCode.SECURITY_DISABLED,
]
/** Every broker applies and logs a change within this time. */
const propagationMs = 12_000
const loggedChange = /Processing override for entityPath: (topics|users)\/([^\s/]+)(?: |$)/

export class ChangeWatcher {
  readonly #options: ClusterOptions
  #cluster: Cluster
  /** The round in flight, with the ids of the brokers that were up when it began. */
  #round: { done: Promise<void>; ids: number[] } | null = null
  #isClosed = false
  readonly #log: Log
  readonly #needsCredentials: boolean
  /** The topic that was read longest ago comes first. */
  readonly #topics = new Map<string, Settings>()
  readonly #brokers = new Map<string, Settings>()
  /** The topics that were deleted most recently, and do not exist again. */
  #deleted: string[] = []
  #acls: Acl[] | null = null
  #quotas: Quota[] | null = null
  #users: ScramUser[] | null = null
  /** The users that first appeared in the last round. The log entry about their creation can arrive later. */
  #newUsers: string[] = []
  /** The topics and users of which a broker has logged a change since the last round. */
  #logged = { topics: new Set<string>(), users: new Set<string>() }
  /** Until when a request is not repeated, by its subject. */
  readonly #refusedUntilMs = new Map<string, number>()
  readonly #history = new ChangeHistory()
  readonly #distinctSettings = new Map<string, Settings>()
  #connection: string[] = []

  constructor(client: ClusterOptions, log: Log) {
    this.#options = { ...client, ...timeouts }
    this.#cluster = new Cluster(this.#options)
    this.#log = log
    this.#needsCredentials = Boolean(client.tls || client.sasl)
  }

  /** The latest changes, and those that concern these topics, groups, principals or client ids. */
  changesFor(troubled: readonly string[]): ClusterChange[] {
    return this.#history.select(new Set(troubled), this.#cluster.clock.monotonicMs())
  }

  /** The effective value of a topic's setting, if it has been read. */
  settingOf(topic: string, key: string): string | undefined {
    return this.#topics.get(topic)?.get(key)?.value ?? undefined
  }

  minIsrOf(topic: string): DescribedMinIsr {
    const found = this.#topics.get(topic)?.get('min.insync.replicas')
    return (
      found && { value: found.value, source: found.source === source.default ? 'DEFAULT_CONFIG' : 'chosen' }
    )
  }

  throttleOf(partitions: readonly string[]): ReplicationThrottle | undefined {
    return throttleOf(partitions, this.#topics, this.#brokers)
  }

  noteLogEntry({ message }: LogRecord, ageMs: number): void {
    if (ageMs > propagationMs || !message.includes('entityPath')) return
    const [, type, name] = loggedChange.exec(message) ?? []
    const names = type === 'topics' ? this.#logged.topics : this.#logged.users
    if (name !== undefined && names.size < maxUrgentTopics) names.add(percentDecoded(name))
  }

  /** Reads the cluster once. `troubled` are the topics whose clients have problems now. */
  async poll(
    brokers: readonly BrokerStatus[],
    topics: ReadonlySet<string>,
    troubled: readonly string[],
  ): Promise<void> {
    const up = brokers.filter(({ isUp }) => isUp)
    if (up.length === 0) return
    // The round may be waiting for a broker that has gone down since.
    if (this.#round?.ids.some(id => !up.some(broker => broker.id === id))) {
      await Promise.all([this.#round.done, this.#cluster.close()])
      if (this.#isClosed) return
      this.#cluster = new Cluster({ ...this.#options, bootstrapServers: up.map(({ address }) => address!) })
    }
    for (const { id, isUp } of brokers) if (!isUp) this.#cluster.suspect(id)
    this.#round ??= {
      ids: up.map(({ id }) => id),
      done: this.#readAll(up, topics, troubled).finally(() => {
        this.#round = null
      }),
    }
    await within(this.#cluster.clock, roundWaitMs, this.#round.done)
  }

  async #readAll(
    up: readonly BrokerStatus[],
    topics: ReadonlySet<string>,
    troubled: readonly string[],
  ): Promise<void> {
    const first = up[0]!
    const credentials = this.#needsCredentials ? ['--command-config', 'admin.properties'] : []
    this.#connection = ['--bootstrap-server', first.address!, ...credentials]
    const logged = this.#logged
    this.#logged = { topics: new Set(), users: new Set() }
    const admin = new Admin(this.#cluster)
    await this.#attempt('topic settings', async () => {
      if (up.some(({ id }) => !this.#cluster.brokers.has(id))) await this.#cluster.refresh([])
      await this.#pollTopics(first.id, topics, [...logged.topics, ...troubled])
    })
    await Promise.all(
      up.map(({ id }) => this.#attempt('broker settings', () => this.#read(id, 'broker', [String(id)]))),
    )
    await this.#attempt('ACLs', async () => {
      const acls = await admin.describeAcls()
      this.#report(aclDifferences(this.#acls ?? acls, acls, this.#connection))
      this.#acls = acls
    })
    await this.#attempt('quotas', async () => {
      const quotas = await admin.describeClientQuotas()
      this.#report(quotaDifferences(this.#quotas ?? quotas, quotas, this.#connection))
      this.#quotas = quotas
    })
    await this.#attempt('credentials', async () => {
      const users = await admin.describeUserScramCredentials()
      for (const { entity } of this.#noticedWithin(propagationMs)) logged.users.delete(entity?.user ?? '')
      for (const name of this.#newUsers) logged.users.delete(name)
      const known = new Set(this.#users?.map(({ name }) => name))
      this.#newUsers = users.map(({ name }) => name).filter(name => !known.has(name))
      this.#report(credentialDifferences(this.#users ?? [], users, logged.users, this.#connection))
      this.#users = users
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.#cluster.close()
  }

  async #pollTopics(brokerId: number, topics: ReadonlySet<string>, urgent: readonly string[]): Promise<void> {
    for (const name of this.#topics.keys().filter(known => !topics.has(known))) {
      this.#topics.delete(name)
      this.#report([deletionOf(name, this.#connection)])
      this.#deleted.push(name)
    }
    this.#report(this.#deleted.filter(name => topics.has(name)).map(recreationOf))
    this.#deleted = this.#deleted.filter(name => !topics.has(name)).slice(-maxUrgentTopics)
    const isReadable = (name: string) => topics.has(name) && !this.#isRefused(`topic ${name}`)
    const unread = topics.values().filter(name => !this.#topics.has(name))
    const due = new Set([
      ...new Set([...urgent, ...unread]).values().filter(isReadable).take(maxUrgentTopics),
      ...this.#topics.keys().filter(isReadable).take(topicsInTurn),
    ])
    if (due.size > 0) await this.#read(brokerId, 'topic', [...due])
  }

  /**
   * Does not use `Admin`, which would fetch the documentation of each setting, and fail on one denied topic.
   */
  async #read(brokerId: number, kind: 'topic' | 'broker', names: readonly string[]): Promise<void> {
    const known = kind === 'topic' ? this.#topics : this.#brokers
    const resources = names.map(resourceName => ({
      resourceType: resourceTypes[kind],
      resourceName,
      configurationKeys: null,
    }))
    const { results } = await this.#cluster.broker(brokerId, describeConfigs, { resources })
    for (const { resourceName: name, errorCode: code, configs } of results) {
      if (refusals.includes(code))
        this.#noteRefusal(kind === 'topic' ? `topic ${name}` : 'broker settings', code)
      if (code !== errorCode.NONE) continue
      const settings = this.#shared(settingsIn(configs))
      const differences = settingDifferences(
        { kind, name },
        known.get(name) ?? settings,
        settings,
        this.#connection,
      )
      known.delete(name)
      known.set(name, settings)
      this.#report(
        kind === 'topic' ? differences : differences.map(difference => this.#withOverrides(difference)),
      )
    }
  }

  /** Thousands of topics have the same settings, of which one copy is enough. */
  #shared(settings: Settings): Settings {
    if (this.#distinctSettings.size >= maxDistinctSettings) this.#distinctSettings.clear()
    return getOrInsert(this.#distinctSettings, JSON.stringify([...settings]), () => settings)
  }

  #withOverrides(difference: Difference): Difference {
    const overriding = this.#topics
      .keys()
      .filter(name => this.#topics.get(name)!.get(difference.key)?.source === source.topic)
    return { ...difference, overriddenBy: [...overriding.take(maxOverriding)] }
  }

  async #attempt(subject: string, read: () => Promise<void>): Promise<void> {
    if (this.#isRefused(subject)) return
    try {
      await read()
    } catch (error) {
      // Other rules report a broker that does not respond, and the next round tries again.
      if (!(error instanceof KafkaError)) throw error
      if (error instanceof ServerError && refusals.includes(error.code))
        this.#noteRefusal(subject, error.code)
    }
  }

  #isRefused(subject: string): boolean {
    return this.#cluster.clock.monotonicMs() < (this.#refusedUntilMs.get(subject) ?? 0)
  }

  #noteRefusal(subject: string, code: number): void {
    if (code !== errorCode.SECURITY_DISABLED && !this.#refusedUntilMs.has(subject))
      this.#log.warn(
        `Alerts cannot name changes of ${subject}. Fix: grant the monitor Describe and DescribeConfigs; see docs/guides/watch.md`,
      )
    this.#refusedUntilMs.set(subject, this.#cluster.clock.monotonicMs() + refusedRetryMs)
  }

  #report(differences: readonly Difference[]): void {
    const { clock } = this.#cluster
    const changes = differences
      .filter(difference => !this.#isKnown(difference))
      .map(difference => ({ ts: clock.wallMs(), ...difference }))
    for (const { text } of changes) this.#log.info(text)
    this.#history.add(changes, clock.monotonicMs())
  }

  /** Each broker reports the change of a common default, and logs a new password. */
  #isKnown({ kind, name, key, text }: Difference): boolean {
    if (kind !== 'broker' && kind !== 'credential') return false
    const previous = this.#noticedWithin(propagationMs).findLast(
      change => change.name === name && change.key === key,
    )
    return previous?.text === text
  }

  #noticedWithin(ms: number): ClusterChange[] {
    return this.#history.since(this.#cluster.clock.monotonicMs() - ms)
  }
}
