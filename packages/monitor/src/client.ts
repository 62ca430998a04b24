// The client with which the dashboard and the CLI query a running monitor. This module does not import the
// alert rules, so that commands start quickly.

import type { Disk } from '@vivarium/platform'
import { askHttp } from '@vivarium/platform/internal'
import { readClientCertificates } from './certificate-files.ts'
import type { KafkaClientSettings } from './client-settings.ts'
import { type MonitorConfig, readConfig } from './config.ts'
import type { JournalPage } from './journal.ts'
import type { MonitorStatus, Silence } from './records.ts'

export { readConnectors, ServiceError } from './collect/services.ts'

export { severityRanks } from './records.ts'
export { topics } from './topic-names.ts'
export type { MonitorConfig }

/**
 * Reads a monitor's settings, and the certificates with which it connects to the cluster. Rejects with a
 * ConfigError.
 */
export async function readClientConfig(disk: Disk, path: string): Promise<MonitorConfig> {
  const config = await readConfig(disk, path)
  await readClientCertificates(disk, config)
  return config
}

interface Credentials {
  /** The Kafka client settings. Their TLS certificates are also used to connect to the monitor. */
  client?: KafkaClientSettings | undefined
  monitorToken?: string | undefined
}

/**
 * A client for the monitor's HTTP API, which works while Kafka is down. Each method rejects if its request
 * fails.
 */
export class MonitorClient {
  readonly #url: string
  readonly #options: Credentials
  readonly #timeoutMs: number

  constructor(url: string, options: Credentials, timeoutMs = 2_000) {
    this.#timeoutMs = timeoutMs
    this.#url = url.replace(/\/$/, '')
    this.#options = options
  }

  get host(): string {
    return new URL(this.#url).host
  }

  /** Fetches the monitor's status. `known` is the version of the status that the caller already has. */
  status(known: string | null): Promise<MonitorStatus> {
    return this.#ask('GET', `/status?known=${encodeURIComponent(known ?? '')}`, 'servers')
  }

  journal(cursor: string): Promise<JournalPage> {
    return this.#ask('POST', `/journal?after=${encodeURIComponent(cursor)}`, 'entries')
  }

  async setSilence(key: string, silence: Silence | null, ts: number): Promise<void> {
    await this.#ask('POST', '/silences', null, JSON.stringify({ key, silence, ts }))
  }

  /**
   * Sends a request to the monitor. `list` names an array that the response must contain; this check detects
   * a different program listening on the port.
   */
  async #ask<T>(method: string, path: string, list: string | null, body?: string): Promise<T> {
    const { client, monitorToken } = this.#options
    const headers = monitorToken === undefined ? {} : { authorization: `Bearer ${monitorToken}` }
    const options = { ...client?.tls, method, headers, body, timeoutMs: this.#timeoutMs }
    const response = await askHttp(this.#url + path, options)
    const answer = JSON.parse(response.body) as Record<string, unknown> | null
    if (response.status === 200 && (list === null || Array.isArray(answer?.[list]))) return answer as T
    throw new Error(`it answered ${response.status}: ${answer?.error ?? answer?.reasons ?? 'no status'}`)
  }
}
export { ReadableOffsets } from './collect/kafka/readable-offsets.ts'
export { ActivityReader } from './collect/zookeeper/read-activity.ts'
