import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ClusterOptions, KafkaError } from '@vivarium/kafka-client'
import type { Table } from '../dsl/table.ts'
import { Queries, type RemoteTable } from '../queries/remote.ts'
import { QueryServer } from '../queries/server.ts'
import { Instance } from '../runtime/instance.ts'
import { sameAddressProblem } from '../runtime/membership.ts'
import type { StartOptions } from '../runtime/options.ts'
import { type StateFolders, StateInMemory } from '../runtime/state-folders.ts'
import type { Topology } from '../topology.ts'
import type { Running, TaskStatus } from './running.ts'

/** An application that runs in this thread. */
class RunningInstance implements Running {
  readonly done: Promise<void>
  readonly #instance: Instance
  readonly #queries: Queries
  readonly #server: QueryServer | null

  constructor(instance: Instance, queries: Queries, server: QueryServer | null) {
    this.#instance = instance
    // A separate promise, which counts as handled only if the user handles it.
    this.done = instance.done.then(() => {})
    this.#queries = queries
    this.#server = server
  }

  get status(): TaskStatus {
    const { running, restoring, standbys } = this.#instance.tasks
    return { running: [...running.keys()].sort(), restoring: restoring.sort(), standby: standbys.sort() }
  }

  get address(): string | null {
    return this.#instance.address
  }

  table<K, V>(table: Table<K, V>): RemoteTable<K, V> {
    return this.#queries.table(table)
  }

  pause(): void {
    this.#instance.isPaused = true
  }

  resume(): void {
    this.#instance.isPaused = false
  }

  async close(): Promise<void> {
    await this.#instance.close()
    this.#server?.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Starts an instance in this thread. */
export async function start(topology: Topology, options: StartOptions): Promise<Running> {
  const folders = await openFolders(topology.applicationId, options.state)
  let server: QueryServer | null = null
  try {
    const instance = new Instance(topology, options, folders)
    const queries = new Queries(instance.cluster, topology, async () => {
      if (instance.isAddressAmbiguous) throw new KafkaError(sameAddressProblem(instance.address!))
      return { owners: instance.work.owners, access: options.queries ?? {} }
    })
    if (options.queries !== undefined) {
      server = new QueryServer(instance, queries, options.queries)
      instance.address = await server.listen(firstHostOf(options.bootstrapServers))
    }
    await instance.start()
    instance.done.catch(() => server?.close())
    return new RunningInstance(instance, queries, server)
  } catch (error) {
    server?.close()
    folders.identity.release()
    throw error
  }
}

async function openFolders(applicationId: string, state: StartOptions['state']): Promise<StateFolders> {
  if (state === 'memory') return new StateInMemory()
  const { StateOnDisk } = await import('../disk/state-on-disk.ts').catch((cause: Error) => {
    throw new Error(
      `cannot load RocksDB, which keeps state on disk: ${cause.message}. It needs Node 22.18 or newer, also during npm install, and on Linux musl, or glibc 2.34 with the libstdc++ of GCC 12. Otherwise start with state: 'memory'`,
      { cause },
    )
  })
  return new StateOnDisk(join(state?.folder ?? join(tmpdir(), 'vivarium-streams'), applicationId))
}

function firstHostOf(servers: ClusterOptions['bootstrapServers']): string {
  const [first] = `${servers}`.split(',')
  return first!.trim().replace(/^\w+:\/\/|:\d+$|[[\]]/g, '')
}
