import { Admin, Cluster, type ClusterOptions, KafkaError, Producer, readTopics } from '@vivarium/kafka-client'
import { type Clock, sleep } from '@vivarium/platform'
import { Availability } from './availability.ts'

const topic = 'vivarium-canary'
const everyMs = 5_000
const maxReplicas = 3
const configs = { 'retention.ms': '3600000', 'segment.ms': '3600000', 'min.insync.replicas': '1' }

/** Measures the time from a write with acks=all until a consumer has the record, in a topic with a partition for each broker. */
export class Canary {
  /** Why nothing can be measured. */
  problem: string | null = null
  readonly availability: Availability = new Availability()
  readonly #cluster: Cluster
  readonly #clock: Clock
  /** The latest record of each partition. Its value tells it from those of another monitor. */
  readonly #probes = new Map<
    number,
    { value: string; leader: number; sentMs: number; tookMs: number | null }
  >()
  readonly #lastMs = new Map<number, number>()

  constructor(client: ClusterOptions & { clock: Clock }) {
    this.#cluster = new Cluster({ ...client, connectTimeoutMs: 2_000, retryForMs: everyMs })
    this.#clock = client.clock
  }

  /** The latency through a broker. While a record is overdue, that is its age. Undefined if the broker leads no partition. */
  latencyOf(id: number): number | undefined {
    const nowMs = this.#clock.monotonicMs()
    const latencies = [...this.#probes]
      .filter(([, { leader }]) => leader === id)
      .map(
        ([partition, { sentMs, tookMs }]) =>
          tookMs ?? Math.max(nowMs - sentMs, this.#lastMs.get(partition) ?? 0),
      )
    return latencies.length === 0 ? undefined : Math.round(Math.max(...latencies) * 10) / 10
  }

  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => void this.#cluster.close())
    for (; !signal.aborted; await sleep(this.#clock, everyMs, signal)) {
      const done = new AbortController()
      try {
        await this.#measure(await this.#prepare(), AbortSignal.any([signal, done.signal]))
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        this.availability.noteAttempt(this.#clock.monotonicMs())
        this.problem = `The canary cannot use the topic ${topic}: ${error.message}`
      } finally {
        done.abort()
        this.#probes.clear()
      }
    }
  }

  /** Gives each broker a partition that prefers it as the leader. Returns the ids of the brokers. */
  async #prepare(): Promise<number[]> {
    const [found] = await this.#cluster.refresh([topic])
    const ids = [...this.#cluster.brokers.keys()].sort((a, b) => a - b)
    const count = found?.partitions[0]?.replicas.length ?? Math.min(maxReplicas, ids.length)
    const replicas = ids
      .map((_, index) => [...ids.slice(index), ...ids.slice(0, index)].slice(0, count))
      .filter(([id]) => !found?.partitions.some(partition => partition.replicas[0] === id))
    const admin = new Admin(this.#cluster)
    if (found === undefined)
      await admin.createTopics([{ name: topic, partitions: ids.length, replicas, configs }])
    else if (replicas.length > 0 && ids.length >= count)
      await admin.createPartitions(topic, found.partitions.length + replicas.length, { replicas })
    return ids
  }

  /** Resolves when a broker has joined, or the signal is aborted. */
  async #measure(ids: readonly number[], signal: AbortSignal): Promise<void> {
    const producer = new Producer(this.#cluster, { deliveryTimeoutMs: 24 * 3_600_000 })
    signal.addEventListener('abort', () => producer.stop())
    const { promise: failed, reject: fail } = Promise.withResolvers<void>()
    const write = async () => {
      for (; !signal.aborted; await sleep(this.#clock, everyMs, signal)) {
        const [found] = await this.#cluster.refresh([topic])
        if (found === undefined || this.#cluster.brokers.keys().some(id => !ids.includes(id))) return
        this.availability.noteAttempt(this.#clock.monotonicMs(), found.partitions.length)
        for (const [partition, { leader }] of found.partitions.entries()) {
          const last = this.#probes.get(partition)
          if (last?.tookMs === null) {
            last.leader = leader
            continue
          }
          const value = this.#cluster.random.bytes(8).toString('hex')
          this.#probes.set(partition, { value, leader, sentMs: this.#clock.monotonicMs(), tookMs: null })
          producer.send([{ topic, partition, value }]).catch(fail)
        }
      }
    }
    await Promise.race([failed, this.#read(signal), write()])
  }

  async #read(signal: AbortSignal): Promise<void> {
    // The first records may be written before the reader has its positions.
    for await (const records of readTopics(this.#cluster, [{ topic, last: 10 }], { signal }))
      for (const { partition, value } of records) {
        const probe = this.#probes.get(partition)
        if (probe?.value !== String(value)) continue
        probe.tookMs ??= this.#clock.monotonicMs() - probe.sentMs
        this.#lastMs.set(partition, probe.tookMs)
        this.availability.noteArrival(partition)
        this.problem = null
      }
  }
}
