import { decodeRecords, errorCode } from '@vivarium/kafka-protocol'
import type { SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'
import type { History } from './history.ts'

/** Reads one partition from the start on, and now and then starts again. */
export class Consumer extends ClusterClient {
  readonly #topic: string
  readonly #partition: number
  readonly #history: History
  #position = 0
  #leaderEpoch = 0

  constructor(
    name: string,
    host: string,
    cluster: SimulatedCluster,
    source: { topic: string; partition: number; history: History },
  ) {
    super(name, host, cluster)
    this.#topic = source.topic
    this.#partition = source.partition
    this.#history = source.history
  }

  async run(): Promise<void> {
    while (!this.isStopped) {
      const leader = await this.leader(this.#topic, this.#partition)
      // Like real clients, it does not go back to a leader that has been replaced. One that is isolated still
      // reports itself as leader (KIP-320).
      if (leader !== null && leader.epoch >= this.#leaderEpoch) {
        this.#leaderEpoch = leader.epoch
        await this.#readFrom(leader)
      }
      await this.pause(this.world.chance.between(10, 200))
      if (this.world.chance.happens(0.02)) this.#position = 0
    }
  }

  /** Reads from one broker until it returns an error. */
  async #readFrom(leader: { id: number; epoch: number }): Promise<void> {
    const name = `${this.#topic}-${this.#partition}`
    while (!this.isStopped) {
      const result = await this.fetch(leader, this.#topic, this.#partition, this.#position)
      if (result === null) return
      if (result.errorCode === errorCode.OFFSET_OUT_OF_RANGE) {
        const start = await this.startOffset(leader.id, this.#topic, this.#partition)
        if (start === null) return
        if (this.#position >= start)
          this.#history.surprises.push(
            `${name} lost records: it ends before offset ${this.#position}, up to which it was read`,
          )
        this.#position = start
        return
      }
      if (result.errorCode !== errorCode.NONE) return
      this.#take(name, result.records ?? Buffer.alloc(0))
    }
  }

  #take(name: string, records: Buffer): void {
    for (const { offset, value } of decodeRecords(records)) {
      // The first batch may start before the requested offset.
      if (offset < this.#position) continue
      if (offset > this.#position)
        this.#history.surprises.push(`${name} goes from ${this.#position} to ${offset}`)
      this.#history.read(this.#topic, this.#partition, offset, value!.toString().trim())
      this.#position = offset + 1
    }
  }
}
