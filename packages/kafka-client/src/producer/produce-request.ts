import { compressionTypes } from '@vivarium/kafka-protocol'
import { pushTo } from '@vivarium/platform/internal/base'
import type { Batch } from './batch.ts'
import type { Identity } from './identity.ts'
import type { Outbox } from './outbox.ts'
import type { SenderOptions } from './producer-options.ts'

const anonymous: Identity = { producerId: -1, producerEpoch: -1 }
/** Upper limit of what a partition adds to a request beside its batch and the name of its topic. */
const partitionOverheadBytes = 32
const requestOverheadBytes = 64
/** A request takes no further batch once it has this size. */
const fullRequestBytes = 16 * 1024 * 1024

/**
 * Chooses the partitions of one leader whose waiting batches go into its next request; none if no batch is due. As in
 * Java's producer, a lingering batch joins a request that leaves anyway. It takes only the room that is left.
 */
export function chooseBatches(outboxes: readonly Outbox[], isDue: (outbox: Outbox) => boolean): Outbox[] {
  const { due, lingering = [] } = Object.groupBy(outboxes, outbox => (isDue(outbox) ? 'due' : 'lingering'))
  if (due === undefined) return []
  const chosen: Outbox[] = []
  let sizeBytes = 0
  for (const outbox of [...due, ...lingering]) {
    if (sizeBytes > fullRequestBytes) break
    chosen.push(outbox)
    sizeBytes += outbox.waiting.writer.sizeBytes
  }
  return chosen
}

/** Collects one batch each of some partitions for one leader. */
export class ProduceRequest {
  readonly #options: SenderOptions
  readonly #transactionalId: string | null
  readonly #topics = new Map<string, { index: number; records: Buffer }[]>()
  /** Upper limit of its size. */
  sizeBytes: number

  constructor(options: SenderOptions, transactionalId: string | null, clientId: string) {
    this.#options = options
    this.#transactionalId = transactionalId
    this.sizeBytes = requestOverheadBytes + Buffer.byteLength(`${clientId}${transactionalId}`)
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0
  }

  /** Encodes a batch, with its sequence number. Returns null if the batch must not be sent any more. */
  encode(outbox: Outbox, batch: Batch, identity: Identity | null): Buffer | null {
    const { isIdempotent } = this.#options
    if (isIdempotent && outbox.identity === null && batch === outbox.queue[0]) outbox.startOver(identity)
    const sequence = outbox.sequenceOf(batch)
    if (sequence === null) return null
    const stamp = {
      ...(outbox.identity ?? anonymous),
      baseSequence: isIdempotent ? sequence : -1,
      isTransactional: this.#transactionalId !== null,
    }
    const { writer, compression, compressed } = batch
    return writer.finish(stamp, compressionTypes.indexOf(compression), compressed)
  }

  /** Adds a batch, unless the request would exceed `maxBytes`. */
  add({ topic, partition }: Outbox, records: Buffer, maxBytes: number): boolean {
    const sizeBytes = this.sizeBytes + records.length + topic.length + partitionOverheadBytes
    if (sizeBytes > maxBytes) return false
    this.sizeBytes = sizeBytes
    pushTo(this.#topics, topic, { index: partition, records })
    return true
  }

  get body() {
    const { acks } = this.#options
    return {
      transactionalId: this.#transactionalId,
      acks: acks === 'all' ? -1 : acks,
      timeoutMs: 30_000,
      topicData: [...this.#topics].map(([name, partitionData]) => ({ name, partitionData })),
    }
  }
}
