import {
  type Cluster,
  type PartitionOffset,
  TransactionalProducer,
  type TransactionOptions,
} from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { need } from '../common/checks.ts'
import { parseOffsets } from '../common/metadata.ts'
import type { Transaction } from '../types/producer.ts'
import type { Dispatcher } from './dispatcher.ts'

/** Runs the transactions of one producer, one after another. */
export class Transactions {
  readonly producer: TransactionalProducer
  readonly #connection: Connection
  readonly #cluster: Cluster
  readonly #dispatcher: Dispatcher
  #isStarted = false
  #isOngoing = false
  /** Whether the last abort has failed. */
  #mustAbort = false

  constructor(connection: Connection, cluster: Cluster, dispatcher: Dispatcher, options: TransactionOptions) {
    this.#connection = connection
    this.#cluster = cluster
    this.#dispatcher = dispatcher
    this.producer = new TransactionalProducer(cluster, options)
  }

  async begin(): Promise<Transaction> {
    need(
      !this.#isOngoing,
      'There is already an ongoing transaction for this producer. Please end the transaction before beginning another.',
    )
    this.#isOngoing = true
    try {
      if (!this.#isStarted) await this.producer.start()
      this.#isStarted = true
      if (this.#mustAbort) await this.#abort()
    } catch (error) {
      this.#isOngoing = false
      throw this.#connection.errorOf(error)
    }
    return this.#transaction()
  }

  async #abort(): Promise<void> {
    this.#mustAbort = true
    await this.producer.abort()
    this.#mustAbort = false
  }

  #transaction(): Transaction {
    const { producer } = this
    const sentOffsets: [groupId: string, offsets: PartitionOffset[]][] = []
    // After a failed commit, the transaction can only be aborted.
    let state: 'active' | 'ending' | 'failed' | 'ended' = 'active'
    const check = (isAllowed = state === 'active') =>
      need(isAllowed, 'Cannot continue to use transaction once ended')
    const step = async (work: () => Promise<void>) => {
      try {
        await work()
      } catch (error) {
        throw this.#connection.errorOf(error)
      }
    }
    const end = () => {
      state = 'ended'
      this.#isOngoing = false
    }
    const sender = this.#dispatcher.senderFor({
      isIdempotent: true,
      open: () => this.#cluster,
      write: (records, { compression }) => producer.sendBatch(records, { compression }),
    })
    const whileActive =
      <Argument, Result>(call: (argument: Argument) => Promise<Result>) =>
      async (argument: Argument) => {
        check()
        return call(argument)
      }
    return {
      send: whileActive(sender.send),
      sendBatch: whileActive(sender.sendBatch),
      sendOffsets: whileActive(async ({ consumerGroupId: groupId, topics }) => {
        const offsets = parseOffsets({ topics })
        await step(() => producer.sendOffsets(offsets, { groupId }))
        sentOffsets.push([groupId, offsets])
      }),
      commit: async () => {
        check()
        state = 'ending'
        await this.#dispatcher.drain()
        await step(() => producer.commit()).finally(() => {
          state = 'failed'
        })
        end()
        for (const notify of this.#connection.context.onTransactionalCommit)
          for (const [groupId, offsets] of sentOffsets) notify(groupId, offsets)
      },
      abort: async () => {
        check(state === 'active' || state === 'failed')
        state = 'ending'
        await this.#dispatcher.drain()
        await step(() => this.#abort()).finally(end)
      },
      isActive: () => state === 'active' || state === 'failed',
    }
  }
}
