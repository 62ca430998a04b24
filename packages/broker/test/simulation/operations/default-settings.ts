/**
 * Simulates an operator who resizes a cluster that has no replication settings at all.
 *
 * Brokers are added and removed, topics get other replication factors, and a tool replaces their whole configuration.
 * After each such step, one or two brokers lose power.
 *
 * Invariants:
 * - No acknowledged record or committed offset is lost.
 * - Writes and commits go on by themselves while one broker is down.
 * - A single replica of three never acknowledges a write.
 * - No replica keeps a record for longer than its retention and one segment, however often it has been copied.
 */
import assert from 'node:assert/strict'
import { KafkaError, Producer } from '@vivarium/kafka-client'
import { alterConfigs } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { Chance, World } from '@vivarium/simulator'
import { Scene } from '../../../../test-support/src/simulation/client-scene.ts'
import { clusterOf, type SimulatedBroker, start } from '../../../../test-support/src/simulation/cluster.ts'

const retentionMs = 10_000
const segmentMs = 2_000
const checkIntervalMs = 500
/** The whole declaration of each topic. */
const declared: Readonly<Record<string, Record<string, string>>> = {
  kept: { 'retention.ms': '-1' },
  aging: { 'retention.ms': `${retentionMs}`, 'segment.ms': `${segmentMs}` },
}
const topics = Object.keys(declared)
const steps = 5

export async function liveWithDefaults(seed: number): Promise<void> {
  const world = new World(seed)
  const settings = { 'log.retention.check.interval.ms': checkIntervalMs, 'log.initial.task.delay.ms': 0 }
  const servers = clusterOf(5, world, { hasDefaultReplication: true, settings })
  await start({ ...servers, brokers: servers.brokers.slice(0, 3) })
  let isOver = false
  const running = new Operator(new Scene(servers), new Chance(~seed)).run()
  void Promise.allSettled([running]).then(() => (isOver = true))
  await world.until('the operator with default settings has finished', 900_000, () => isOver)
  await running
}

class Operator {
  readonly #scene: Scene
  readonly #chance: Chance
  readonly #members: SimulatedBroker[]
  readonly #spares: SimulatedBroker[]
  readonly #producer: Producer
  readonly #acknowledged: string[] = []
  /** The time by which each record of `aging` had arrived, by offset. */
  readonly #arrivedMs: number[] = []

  constructor(scene: Scene, chance: Chance) {
    this.#scene = scene
    this.#chance = chance
    this.#members = scene.brokers.slice(0, 3)
    this.#spares = scene.brokers.slice(3)
    this.#producer = new Producer(scene.cluster)
  }

