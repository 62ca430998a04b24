import { type Deadline, deadlineNames, signalOf, withDeadline } from '../abortable.ts'
import { checkName, checkNumber, checkPath, describe } from '../arguments.ts'
import { warnOfUnknownOptions } from '../option-names.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { isBookkeeping } from './bookkeeping.ts'
import { Presence } from './presence.ts'
import { enabledInstances, encodeInstance, type ServiceInstance } from './service-entries.ts'
import { ServiceProvider } from './service-provider.ts'
import { followChildTexts } from './watched-children.ts'
import { namesBelow, uniqueId } from './znodes.ts'

const registrationFields = { name: true, id: true, address: true, port: true, payload: true, enabled: true }

/**
 * Service discovery: a directory of services and their addresses. Compatible with Curator's
 * `ServiceDiscovery`.
 *
 * The option `payloadClass` controls how Java applications see an object payload:
 * - By default, they receive a `Map`.
 * - With a fully qualified class name, they receive an instance of that class.
 * - With `null`, no class is stored, so Java may fail to read the payload. Use `null` only if the first
 *   release of this client must read array payloads.
 *
 * @example
 * const services = new ServiceDirectory(zk, '/services')
 * await using registration = await services.register({ name: 'billing', address: '10.0.0.7', port: 8080 })
 * const { address, port } = await services.find('billing', { timeoutMs: 5_000 })
 */
export class ServiceDirectory<Payload = unknown> {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #payloadClass: string | null | undefined

  constructor(zk: ZooKeeper, path: string, options: { payloadClass?: string | null } = {}) {
    // An empty path is accepted, and means the root znode.
    if (path !== '') checkPath(path)
    warnOfUnknownOptions(zk.runtime.log, 'ServiceDirectory', options, { payloadClass: true })
    if (options.payloadClass !== undefined && options.payloadClass !== null)
      checkName(options.payloadClass, 'the option payloadClass')
    this.#zk = zk
    this.#path = path || '/'
    this.#payloadClass = options.payloadClass
  }

  /**
   * Registers an instance until the returned `Presence` is closed or this process exits. If another process
   * has registered the same id, as in a rolling update, this process takes the id over. An instance with
   * `enabled: false` is hidden from clients.
   *
   * @example await using entry = await services.register({ name: 'billing', address: '10.0.0.7', port: 80 })
   */
  async register(
    service: Pick<ServiceInstance<Payload>, 'name' | 'address' | 'port'> &
      Partial<ServiceInstance<Payload>> & { enabled?: boolean },
  ): Promise<Presence> {
    const { log, clock } = this.#zk.runtime
    warnOfUnknownOptions(log, 'register', service, registrationFields)
    const { name, id = uniqueId(this.#zk), address, port, payload = null, enabled = true } = service
    const parent = this.#pathOf(name)
    checkName(id, 'the id of an instance')
    if (typeof address !== 'string' || !Number.isInteger(Number(port)))
      log.warnOnce(
        `${name} is registered with an invalid address or port (address: ${describe(address)}, port: ${describe(port)})`,
      )
    const extras = { enabled, payloadClass: this.#payloadClass, nowMs: clock.wallMs() }
    const entry = encodeInstance({ name, id, address, port, payload }, extras)
    return await Presence.create(this.#zk, childPath(parent, id), entry)
  }

  /**
   * Returns the enabled instances of a service in turn (round robin), and waits if there is none. After the
   * first call it answers from a cache, also while ZooKeeper is down.
   *
   * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
   * @example const { address, port } = await services.find('billing', { timeoutMs: 5_000 })
   */
  async find(name: string, options: Deadline = {}): Promise<ServiceInstance<Payload>> {
    const zk = this.#zk
    const limits = { signal: signalOf(zk, 'find', options, deadlineNames), timeoutMs: options.timeoutMs }
    return await withDeadline(zk, `an instance in ${this.#pathOf(name)}`, limits, async signal => {
      signal?.throwIfAborted()
      const next = () => ServiceProvider.of(zk, this.#pathOf(name)).next(signal)
      const cached = await next()
      if (cached !== null) return cached as ServiceInstance<Payload>
      for await (const instances of this.follow(name, signal && { signal })) {
        const found = instances.length > 0 ? await next() : null
        if (found !== null) return found as ServiceInstance<Payload>
      }
      signal?.throwIfAborted()
      throw new Error(`no instance of ${name} was found before the client was closed`)
    })
  }

  /**
   * Reports that a call to an instance has failed. `find` avoids that instance for `pauseMs`, 30 s by default,
   * unless all instances have failed.
   *
   * @example services.noteError(await services.find('billing'))
   */
  noteError(
    { name, id }: Pick<ServiceInstance, 'name' | 'id'>,
    { pauseMs = 30_000 }: { pauseMs?: number } = {},
  ): void {
    checkNumber(pauseMs, 0, 'the option pauseMs')
    ServiceProvider.pause(this.#zk, this.#pathOf(name), id, pauseMs)
  }

  /**
   * Yields the enabled instances of a service, now and whenever an instance starts, changes or stops.
   *
   * @example for await (const instances of services.follow('billing')) console.log(instances)
   */
  async *follow(
    name: string,
    options: { signal?: AbortSignal } = {},
  ): AsyncGenerator<ServiceInstance<Payload>[], void, void> {
    const path = this.#pathOf(name)
    for await (const entries of followChildTexts(this.#zk, path, signalOf(this.#zk, 'follow', options)))
      yield enabledInstances<Payload>(path, entries, this.#zk.runtime.log)
  }

  /**
   * The names of all services. A service without running instances disappears from the list after a while.
   */
  async names(): Promise<string[]> {
    return (await namesBelow(this.#zk, this.#path)).filter(name => !isBookkeeping(name))
  }

  #pathOf(name: string): string {
    checkName(name, 'the name of a service')
    return childPath(this.#path, name)
  }
}
