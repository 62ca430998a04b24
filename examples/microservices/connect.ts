import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { ServiceDirectory } from '@vivarium/zookeeper-client/recipes'

// Connects to the cluster of `npm start`, unless the environment names another one.
const { ZOOKEEPER = '127.0.0.1:2181', KAFKA = '127.0.0.1:9092' } = process.env

export const zk = await ZooKeeper.connect(ZOOKEEPER, { sessionTimeoutMs: 4_000 })
export const kafka = new Cluster({ bootstrapServers: KAFKA })
await new Admin(kafka).createTopics([
  { name: 'orders', partitions: 3 },
  { name: 'invoices', partitions: 3 },
])
const services = new ServiceDirectory(zk, '/services')

/** Serves HTTP on a free port, and registers the service for discovery, so that `ask` finds it. */
export async function serve(
  name: string,
  answer: (request: IncomingMessage) => Promise<unknown>,
): Promise<void> {
  const server = createServer(async (request, response) => {
    try {
      response.end(JSON.stringify(await answer(request)))
    } catch (error) {
      response.writeHead(500).end(String(error))
    }
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { address, port } = server.address() as AddressInfo
  await services.register({ name, address, port })
  console.log(`${name} ${process.pid} is at http://${address}:${port}`)
}

/** Sends a request to any running instance of a service. A killed instance stays registered for a few seconds, so this retries. */
export async function ask<T>(name: string, path: string, body?: unknown): Promise<T> {
  for (;;) {
    const { address, port } = await services.find(name)
    const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
    const response = await fetch(`http://${address}:${port}${path}`, request).catch(() => null)
    if (response?.ok) return (await response.json()) as T
  }
}

// Deregisters and leaves the election immediately, without waiting for the session to expire.
process.once('SIGTERM', () => zk.close().then(() => process.exit()))