  async run(): Promise<void> {
    const scene = this.#scene
    await scene.admin.createTopics(topics.map(name => ({ name, partitions: 1, configs: declared[name]! })))
    const changes = [this.#addBroker, this.#removeBroker, this.#changeFactor, this.#replaceConfiguration]
    for (let step = 0; step < steps; step++) {
      await this.#workFor(3)
      await this.#chance.pick(changes).call(this)
      await this.#untilSettled()
      await this.#workFor(2)
      this.#checkRetention()
      await (this.#chance.happens(0.6) ? this.#loseOneBroker() : this.#loseAllFollowers())
      await this.#untilSettled()
      assert.deepEqual(await scene.committed('g'), [this.#acknowledged.length])
    }
    const values = await scene.values('kept')
    assert.deepEqual(
      values.filter(value => value !== 'refused'),
      this.#acknowledged,
    )
  }

  /** Writes and commits once a second. The timestamps stand still, so that only the arrival can tell a record's age. */
  async #workFor(seconds: number): Promise<void> {
    const { admin, world } = this.#scene
    for (let second = 0; second < seconds; second++) {
      const value = `${this.#acknowledged.length}`
      const records = topics.map(topic => ({ topic, value, timestampMs: 1 }))
      await this.#producer.send(records)
      this.#acknowledged.push(value)
      this.#arrivedMs.push(world.nowMs)
      await admin.alterConsumerGroupOffsets('g', [
        { topic: 'kept', partition: 0, offset: this.#acknowledged.length },
      ])
      await this.#scene.sleep(1_000)
    }
  }

  async #addBroker(): Promise<void> {
    const broker = this.#spares.shift()
    if (broker === undefined) return
    broker.boot()
    this.#members.push(broker)
    await this.#scene.waitFor(() => this.#members.every(each => each.broker?.metadata.isAlive(broker.id)))
    await this.#rebalance([])
  }

  async #removeBroker(): Promise<void> {
    if (this.#members.length === 3) await this.#addBroker()
    if (this.#members.length === 3) return
    const broker = this.#chance.pick(this.#members)
    await this.#rebalance([broker.id])
    await broker.shutDown()
    this.#members.splice(this.#members.indexOf(broker), 1)
  }

  async #rebalance(drained: number[]): Promise<void> {
    const ask = (request: object) =>
      this.#scene.cluster.controller(rebalance, request, ({ errorCode }) => [errorCode])
    assert.equal((await ask({ action: 'start', brokers: drained, reducesReplicas: true })).problem, '')
    await this.#scene.waitFor(async () => (await ask({})).state !== 'running', 60_000)
  }

  async #changeFactor(): Promise<void> {
    const candidates = this.#members.map(({ id }) => id)
    const replicas = Array.from(
      { length: this.#chance.pick([2, 3, candidates.length]) },
      () => candidates.splice(this.#chance.below(candidates.length), 1)[0]!,
    )
    await this.#scene.admin.alterPartitionReassignments(
      topics.map(topic => ({ topic, partition: 0, replicas })),
    )
  }

  async #replaceConfiguration(): Promise<void> {
    const resources = topics.map(resourceName => ({
      resourceType: 2,
      resourceName,
      configs: Object.entries(declared[resourceName]!).map(([name, value]) => ({ name, value })),
    }))
    await this.#scene.cluster.controller(alterConfigs, { resources }, ({ responses }) =>
      responses.map(({ errorCode }) => errorCode),
    )
  }

  #untilSettled(): Promise<void> {
    const { admin } = this.#scene
    return this.#scene.waitFor(
      async () =>
        this.#members.every(({ broker }) => broker?.metadata.liveBrokers().length === this.#members.length) &&
        (await admin.listPartitionReassignments()).length === 0 &&
        (await admin.describeTopics()).every(({ partitions }) =>
          partitions.every(({ isr, replicas }) => isr.length === replicas.length),
        ),
      60_000,
    )
  }

  async #loseOneBroker(): Promise<void> {
    const broker = this.#chance.pick(this.#members)
    broker.losePower()
    await this.#workFor(2)
    broker.boot()
  }

  async #loseAllFollowers(): Promise<void> {
    const scene = this.#scene
    const { leader, replicas } = (await scene.admin.describeTopics(['kept']))[0]!.partitions[0]!
    const followers = this.#members.filter(({ id }) => id !== leader && replicas.includes(id))
    if (followers.length < 2) return
    for (const broker of followers) broker.losePower()
    await using cluster = scene.connect({ retryForMs: 6_000 })
    await assert.rejects(new Producer(cluster).send({ topic: 'kept', value: 'refused' }), KafkaError)
    for (const broker of followers) broker.boot()
  }

  /** If the timestamps stand still, an open segment's time begins again at a restart, so it can span twice `segment.ms`. */
  #checkRetention(): void {
    const { nowMs } = this.#scene.world
    for (const { id, broker } of this.#members) {
      const log = broker!.replicas.partition('aging', 0)?.log
      const ageMs = nowMs - (this.#arrivedMs[log?.logStartOffset ?? -1] ?? nowMs)
      assert.ok(
        ageMs <= retentionMs + 2 * segmentMs + 2 * checkIntervalMs,
        `broker ${id} still has a record that arrived ${Math.round(ageMs)} ms ago`,
      )
    }
  }
}
