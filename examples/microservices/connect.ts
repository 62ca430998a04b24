import { setTimeout as sleep } from 'node:timers/promises'
import { Admin, Cluster } from 'vivarium/kafka'
import { ZooKeeper } from 'vivarium/zookeeper'
import { ServiceDirectory } from 'vivarium/zookeeper/recipes'
import { type Handler, http, type Transport } from './http.ts'

export type Service = Awaited<ReturnType<typeof connect>>

/** Connects to the cluster of `npm start`, unless the environment names another one. */
export async function connect(transport: Transport = http) {
  const { ZOOKEEPER = '127.0.0.1:2181', KAFKA = '127.0.0.1:9092' } = process.env
  const zk = await ZooKeeper.connect(ZOOKEEPER, { sessionTimeoutMs: 4_000 })
  // Deregisters and leaves the election immediately, without waiting for the session to expire.
  process.once('SIGTERM', () => zk.close().then(() => process.exit()))
  const kafka = new Cluster({ bootstrapServers: KAFKA })
  await new Admin(kafka).createTopics([
    { name: 'orders', partitions: 3 },
    { name: 'invoices', partitions: 3 },
  ])
  const services = new ServiceDirectory(zk, '/services')

  /** Serves requests, and registers the service for discovery, so that `ask` finds it. */
  async function serve(name: string, handler: Handler): Promise<void> {
    const [address, port] = ['127.0.0.1', await transport.listen(handler)]
    await services.register({ name, address, port })
    console.log(`${name} ${process.pid} is at http://${address}:${port}`)
  }

  /** Sends a request to any running instance of a service. A killed instance stays registered for a few seconds, so this retries. */
  async function ask<T>(name: string, path: string, body?: unknown): Promise<T> {
    for (;;) {
      const { address, port } = await services.find(name)
      try {
        return (await transport.request(address, port, path, body)) as T
      } catch {
        await sleep(100)
      }
    }
  }

  return { zk, kafka, serve, ask }
}
