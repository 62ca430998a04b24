import { ConnectionError, isRetriable } from '../common/errors.ts'
import type { Cluster } from './cluster.ts'
import type { BrokerConnection } from './connection.ts'

/** Connects to any reachable broker, to learn which requests the cluster supports. */
export function anyBroker(cluster: Cluster): Promise<BrokerConnection> {
  return cluster.retry(async () => {
    await cluster.refresh([])
    let problem: unknown = new ConnectionError('no broker is available')
    for (const id of [...cluster.brokers.keys()])
      try {
        return await cluster.connection(id)
      } catch (error) {
        if (!isRetriable(error)) throw error
        problem = error
      }
    throw problem
  })
}
