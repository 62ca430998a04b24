import { Admin as ClientAdmin } from '@vivarium/kafka-client'
import { Connection } from '../client/connection.ts'
import type { Context } from '../client/context.ts'
import type { Admin, AdminConfig } from '../types/admin.ts'
import { adminEvents } from '../types/constants.ts'
import * as acls from './acls.ts'
import * as configs from './configs.ts'
import * as groups from './groups.ts'
import * as reassignments from './reassignments.ts'
import * as records from './records.ts'
import * as topics from './topics.ts'

type Operations = Omit<Admin, 'connect' | 'disconnect' | 'logger' | 'events' | 'on' | 'describeCluster'>

/** Each checks its arguments first, and connects if `connect` was not called. */
const operations: {
  [Name in keyof Operations]: (
    connection: Connection,
    ...args: Parameters<Operations[Name]>
  ) => ReturnType<Operations[Name]>
} = {
  ...topics,
  ...records,
  ...groups,
  ...configs,
  ...acls,
  ...reassignments,
}

export function createAdmin(context: Context, config: AdminConfig): Admin {
  context.checkOptions('admin', config, { retry: true })
  const connection = new Connection(context, 'Admin', config)
  const bound = Object.entries(operations).map(([name, operation]) => [
    name,
    (operation as (connection: Connection) => unknown).bind(null, connection),
  ])
  return {
    ...(Object.fromEntries(bound) as Operations),
    connect: async () => {
      await connection.open()
      connection.emitter.emit('CONNECT')
    },
    disconnect: async () => {
      await connection.close()
      connection.emitter.emit('DISCONNECT')
    },
    describeCluster: async () => {
      const { brokers, controllerId, clusterId } = await connection.use(cluster =>
        new ClientAdmin(cluster).describeCluster(),
      )
      return {
        brokers: brokers.map(({ id: nodeId, host, port }) => ({ nodeId, host, port })),
        controller: controllerId < 0 ? null : controllerId,
        clusterId: clusterId ?? '',
      }
    },
    events: adminEvents,
    on: connection.emitter.on,
    logger: () => connection.logger,
  }
}
