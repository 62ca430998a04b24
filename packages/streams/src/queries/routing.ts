/**
 * Sends the parts of a query to the instances that have their tasks, and waits for tasks that are migrating.
 *
 * A dead instance keeps its tasks until its session expires. A query that allows stale answers therefore asks
 * the task's standby replicas as soon as the owner has failed, or has not answered within a second.
 */
import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { partitionOf } from '@vivarium/kafka-client/internal'
import { backoff, sleep } from '@vivarium/platform'
import { isLoopback } from '@vivarium/platform/internal/base'
import { advertisingFix } from '../runtime/membership.ts'
import type { QueryClientOptions } from '../runtime/options.ts'
import type { Staleness } from '../runtime/state-reader.ts'
import { bytesOf, type Id } from '../state/ids.ts'
import type { Topology } from '../topology.ts'
import { queryServer } from './http-client.ts'

/** The addresses of the instances that have each task, and the options for connecting to them. */
export interface Routes {
  readonly owners: Readonly<Record<string, string | null>>
  readonly standbys?: Readonly<Record<string, readonly string[]>> | undefined
  readonly access: QueryClientOptions
}

export interface RoutedQuery {
  /** The first segment of the path. */
  readonly route: 'tasks' | 'task-pages'
  readonly store: string
  /** Without a key, the query goes to all tasks of the store. */
  readonly key?: Id | undefined
  readonly parameters: Readonly<Record<string, string>>
  readonly allowStale: boolean
}

export interface Answer<T> {
  readonly items: T[]
  readonly stale: Staleness | null
}

/** A response that does not come from a running task has this header, with its `Staleness` as JSON. */
export const staleHeader = 'vivarium-stale'

const timeoutMs = 10_000
const ownerTimeoutMs = 1_000
const retryBackoff = { initialMs: 50, maxMs: 500 }

export class Router {
  readonly #cluster: Cluster
  readonly #topology: Topology
  readonly #routes: () => Promise<Routes>

  constructor(cluster: Cluster, topology: Topology, routes: () => Promise<Routes>) {
    this.#cluster = cluster
    this.#topology = topology
    this.#routes = routes
  }

  /** Returns the items of all tasks that the query concerns, and the staleness of the stalest. */
  async ask<T>(query: RoutedQuery): Promise<Answer<T>> {
    const { store, key } = query
    const sub = this.#topology.subTopologies.find(({ stores }) => stores.some(({ name }) => name === store))
    if (sub === undefined) throw new TypeError(`the application has no table '${store}'`)
    const deadlineMs = performance.now() + timeoutMs
    for (let retries = 0; ; retries++) {
      const routes = await this.#routes()
      const tasks = Object.keys(routes.owners).filter(task => task.startsWith(`${sub.id}_`))
      const hasRemoteBrokers = this.#cluster.brokers.values().some(({ host }) => !isLoopback(host))
      try {
        if (tasks.length === 0)
          throw new KafkaError(`no instance currently hosts the table '${store}'`, { isRetriable: true })
        const wanted = key === undefined ? tasks : [`${sub.id}_${partitionOf(bytesOf(key), tasks.length)}`]
        const answers = await Promise.all(
          wanted.map(task => askTask<T>(task, query, routes, hasRemoteBrokers)),
        )
        return { items: answers.flatMap(({ items }) => items), stale: stalest(answers) }
      } catch (error) {
        if (!isRetriable(error) || performance.now() > deadlineMs) throw error
      }
      await sleep(this.#cluster.clock, backoff(retryBackoff, retries))
    }
  }
}

async function askTask<T>(
  task: string,
  query: RoutedQuery,
  routes: Routes,
  hasRemoteBrokers: boolean,
): Promise<Answer<T>> {
  const owner = routes.owners[task] ?? null
  if (owner === null)
    throw new KafkaError(`the instance that owns task ${task} has no query server; start it with 'queries'`)
  const standbys = routes.standbys?.[task] ?? []
  const parameters = new URLSearchParams({ ...query.parameters, allowStale: `${query.allowStale}` })
  const path = `/${query.route}/${task}/${query.store}?${parameters}`
  const hasFallback = query.allowStale && standbys.length > 0
  try {
    return await askInstance<T>(owner, path, routes.access, hasFallback ? ownerTimeoutMs : timeoutMs)
  } catch (error) {
    if (!isRetriable(error)) throw error
    // If the brokers listen on loopback, all instances are on this machine, and the owner's address is right.
    const addressHint = hasRemoteBrokers && isLoopback(owner) ? `. ${advertisingFix}` : ''
    const failure = (advice: string) =>
      new KafkaError(`${error.message}. ${advice}${addressHint}`, {
        isRetriable: true,
        cause: error.cause,
      })
    const takeover = `If that instance has died, another takes over task ${task} after sessionTimeout`
    if (!hasFallback)
      throw failure(
        `${takeover}; to read meanwhile, use allowStale${standbys.length > 0 ? '' : ' with standbys: 1'}`,
      )
    const asked = standbys.map(address => askInstance<T>(address, path, routes.access, timeoutMs))
    return Promise.any(asked).catch(({ errors: [first] }: AggregateError) => {
      throw failure(`No standby replica has answered either (${first.message})`)
    })
  }
}

async function askInstance<T>(
  address: string,
  path: string,
  access: QueryClientOptions,
  limitMs: number,
): Promise<Answer<T>> {
  const { status, body, headers } = await queryServer(address, path, access, { timeoutMs: limitMs }).catch(
    (cause: Error) => {
      const isTlsError = /CERT|SSL|TLS|EPROTO|UNABLE_TO/.test(`${(cause as NodeJS.ErrnoException).code}`)
      throw new KafkaError(
        `cannot query ${address}: ${cause.message}${isTlsError ? '. Check queries.tls' : ''}`,
        {
          isRetriable: !isTlsError,
          cause,
        },
      )
    },
  )
  if (status === 404) throw new KafkaError(`${address} does not know this query; upgrade that instance`)
  // 503 means that the task has moved, or that its state is being restored.
  if (status !== 200) throw new KafkaError(`${address}: ${body}`, { isRetriable: status === 503 })
  return { items: JSON.parse(body), stale: JSON.parse(`${headers[staleHeader] ?? null}`) }
}

function isRetriable(error: unknown): error is KafkaError {
  return error instanceof KafkaError && error.isRetriable
}

function stalest(answers: readonly Answer<unknown>[]): Staleness | null {
  const all = answers.flatMap(({ stale }) => stale ?? [])
  if (all.length === 0) return null
  return { lag: Math.max(...all.map(({ lag }) => lag)), ageMs: Math.max(...all.map(({ ageMs }) => ageMs)) }
}
