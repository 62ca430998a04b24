import { Outbox } from './outbox.ts'

/** The outbox of each partition to which a producer has written. */
export class Outboxes {
  readonly #byTopic = new Map<string, Map<number, Outbox>>()

  find(topic: string, partition: number): Outbox | undefined {
    return this.#byTopic.get(topic)?.get(partition)
  }

  /** Creates the outbox if the partition has none. */
  of(topic: string, partition: number): Outbox {
    const known = this.find(topic, partition)
    if (known !== undefined) return known
    const outbox = new Outbox(topic, partition)
    this.#byTopic.set(topic, (this.#byTopic.get(topic) ?? new Map()).set(partition, outbox))
    return outbox
  }

  /** Numbers the batches of all partitions from 0 again, under the producer's next identity. */
  startOver(): void {
    for (const partitions of this.#byTopic.values())
      for (const outbox of partitions.values()) outbox.startOver(null)
  }
}
