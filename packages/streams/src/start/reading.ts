import { Cluster } from '@vivarium/kafka-client'
import type { Table } from '../dsl/table.ts'
import { accessTo } from '../queries/http-client.ts'
import { describeApplication } from '../queries/owners.ts'
import { Queries, type RemoteTable } from '../queries/remote.ts'
import type { ConnectOptions } from '../runtime/options.ts'
import type { Topology } from '../topology.ts'

/** Reads the tables of an application from another program. */
export class Reading implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #queries: Queries

  /** @internal */
  constructor(topology: Topology, { queries = {}, ...options }: ConnectOptions) {
    this.#cluster = new Cluster(options)
    this.#queries = new Queries(this.#cluster, topology, async () => {
      const { owners = {}, instances = [] } =
        (await describeApplication(this.#cluster, topology.applicationId)) ?? {}
      return { owners, access: accessTo(instances, queries) }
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
