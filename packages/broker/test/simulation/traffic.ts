import type { SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { type Administrator, maxDeletedRecords } from './administrator.ts'
import { Consumer } from './consumer.ts'
import { History } from './history.ts'
import { Producer } from './producer.ts'
import { recordsOf } from './replicas.ts'

export const topics = ['orders', 'events']

/** A producer and a consumer for each partition of `topics`, running from the start. */
export class Traffic {
  readonly history = new History()
  readonly partitions: (readonly [topic: string, index: number])[] = []
  readonly #cluster: SimulatedCluster
  readonly #clients: (Producer | Consumer)[] = []
  readonly #work: Promise<void>[] = []

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
    for (const topic of topics) for (const partition of [0, 1]) this.#serve(topic, partition)
  }

  #serve(topic: string, partition: number): void {
    const host = (offset: number) => `10.0.4.${10 + this.#clients.length + offset}`
    const source = { topic, partition, history: this.history }
    const isIdempotent = (topic === 'orders') === (partition === 0)
    const clients = [
      new Producer(`${topic}${partition}`, host(0), this.#cluster, { ...source, isIdempotent }),
      new Consumer(`reader${partition}`, host(1), this.#cluster, source),
    ]
    this.partitions.push([topic, partition])
    this.#clients.push(...clients)
    this.#work.push(...clients.map(client => client.run()))
  }

  /**
   * Adds a third partition to `events`, some time after `isReady`. Its producer does not wait for any group.
   */
  async grow(administrator: Administrator, isReady: () => boolean): Promise<void> {
    const { chance } = this.#cluster.world
    do await administrator.pause(chance.between(100, 4_000))
    while (!isReady())
    this.#serve('events', 2)
    while ((await administrator.leader('events', 2)) === null) {
      const controller = await administrator.controller()
      if (controller !== null) await administrator.more(controller, 'events', 3)
      await administrator.pause(200)
    }
  }

  /** Resolves when every record is acknowledged. */
  async stop(): Promise<void> {
    for (const client of this.#clients) client.stop()
    await Promise.all(this.#work)
  }

  /** Compares the replicas with what the clients were told. Returns what was wrong. */
  async check({ mayDelete }: { mayDelete: boolean }): Promise<string[]> {
    const problems = [...this.history.surprises]
    for (const [topic, partition] of this.partitions) {
      const { start, records } = await recordsOf(this.#cluster, topic, partition)
      if (start > (mayDelete ? maxDeletedRecords : 0))
        problems.push(`${topic}-${partition} begins at ${start}, though nobody has deleted these records`)
      problems.push(...this.history.check(topic, partition, start, records))
    }
    return problems
  }
}
