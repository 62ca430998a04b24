import { type Cluster, KafkaError, readTopics } from '@vivarium/kafka-client'
import { partitionOf } from '@vivarium/kafka-client/internal'
import { backoff, sleep } from '@vivarium/platform'
import { isLoopback } from '@vivarium/platform/internal/base'
import type { Table } from '../dsl/table.ts'
import { advertisingFix } from '../runtime/membership.ts'
import type { QueryClientOptions } from '../runtime/options.ts'
import { idOfChangelogKey } from '../state/changelog.ts'
import { bytesOf, type Id, idOf } from '../state/ids.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Topology } from '../topology.ts'
import { queryServer } from './http-client.ts'
import {
  decodeEntry,
  notMaterialized,
  type PlainKey,
  type ReadRange,
  type StoredEntry,
  windowOf,
} from './reader.ts'

export interface Entry<K, V> {
  readonly key: K
  readonly value: V
  readonly timestampMs: number
}

/** Reads a table of a running application from all its instances. */
export interface RemoteTable<K, V> {
  /**
   * Returns the current value of a key, or null. For a windowed table, returns the value of the newest
   * window, or of the window that contains `atMs`.
   *
   * @throws {KafkaError} If the instance that owns the key has no query server, or stays unavailable.
   * @example const total = await running.table(totals).get('anna')
   */
  get(key: PlainKey<K>, options?: { atMs?: number }): Promise<V | null>
  /**
   * Returns the entries of one key, or of all keys. In a windowed table, a key has one entry per window.
   *
   * @throws {KafkaError} If a queried instance has no query server, or stays unavailable.
   * @example const entries = await running.table(totals).entries(undefined, { limit: 100 })
   */
  entries(key?: PlainKey<K>, range?: ReadRange): Promise<Entry<K, V>[]>
  /**
   * Yields every change from now on, with null for deleted entries. Changes of one key between two commits
   * are combined.
   *
   * @example for await (const { key, value } of running.table(totals).changes()) console.log(key, value)
   */
  changes(signal?: AbortSignal): AsyncIterable<Entry<K, V | null>>
}

/** An entry as instances send it to each other. */
export interface SentEntry {
  readonly key: string
  readonly window: StoredEntry['window']
  readonly value: string
  readonly timestampMs: number
}

/** The address of the instance that has each task, and the options for connecting to it. */
export interface Routes {
  readonly owners: Readonly<Record<string, string | null>>
  readonly access: QueryClientOptions
}

const timeoutMs = 10_000
const retryBackoff = { initialMs: 50, maxMs: 500 }

/** Routes each query to the instance that owns the task. Waits for tasks that are migrating. */
export class Queries {
  readonly #cluster: Cluster
  readonly #topology: Topology
  readonly #routes: () => Promise<Routes>

  constructor(cluster: Cluster, topology: Topology, routes: () => Promise<Routes>) {
    this.#cluster = cluster
    this.#topology = topology
    this.#routes = routes
  }

  table<K, V>({ store }: Table<K, V>): RemoteTable<K, V> {
    if (store === null) throw new TypeError(notMaterialized)
    const entries = (key?: PlainKey<K>, range?: ReadRange) =>
      this.ask(store, key === undefined ? undefined : idOf(store.key.serialize(key)), range)
    const decoded = (entry: StoredEntry) => decodeEntry<K, V>(store, entry)
    return {
      get: async (key, { atMs } = {}) => {
        const found = await entries(key, atMs === undefined ? {} : { fromMs: atMs, toMs: atMs })
        return found.length === 0 ? null : decoded(found.at(-1)!).value
      },
      entries: async (key, range) => (await entries(key, range)).map(decoded),
      changes: signal => this.#follow<K, V>(store, signal),
    }
  }

