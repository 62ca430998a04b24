import {
  nextProducerIdBlock,
  paths,
  readProducerIdBlock,
  writeProducerIdBlock,
} from '../metadata/zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode } from '../metadata/zookeeper-session.ts'

const maxAttempts = 20

/**
 * Allocates producer ids that are unique in the cluster. Each broker reserves blocks of 1,000 ids in
 * ZooKeeper, as Apache's brokers do.
 */
export class ProducerIds {
  readonly #broker: { readonly id: number; readonly zookeeper: ZooKeeperSession }
  #next = 0
  #end = -1
  #taking: Promise<void> | null = null

  constructor(broker: { readonly id: number; readonly zookeeper: ZooKeeperSession }) {
    this.#broker = broker
  }

  /**
   * Whether the next producer id requires a new block from ZooKeeper.
   * @internal
   */
  get isExhausted(): boolean {
    return this.#next > this.#end
  }

  async next(): Promise<number> {
    while (this.isExhausted) {
      this.#taking ??= this.#takeBlock().finally(() => {
        this.#taking = null
      })
      await this.#taking
    }
    return this.#next++
  }

  async #takeBlock(): Promise<void> {
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const { zookeeper, id } = this.#broker
      const { data, stat } = await zookeeper.getData(paths.producerIdBlock)
      const block = nextProducerIdBlock(readProducerIdBlock(data), id)
      try {
        await zookeeper.setData(paths.producerIdBlock, writeProducerIdBlock(block), stat.version)
        this.#next = block.start
        this.#end = block.end
        return
      } catch (error) {
        // Another broker has taken this block.
        if (!isCode(error, zooKeeperErrorCode.BADVERSION)) throw error
      }
    }
    throw new Error(`could not reserve a block of producer ids in ${maxAttempts} attempts`)
  }
}
