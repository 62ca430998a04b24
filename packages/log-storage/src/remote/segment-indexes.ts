import { MalformedBytesError } from '@vivarium/bytes'
import { partitionPoint } from '@vivarium/platform/internal/base'
import type { EpochStart } from '../leader-epochs.ts'
import { type ActiveProducer, ProducerState } from '../producers/producer-state.ts'
import { type AbortedTransaction, readAborted } from '../segments/aborted-transactions.ts'
import type { IndexName } from './manifest.ts'

const offsetEntryBytes = 8
const timeEntryBytes = 12
export const abortedEntryBytes = 34

/** The indexes of a remote segment, in memory. They have the formats of the files beside a local segment. */
export class SegmentIndexes {
  readonly parts: Readonly<Record<IndexName, Buffer>>
  readonly #baseOffset: number
  /** Computed lazily. */
  #openTransactions: readonly ActiveProducer[] | null = null

  constructor(baseOffset: number, parts: Readonly<Record<IndexName, Buffer>>) {
    this.#baseOffset = baseOffset
    this.parts = parts
  }

  get sizeBytes(): number {
    return Object.values(this.parts).reduce((sum, { length }) => sum + length, 0)
  }

  /** Returns a position at or before the batch that holds `offset`. */
  positionOf(offset: number): number {
    const { offset: index } = this.parts
    const relativeOffset = offset - this.#baseOffset
    const count = countWhile(index, offsetEntryBytes, at => index.readInt32BE(at) <= relativeOffset)
    return count === 0 ? 0 : index.readInt32BE((count - 1) * offsetEntryBytes + 4)
  }

  /** Returns an offset that is not after the first record at or after `timestampMs`. */
  offsetBefore(timestampMs: number): number {
    const { timestamp: index } = this.parts
    const older = countWhile(index, timeEntryBytes, at => Number(index.readBigInt64BE(at)) < timestampMs)
    return this.#baseOffset + (older === 0 ? 0 : index.readInt32BE((older - 1) * timeEntryBytes + 8))
  }

  /** Transactions whose abort marker is in the segment. */
  get aborted(): AbortedTransaction[] {
    const { transaction: index } = this.parts
    const count = Math.floor(index.length / abortedEntryBytes)
    return Array.from({ length: count }, (_, i) => readAborted(index.subarray(i * abortedEntryBytes)))
  }

  /**
   * First offset of the oldest transaction that was still open at the end of the segment; null if there was
   * none.
   */
  get firstOpenOffset(): number | null {
    return this.openTransactions[0]?.transactionStart ?? null
  }

  /** The producers with an open transaction at the end of the segment, oldest transaction first. */
  get openTransactions(): readonly ActiveProducer[] {
    if (this.#openTransactions === null) {
      const state = new ProducerState()
      state.decode(this.producers)
      this.#openTransactions = state
        .active()
        .filter(({ transactionStart }) => transactionStart >= 0)
        .sort((a, b) => a.transactionStart - b.transactionStart)
    }
    return this.#openTransactions
  }

  /** The producer state at the end of the segment, as a `.snapshot` file. */
  get producers(): Buffer {
    return this.parts.producerSnapshot
  }

  /** All leader epochs of the log up to the end of the segment. */
  get epochs(): EpochStart[] {
    const [version, count, ...lines] = this.parts.leaderEpoch.toString('utf8').trimEnd().split('\n')
    const epochs = lines.map(line => {
      const [epoch = Number.NaN, startOffset = Number.NaN] = line.split(' ').map(Number)
      return { epoch, startOffset }
    })
    if (
      version !== '0' ||
      Number(count) !== epochs.length ||
      epochs.some(entry => Number.isNaN(entry.startOffset))
    )
      throw new MalformedBytesError('the leader epoch index of a remote segment is corrupt')
    return epochs
  }
}

/** Counts the entries at the start for which `isBefore` holds. */
function countWhile(index: Buffer, entryBytes: number, isBefore: (at: number) => boolean): number {
  return partitionPoint(Math.floor(index.length / entryBytes), i => isBefore(i * entryBytes))
}

/** Encodes leader epochs in the format of a `leader-epoch-checkpoint` file. */
export function epochIndex(epochs: readonly EpochStart[]): Buffer {
  const lines = epochs.map(({ epoch, startOffset }) => `${epoch} ${startOffset}\n`)
  return Buffer.from(`0\n${lines.length}\n${lines.join('')}`)
}
