import { Admin, Cluster, type ClusterOptions, KafkaError, Producer, readTopics } from '@vivarium/kafka-client'
import { type Clock, sleep } from '@vivarium/platform'
import { Availability } from './availability.ts'

const topic = 'vivarium-canary'
const everyMs = 5_000
const maxReplicas = 3
const configs = { 'retention.ms': '3600000', 'segment.ms': '3600000', 'min.insync.replicas': '1' }

/**
 * Measures end-to-end latency, from a write with acks=all until a consumer receives the record. The canary
 * topic has one partition per broker.
 */
export class Canary {
  /** The error that prevents the canary from measuring latency, or null. */
  problem: string | null = null
  readonly availability: Availability = new Availability()
  readonly #cluster: Cluster
  readonly #clock: Clock
  /**
   * The latest canary record sent to each partition. The value distinguishes this monitor's record from
   * records of other monitors.
   */
  readonly #probes = new Map<
    number,
    { value: string; leader: number; sentMs: number; tookMs: number | null }
  >()
  readonly #lastMs = new Map<number, number>()

  constructor(client: ClusterOptions & { clock: Clock }) {
    this.#cluster = new Cluster({ ...client, connectTimeoutMs: 2_000, retryForMs: everyMs })
    this.#clock = client.clock
  }

  /**
   * Returns the end-to-end latency through a broker. An overdue record counts with its current age. Returns
   * undefined if the broker leads no canary partition.
   */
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

  /** Ensures that every broker is the preferred leader of a canary partition. Returns the broker ids. */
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

  /** Produces and consumes canary records until a new broker joins or the signal is aborted. */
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
    // Start a few records before the end, because the first canary records may be written before the consumer
    // has its offsets.
    for await (const records of readTopics(this.#cluster, [{ topic, last: 10 }], {
      isReadCommitted: false,
      signal,
    }))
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