  /** Entries of one key, from the instance that owns it, or the entries of all instances. */
  async ask(spec: StoreSpec, key: Id | undefined, range: ReadRange = {}): Promise<StoredEntry[]> {
    const sub = this.#topology.subTopologies.find(({ stores }) =>
      stores.some(({ name }) => name === spec.name),
    )
    if (sub === undefined) throw new TypeError(`the application has no table '${spec.name}'`)
    const deadlineMs = performance.now() + timeoutMs
    for (let retries = 0; ; retries++) {
      const routes = await this.#routes()
      const owners = Object.entries(routes.owners).filter(([task]) => task.startsWith(`${sub.id}_`))
      const wanted =
        key === undefined ? owners : owners.filter(([task]) => task === taskOf(sub.id, key, owners.length))
      try {
        if (wanted.length === 0)
          throw new KafkaError(`no instance currently hosts the table '${spec.name}'`, { isRetriable: true })
        const answers = await Promise.all(
          wanted.map(([task, address]) => queryInstance(address, routes.access, task, spec.name, key, range)),
        )
        return answers.flat().slice(0, range.limit)
      } catch (error) {
        if (!(error instanceof KafkaError && error.isRetriable) || performance.now() > deadlineMs) throw error
      }
      await sleep(this.#cluster.clock, backoff(retryBackoff, retries))
    }
  }

  /** Reads the changelog, which contains every change, so this needs no instance. */
  async *#follow<K, V>(spec: StoreSpec, signal?: AbortSignal): AsyncGenerator<Entry<K, V | null>> {
    const options = { isReadCommitted: true, ...(signal && { signal }) }
    for await (const records of readTopics(this.#cluster, [{ topic: spec.changelog }], options))
      for (const { key, value, timestampMs } of records) {
        if (key === null) continue
        const id = idOfChangelogKey(spec, key)
        const plain = spec.kind === 'key-value' ? id : id.slice(8, spec.kind === 'window' ? undefined : -16)
        const window = spec.kind === 'key-value' ? null : windowOf(spec, id)
        yield decodeEntry<K, V | null>(spec, { key: plain, window, value, timestampMs })
      }
  }
}

function taskOf(sub: number, key: Id, taskCount: number): string {
  return `${sub}_${partitionOf(bytesOf(key), taskCount)}`
}

async function queryInstance(
  address: string | null,
  access: QueryClientOptions,
  task: string,
  store: string,
  key: Id | undefined,
  range: ReadRange,
): Promise<StoredEntry[]> {
  if (address === null)
    throw new KafkaError(`the instance that owns task ${task} has no query server; start it with 'queries'`)
  const query = new URLSearchParams(Object.entries(range).map(([name, value]) => [name, `${value}`]))
  if (key !== undefined) query.set('key', bytesOf(key).toString('base64url'))
  const path = `/tasks/${task}/${store}?${query}`
  const { status, body } = await queryServer(address, path, access, { timeoutMs }).catch((cause: Error) => {
    const isTlsError = /CERT|SSL|TLS|EPROTO|UNABLE_TO/.test(`${(cause as NodeJS.ErrnoException).code}`)
    const fix = isTlsError ? '. Check queries.tls' : loopbackHint(address)
    throw new KafkaError(`cannot query ${address}: ${cause.message}${fix}`, {
      isRetriable: !isTlsError,
      cause,
    })
  })
  // The task has moved, or its state is being restored.
  if (status === 503)
    throw new KafkaError(`${address}: ${body}${loopbackHint(address)}`, { isRetriable: true })
  if (status !== 200) throw new KafkaError(`${address}: ${body}`)
  const entries = JSON.parse(body) as SentEntry[]
  return entries.map(({ key: sentKey, value, window, timestampMs }) => ({
    key: Buffer.from(sentKey, 'base64url').toString('latin1'),
    value: Buffer.from(value, 'base64url'),
    window,
    timestampMs,
  }))
}

function loopbackHint(address: string): string {
  return isLoopback(address) ? `. ${advertisingFix}` : ''
}
