import { randomUUID } from 'node:crypto'
import { follow } from '../follow.ts'
import { persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { Presence } from './presence.ts'
import { namesBelow } from './queue-nodes.ts'
import { watchedChildren } from './watched-children.ts'

/** A running instance of a service. */
export interface ServiceInstance<Payload = unknown> {
  name: string
  /** Identifies this instance among those of the service. Default: random. */
  id: string
  address: string
  port: number
  /** Anything that JSON can hold, for example a version. */
  payload: Payload | null
}

/**
 * Service discovery: a directory of services and their addresses.
 *
 *     const services = new ServiceDirectory(zk, '/services')
 *     await using registration = await services.register({ name: 'billing', address: '10.0.0.7', port: 8080 })
 *     const { address, port } = await services.find('billing')
 *
 * Compatible with Curator's `ServiceDiscovery`.
 */
export class ServiceDirectory<Payload = unknown> {
  readonly #zk: ZooKeeper
  readonly #path: string

  constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk
    this.#path = path
  }

  /** Registers a service until the returned `Presence` is closed or this process exits. */
  register(
    service: Pick<ServiceInstance<Payload>, 'name' | 'address' | 'port'> & Partial<ServiceInstance<Payload>>,
  ): Promise<Presence> {
    const { name, id = randomUUID(), address, port, payload = null } = service
    const entry = {
      name,
      id,
      address,
      port,
      sslPort: null,
      payload,
      registrationTimeUTC: Date.now(),
      serviceType: 'DYNAMIC',
      uriSpec: null,
    }
    return Presence.create(this.#zk, `${this.#path}/${name}/${id}`, JSON.stringify(entry))
  }

  /** One of the running instances, chosen at random. Waits until there is one. */
  async find(name: string, options: { signal?: AbortSignal } = {}): Promise<ServiceInstance<Payload>> {
    for await (const instances of this.follow(name, options)) {
      const instance = instances[Math.floor(Math.random() * instances.length)]
      if (instance !== undefined) return instance
    }
    options.signal?.throwIfAborted()
    throw new Error(`no instance of ${name} was found before the client was closed`)
  }

  /**
   * Yields all instances of a service, and again whenever one starts or stops.
   *
   *     for await (const instances of services.follow('billing')) balancer.use(instances)
   */
  follow(
    name: string,
    options: { signal?: AbortSignal } = {},
  ): AsyncGenerator<ServiceInstance<Payload>[], void, void> {
    const read = async (changed: () => void) => {
      const entries = await watchedChildren(this.#zk, `${this.#path}/${name}`, changed)
      return [...entries.values()].map(text => instanceOf<Payload>(text))
    }
    return follow(this.#zk, read, options.signal)
  }

  /** The names of all services. A service without running instances disappears from the list after a while. */
  names(): Promise<string[]> {
    return persist(this.#zk, () => namesBelow(this.#zk, this.#path))
  }
}

function instanceOf<Payload>(text: string): ServiceInstance<Payload> {
  const { name, id, address, port, sslPort, payload } = JSON.parse(text)
  // Curator stores the Java class of a payload in it.
  if (typeof payload === 'object' && payload !== null) delete payload['@class']
  return { name, id, address, port: port ?? sslPort, payload: payload ?? null }
}
