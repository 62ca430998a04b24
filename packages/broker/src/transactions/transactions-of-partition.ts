import {
  type DecodedRecord,
  decodeStored,
  encodeStored,
  type RecordToWrite,
  transactionLogKey,
  transactionLogValue,
} from '@vivarium/kafka-protocol'
import type { CoordinatorState } from '../coordination/coordinator-runtime.ts'
import { partitionKey, topicsOf } from '../coordination/topic-partitions.ts'
import { lastEpoch, nobody, type Transaction, transactionStatuses } from './transaction.ts'

export interface Entry {
  readonly id: string
  /** Null until the first producer of this id is stored. */
  transaction: Transaction | null
  /** Whether a state transition is pending. Requests that arrive in the meantime must be retried. */
  isChanging: boolean
  /** Called after the next change, or when another broker takes over. */
  readonly waiting: Set<() => void>
}

/** The transactional ids in one partition of `__transaction_state`. Pure. */
export class TransactionsOfPartition implements CoordinatorState {
  readonly entries = new Map<string, Entry>()

  getOrCreate(id: string): Entry {
    const known = this.entries.get(id)
    if (known !== undefined) return known
    const entry: Entry = { id, transaction: null, isChanging: false, waiting: new Set() }
    this.entries.set(id, entry)
    return entry
  }

  /** The last record of each id wins. */
  replay({ key, value }: DecodedRecord): void {
    if (key === null || key.readInt16BE(0) !== 0) return
    const { transactionalId } = decodeStored(transactionLogKey, key).value
    if (value === null) this.entries.delete(transactionalId)
    else this.getOrCreate(transactionalId).transaction = read(value)
  }

  /** This topic has no transactions of its own. */
  endTransaction(): void {}

  /** Requests whose change is being written complete with that append. */
  resign(): void {
    for (const { waiting } of this.entries.values()) for (const wake of waiting) wake()
  }
}

function read(bytes: Buffer): Transaction {
  const { value } = decodeStored(transactionLogValue, bytes)
  const partitions = (value.transactionPartitions ?? []).flatMap(({ topic, partitionIds }) =>
    partitionIds.map(partition => partitionKey({ topic, partition })),
  )
  return {
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    // Only a producer that has got a new id needs its former one.
    previous:
      value.previousProducerId < 0 || value.previousProducerId === value.producerId
        ? nobody
        : { producerId: value.previousProducerId, producerEpoch: lastEpoch },
    nextProducerId: value.nextProducerId,
    protocol: value.clientTransactionVersion >= 2 ? 2 : 0,
    timeoutMs: value.transactionTimeoutMs,
    status: transactionStatuses[value.transactionStatus] ?? 'Empty',
    partitions: new Set(partitions),
    startedMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
  }
}

/**
 * The record that stores a transaction, or deletes its transactional id.
 *
 *  v0   can be read by every broker that may become the coordinator
 *  v1   has the fields for protocol 2; Apache's brokers read it since 3.5
 */
export function recordOf(
  transactionalId: string,
  transaction: Transaction | null,
  nowMs: number,
  valueVersion: 0 | 1,
): RecordToWrite {
  const key = encodeStored(transactionLogKey, 0, { transactionalId })
  if (transaction === null) return { key, value: null, timestampMs: nowMs }
  const value = encodeStored(transactionLogValue, valueVersion, {
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    ...(valueVersion >= 1 && {
      previousProducerId: transaction.previous.producerId,
      nextProducerId: transaction.nextProducerId,
      clientTransactionVersion: transaction.protocol,
    }),
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: transactionStatuses.indexOf(transaction.status),
    transactionPartitions:
      transaction.status === 'Empty'
        ? null
        : topicsOf(transaction.partitions).map(({ name, partitions }) => ({
            topic: name,
            partitionIds: partitions,
          })),
    transactionLastUpdateTimestampMs: transaction.updatedMs,
    transactionStartTimestampMs: transaction.startedMs,
  })
  return { key, value, timestampMs: transaction.updatedMs }
}
