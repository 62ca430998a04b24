/**
 * Recognises transactional producers of librdkafka that hang in `send_offsets_to_transaction`.
 *
 * That client caches the group's coordinator. If it discards that broker after a disruption, the cache entry
 * stays, and the next call waits for a connection that nothing will open
 * (https://github.com/confluentinc/librdkafka/issues/5511). The client looks for the coordinator again only
 * when any of its connections opens or closes. Fast failover makes such disruptions more frequent.
 *
 * The transaction coordinator sees the hang as an AddOffsetsToTxn request that no EndTxn follows. It then
 * closes that connection, which wakes the client. A producer that was only slow reconnects, and keeps its
 * transaction.
 */
import { addOffsetsToTxn, type DecodedRequest, endTxn } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'

/** The client queries the coordinator at most once a second, so an earlier wake-up could be in vain. */
const minSilenceMs = 3_000
/** By default, librdkafka keeps an unused cache entry for this time (`metadata.max.age.ms`). */
const cachedMs = 900_000

/**
 * Whether the client of a connection can hang after this request. A hung client still sends other requests in the
 * background, such as AddPartitionsToTxn, so those leave the answer as it was `before`.
 */
export function mayHangAfter({ api, apiVersion }: DecodedRequest, before: boolean): boolean {
  // librdkafka sends only version 0, which Java's client has not sent since Kafka 2.0.
  if (api.key === addOffsetsToTxn.key) return apiVersion === 0
  return before && api.key !== endTxn.key
}

export class HungProducers {
  readonly #clock: Broker['clock']
  #disruptedMs: number

  /** The start of this broker counts as a disruption, because its clients may have missed it. */
  constructor({ clock, metadata }: Pick<Broker, 'clock' | 'metadata'>) {
    this.#clock = clock
    this.#disruptedMs = clock.monotonicMs()
    let brokerIds: number[] = []
    metadata.onUpdate(() => {
      if (brokerIds.some(id => !metadata.isAlive(id))) this.noteDisruption()
      brokerIds = metadata.liveBrokers().map(({ id }) => id)
    })
  }

  noteDisruption(): void {
    this.#disruptedMs = this.#clock.monotonicMs()
  }

  /** Whether a client probably hangs if it has been silent for this long after a request that may precede that. */
  isLikelyAfter(silenceMs: number): boolean {
    return silenceMs >= minSilenceMs && this.#clock.monotonicMs() - this.#disruptedMs < cachedMs
  }
}
