import { errorCode } from '@vivarium/kafka-protocol'
import { Administrator } from './administrator.ts'
import { recordsOf } from './replicas.ts'

const fleetingTopic = 'fleeting'

/** Deletes a topic and creates another one of that name, over and over. */
export class Namesakes extends Administrator {
  /**
   * Acknowledged records of topics that were deleted, each with the id of its topic. No later topic may
   * contain them. A controller that has not heard of a new topic yet calls it unknown, and it stays. So only
   * the id tells whether a topic is a later one.
   */
  readonly #deleted = new Map<string, string>()

  async replaceTopics(): Promise<void> {
    const { chance } = this.world
    for (let generation = 0; ; generation++) {
      // Until a deletion is complete, the old topic prevents the creation of the next one.
      do await this.create(fleetingTopic, 1, 3)
      while (!(await this.#isThere()))
      const written = new Map<string, string>()
      for (let number = chance.below(6); number >= 0; number--) {
        const leader = await this.leader(fleetingTopic, 0)
        const value = `${generation}:${number}`
        if (leader === null) await this.pause(50)
        else if ((await this.write(leader.id, fleetingTopic, 0, value, 500)) === errorCode.NONE)
          written.set(value, this.#topicId(leader.id))
      }
      if (this.isStopped) {
        // The last topic stays, unless a delayed request to delete an earlier one arrives.
        await this.pause(3_000)
        if (await this.#isThere()) return
        continue
      }
      await this.#delete()
      for (const [value, id] of written) this.#deleted.set(value, id)
    }
  }

  /** Returns the records of deleted topics that the last one has. */
  async check(): Promise<string[]> {
    const { records } = await recordsOf(this.cluster, fleetingTopic, 0)
    const id = this.cluster.brokers[0]!.broker!.metadata.topic(fleetingTopic)!.topicId
    return [...records.values()]
      .filter(value => (this.#deleted.get(value) ?? id) !== id)
      .map(value => `${value} was deleted with the topic that had it`)
  }

  /** The id of the topic whose records this broker has; empty if there is none. */
  #topicId(brokerId: number): string {
    const { broker } = this.cluster.brokers.find(({ id }) => id === brokerId)!
    return broker?.replicas.partition(fleetingTopic, 0)?.log.topicId ?? ''
  }

  async #isThere(): Promise<boolean> {
    for (let attempt = 0; attempt < 10; attempt++) {
      if ((await this.leader(fleetingTopic, 0)) !== null) return true
      await this.pause(50)
    }
    return false
  }

  /** Deletes the topic and retries until it is gone. */
  async #delete(): Promise<void> {
    for (;;) {
      const controller = await this.controller()
      const code = controller === null ? null : await this.remove(controller, fleetingTopic)
      if (code === errorCode.NONE || code === errorCode.UNKNOWN_TOPIC_OR_PARTITION) return
      await this.pause(100)
    }
  }
}
