import { Cluster } from '@vivarium/kafka-client'
import type { Table } from '../dsl/table.ts'
import { accessTo } from '../queries/http-client.ts'
import { describeGroupOf } from '../queries/owners.ts'
import { Queries, type RemoteTable } from '../queries/remote.ts'
import type { Routes } from '../queries/routing.ts'
import type { ConnectOptions } from '../runtime/options.ts'
import type { Topology } from '../topology.ts'

/** Reads the tables of an application from another program. */
export class Reading implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #queries: Queries

  /** @internal */
  constructor(topology: Topology, { queries = {}, ...options }: ConnectOptions) {
    this.#cluster = new Cluster(options)
    let routes: Routes = { owners: {}, access: queries }
    this.#queries = new Queries(this.#cluster, topology, async () => {
      const group = await describeGroupOf(this.#cluster, topology.applicationId)
      // Brokers show no assignment during a rebalance, while most tasks stay where they were.
      if (group !== null && Object.keys(group.state.owners).length > 0)
        routes = {
          owners: group.state.owners,
          standbys: group.standbys,
          access: accessTo(group.state.instances, queries),
        }
      return routes
    })
  }

  table<K, V>(table: Table<K, V>): RemoteTable<K, V> {
    return this.#queries.table(table)
  }

  close(): Promise<void> {
    return this.#cluster.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
