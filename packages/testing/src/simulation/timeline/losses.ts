import type { Actor } from '../actor.ts'
import type { Servers } from '../servers.ts'

/** A batch that a broker has acknowledged with acks=1, which means before its followers had the batch. */
export interface AcknowledgedBatch {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The host of the broker that has acknowledged the batch. */
  readonly server: string
  readonly text: () => string
}

/**
 * Adds expired sessions and truncated records to the timeline. No response tells a program about these
 * losses.
 */
export class Losses {
  readonly #sessionOwners = new Map<bigint, Actor>()
  readonly #unreplicated: { actor: Actor; batch: AcknowledgedBatch }[] = []

  sessionOpened(actor: Actor, sessionId: bigint): void {
    this.#sessionOwners.set(BigInt.asUintN(64, sessionId), actor)
  }

  /**
   * Adds a session expiry to the timeline when a ZooKeeper server logs it. The client cannot supply the time,
   * because a paused or disconnected process learns of the expiry much later.
   */
  readServerLog(message: string): void {
    const [, sessionId] = /^Expiring session (0x[\da-f]+)/.exec(message) ?? []
    const actor = sessionId === undefined ? undefined : this.#sessionOwners.get(BigInt(sessionId))
    if (actor === undefined) return
    const owner = actor.isOver ? `the previous process of ${actor.name}` : actor.name
    actor.run.history.add(
      actor,
      'notice',
      () => `the ZooKeeper session of ${owner} expired, with its ephemeral znodes and watches`,
    )
  }

  acknowledged(actor: Actor, batch: AcknowledgedBatch): void {
    this.#unreplicated.push({ actor, batch })
  }

  /**
   * Notes the acknowledged batches that exist only on the crashed broker. Returns a function to call after
   * the failover. That function reports each noted batch as lost if another broker now leads the batch's
   * partition.
   */
  brokerCrashed(host: string, servers: Servers): () => void {
    const endangered = this.#unreplicated.filter(
      ({ batch: { server, topic, partition, offset } }) =>
        server === host &&
        servers.replicasOf(topic, partition).every(({ log }) => log.logEndOffset <= offset),
    )
    return () => {
      for (const { actor, batch } of endangered)
        if (servers.replicasOf(batch.topic, batch.partition, host).some(({ isLeader }) => isLeader))
          actor.run.history.add(
            actor,
            'notice',
            () =>
              `the failover lost ${batch.text()}, which ${actor.name} had produced and the old leader had acknowledged with acks=1`,
          )
    }
  }
}
