import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ClusterOptions, KafkaError } from '@vivarium/kafka-client'
import { Queries } from '../queries/remote.ts'
import { QueryServer } from '../queries/server.ts'
import { Instance } from '../runtime/instance.ts'
import { isAddressAmbiguous, sameAddressProblem } from '../runtime/membership.ts'
import type { StartOptions } from '../runtime/options.ts'
import { type StateFolders, StateInMemory } from '../runtime/state-folders.ts'
import type { Topology } from '../topology.ts'
import type { Running } from './running.ts'

/** An application that runs in this thread. */
function runningOf(instance: Instance, queries: Queries): Running {
  const close = () => instance.close()
  return {
    // A separate promise, which counts as handled only if the user handles it.
    done: instance.done.then(() => {}),
    address: instance.address,
    get status() {
      const { running, restoring, standbys } = instance.tasks
      return { running: [...running.keys()].sort(), restoring: restoring.sort(), standby: standbys.sort() }
    },
    get health() {
      return instance.health.current
    },
    table: table => queries.table(table),
    pause() {
      instance.isPaused = true
    },
    resume() {
      instance.isPaused = false
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Starts an instance in this thread. */
export async function start(topology: Topology, options: StartOptions): Promise<Running> {
  const folders = await openFolders(topology.applicationId, options.state)
  let server: QueryServer | null = null
  try {
    const instance = new Instance(topology, options, folders)
    if (topology.formats !== undefined) topology.formats.warn = message => instance.warn(message)
    const queries = new Queries(instance.cluster, topology, async () => {
      if (isAddressAmbiguous(instance.work, instance.address))
        throw new KafkaError(sameAddressProblem(instance.address!))
      const { owners, standbys } = instance.work
      return { owners, standbys, access: options.queries ?? {} }
    })
    if (options.queries !== undefined) {
      server = new QueryServer(instance, queries, options.queries)
      instance.address = await server.listen(firstHostOf(options.bootstrapServers))
    }
    await instance.start()
    const closeServer = () => server?.close()
    instance.done.then(closeServer, closeServer)
    return runningOf(instance, queries)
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
