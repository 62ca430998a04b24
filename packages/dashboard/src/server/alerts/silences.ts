import { type Cluster, Producer } from '@vivarium/kafka-client'
import type { Silence } from '@vivarium/monitor'
import type { MonitorClient } from '@vivarium/monitor/internal/client'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { RequestError } from '../http.ts'
import { silencesTopic as topic } from '../users/user.ts'

/**
 * Manages silences, which suppress notifications for some time. Each change is sent to the monitor both over
 * HTTP and through Kafka, and succeeds if either path works.
 */
export class Silences {
  readonly #producer: Producer
  readonly #monitor: MonitorClient | null

  constructor(cluster: Cluster, monitor: MonitorClient | null = null) {
    this.#producer = new Producer(cluster, { deliveryTimeoutMs: 10_000 })
    this.#monitor = monitor
  }

  add(key: string, minutes: number, note: string): Promise<void> {
    return this.#set(key, { until: Date.now() + minutes * 60_000, note })
  }

  end(key: string): Promise<void> {
    return this.#set(key, null)
  }

  async #set(key: string, silence: Silence | null): Promise<void> {
    const timestampMs = Date.now()
    try {
      await Promise.any([
        this.#producer.send([{ topic, key, value: silence && JSON.stringify(silence), timestampMs }]),
        this.#monitor?.setSilence(key, silence, timestampMs) ??
          Promise.reject(new Error('set "monitor" in dashboard.json to its URL')),
      ])
    } catch (error) {
      const { errors } = error as AggregateError
      for (const failure of errors) reportIfBug(failure)
      const [kafka, monitor] = errors.map(({ message }) => message)
      throw new RequestError(
        502,
        `Neither Kafka (${kafka}) nor the monitor (${monitor}) confirmed the change`,
        { cause: errors[0] },
      )
    }
  }

  close(): void {
    this.#producer.stop()
  }
}
