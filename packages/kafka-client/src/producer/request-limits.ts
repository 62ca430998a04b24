import { errorCode } from '@vivarium/kafka-protocol'
import { describeConfigs } from '../admin/configs.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { isRetriable, KafkaError, ServerError } from '../common/errors.ts'

const setting = 'socket.request.max.bytes'
/** No broker has a lower limit. */
const harmlessBytes = 4 * 1024
/** Requests of this size are usual, so that their failure is no reason to suspect the limit. */
const usualBytes = 1024 * 1024
const recheckMs = 60_000

/**
 * Tracks the maximum request size that each broker accepts. A broker that receives a larger request just
 * closes the connection, without an error code. After a failed request, this class therefore reads the limit
 * from that broker's configuration.
 */
export class RequestLimits {
  readonly #cluster: Cluster
  readonly #ownBytes: number
  readonly #known = new Map<number, { bytes: number; askedMs: number }>()

  constructor(cluster: Cluster, maxRequestBytes: number) {
    this.#cluster = cluster
    this.#ownBytes = maxRequestBytes
  }

  of(brokerId: number): number {
    const known = this.#known.get(brokerId)
    // The broker may have been restarted with another setting.
    const isCurrent = known !== undefined && this.#cluster.clock.monotonicMs() - known.askedMs < recheckMs
    return isCurrent ? Math.min(known.bytes, this.#ownBytes) : this.#ownBytes
  }

  /** Called when a broker has not answered a request of this size. */
  async suspect(brokerId: number, requestBytes: number): Promise<void> {
    const askedMs = this.#cluster.clock.monotonicMs()
    const before = this.#known.get(brokerId)
    if (requestBytes < harmlessBytes || (before !== undefined && askedMs - before.askedMs < recheckMs)) return
    const known = { bytes: Number.POSITIVE_INFINITY, askedMs }
    this.#known.set(brokerId, known)
    try {
      const [entry] = await describeConfigs(this.#cluster, { type: 'broker', name: `${brokerId}` }, [setting])
      known.bytes = Number(entry?.value) || known.bytes
    } catch (error) {
      // The request has failed because the broker is down, and the sender reports that.
      if (isRetriable(error) || this.#cluster.isClosed || requestBytes < usualBytes) return
      const problem = `broker ${brokerId} did not answer a request of ${requestBytes} bytes. If that exceeds its ${setting}, which this client may not read, set maxRequestBytes`
      logOf(this.#cluster).warn(new KafkaError(problem, { cause: error }))
    }
  }

  /** The error for a batch that no request to this broker can hold. */
  refusalOf(brokerId: number, partition: string, bytes: number): ServerError {
    const limit = this.of(brokerId)
    const source = limit < this.#ownBytes ? `${setting} of broker ${brokerId}` : 'maxRequestBytes'
    return new ServerError(
      errorCode.MESSAGE_TOO_LARGE,
      `writing to ${partition}`,
      `${bytes} bytes do not fit into a request: ${source} is ${limit}`,
    )
  }
}
