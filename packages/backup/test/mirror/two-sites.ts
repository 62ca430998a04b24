// Two small simulated clusters, and the machines on which mirrors run between them.

import { subscribe } from 'node:diagnostics_channel'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { sleep } from '@vivarium/platform'
import { ageOf, World } from '../../../simulator/src/index.ts'
import { clusterOf, SimulatedBroker } from '../../../test-support/src/simulation/cluster.ts'
import { during } from '../../../test-support/src/simulation/during.ts'
import type { Ensemble } from '../../../test-support/src/simulation/ensemble.ts'
import {
  defaultMirrorSettings,
  type MirrorSettings,
  mirrorStatus,
  runMirror,
  type Sites,
} from '../../src/internal.ts'

// Clients would otherwise print a warning whenever a simulated broker is down.
subscribe('vivarium:kafka-client:warning', () => {})

type Access = ReturnType<ReturnType<World['machine']>['start']>

export class SimulatedSite {
  readonly name: string
  readonly brokers: readonly SimulatedBroker[]
  readonly cluster: Cluster
  readonly admin: Admin

  constructor(name: string, brokers: readonly SimulatedBroker[], operator: Access) {
    this.name = name
    this.brokers = brokers
    this.cluster = this.connect(operator)
    this.admin = new Admin(this.cluster)
  }

  connect({ clock, network, random }: Access): Cluster {
    const bootstrapServers = this.brokers.map(({ host }) => `${host}:9092`)
    const timeouts = { requestTimeoutMs: 4_000, connectTimeoutMs: 1_000, retryForMs: 8_000 }
    return new Cluster({ bootstrapServers, clock, network, random, ...timeouts })
  }

  leaderOf(topic: string, index: number) {
    return this.replicasOf(topic, index)
      .sort((a, b) => b.leaderEpoch - a.leaderEpoch)
      .find(({ isLeader }) => isLeader)
  }

  replicasOf(topic: string, index: number) {
    return this.brokers.flatMap(({ broker }) => broker?.replicas.partition(topic, index) ?? [])
  }

  partitionCount(topic: string): number {
    return Math.max(...this.brokers.map(({ broker }) => broker?.metadata.topic(topic)?.partitions.size ?? 0))
  }

  get isServing(): boolean {
    return this.brokers.every(
      ({ broker, isServing }) => isServing && broker!.metadata.liveBrokers().length === this.brokers.length,
    )
  }
}

export class TwoSites {
  readonly world: World
  readonly ensemble: Ensemble
  readonly source: SimulatedSite
  readonly target: SimulatedSite
  readonly journal: string[] = []
  /** The way in which each mirror process has ended, by its host. */
  readonly exits = new Map<string, string>()
  settings: MirrorSettings = { ...defaultMirrorSettings, intervalMs: 600 }
  readonly #operator: Access
  readonly #failure = Promise.withResolvers<never>()

  constructor(seed: number, { sourceBrokers = 1, targetBrokers = 1, settings = {} } = {}) {
    this.world = new World(seed, ageOf(seed))
    this.#operator = this.world.machine('10.0.9.1').start()
    // The sites share one ZooKeeper server under two chroots, which makes a seed cheaper.
    const { ensemble, brokers } = clusterOf(1, this.world, { settings })
    this.ensemble = ensemble
    const siteOf = (name: string, subnet: number, count: number) => {
      const own = {
        ...brokers[0]!.settings,
        ...settingsFor(count),
        ...settings,
        'zookeeper.connect': `${ensemble.connect}/${name}`,
      }
      const members = Array.from(
        { length: count },
        (_, at) => new SimulatedBroker(at + 1, this.world, own, `10.0.${subnet}.${at + 1}`),
      )
      for (const { host } of members) {
        this.#startOn(host)
        this.world.machine(host).kill()
      }
      return new SimulatedSite(name, members, this.#operator)
    }
    this.source = siteOf('source', 4, sourceBrokers)
    this.target = siteOf('target', 5, targetBrokers)
  }

  /** Starts every server that is down, and waits until both sites serve. */
  boot(): Promise<void> {
    return this.until('both sites serve', () => {
      for (const server of [...this.ensemble.members, ...this.source.brokers, ...this.target.brokers])
        if (!server.isUp) server.boot()
      return this.source.isServing && this.target.isServing
    })
  }

  /** Starts a new process on a machine, and returns its clients. */
  processOn(host: string): Sites {
    const machine = this.world.machine(host)
    if (machine.isUp) machine.kill()
    const access = this.#startOn(host)
    const note = (message: string) => this.note(`[${host}] ${message}`)
    return {
      source: this.source.connect(access),
      target: this.target.connect(access),
      log: { info: note, warn: note },
    }
  }

  /** Retention lasts only about a second here, so the clocks must agree more closely than the simulator's do. */
  #startOn(host: string): Access {
    const machine = this.world.machine(host)
    const access = machine.start()
    machine.shiftClock(
      this.#operator.clock.wallMs() - access.clock.wallMs() + this.world.chance.between(-30, 30),
    )
    return access
  }

  startMirror(host: string, sites = this.processOn(host)): void {
    const run = { settings: this.settings, name: host, signal: new AbortController().signal }
    this.spawn(runMirror(sites, run).then(exit => this.exits.set(host, exit)))
  }

  /** Runs a task in the background. If it fails, so does `run`. */
  spawn(task: Promise<unknown>): void {
    task.catch(this.#failure.reject)
  }

  /** Advances the virtual time until a task has finished. */
  run<T>(task: Promise<T>): Promise<T> {
    return during(this.world, Promise.race([task, this.#failure.promise]))
  }

  pause(ms: number): Promise<void> {
    return sleep(this.#operator.clock, ms)
  }

  /** Waits until `check` neither returns false nor throws. */
  async until(what: string, check: () => unknown): Promise<void> {
    const deadlineMs = this.world.nowMs + 25_000
    for (;;) {
      let complaint = ''
      try {
        if ((await check()) !== false) return
      } catch (error) {
        complaint = (error as Error).message
      }
      if (this.world.nowMs > deadlineMs) throw new Error(`Timed out waiting until ${what}. ${complaint}`)
      await this.pause(250)
    }
  }

  /** The reasons that the status gives for the stopped topics. */
  async stopped(): Promise<Map<string, string>> {
    const { topics } = await mirrorStatus(this.target.cluster)
    return new Map(topics.flatMap(({ name, reason }) => (reason === null ? [] : [[name, reason] as const])))
  }

  note(message: string): void {
    this.journal.push(`${this.world.nowMs.toFixed(1)} ${message}`)
  }
}

function settingsFor(brokers: number) {
  return {
    'default.replication.factor': brokers,
    'min.insync.replicas': 1,
    'offsets.topic.replication.factor': brokers,
    'transaction.state.log.replication.factor': brokers,
    'transaction.state.log.num.partitions': 1,
    'transaction.state.log.min.isr': 1,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1_000,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.min.isr': 1,
    'group.initial.rebalance.delay.ms': 0,
    'replica.fetch.wait.max.ms': 500,
    'log.cleaner.backoff.ms': 400,
    'log.cleaner.dedupe.buffer.size': 2_000_000,
    'log.initial.task.delay.ms': 500,
    'log.retention.check.interval.ms': 700,
  }
}
