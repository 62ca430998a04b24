import { type Address, background, backoff, type Connection, type Log, sleep } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import type { Peer } from '../metadata/cluster-features.ts'
import { paths } from '../metadata/zookeeper-layout.ts'
import { loadSuspicion } from './stored-suspicion.ts'
import { afterRefusal, minObservers } from './verdicts.ts'

/** A broker that shuts down gracefully has usually removed its registration before the first attempt. */
const reconnecting = { initialMs: 25, maxMs: 1_000 }
/** Interval between probes while a decision is pending. */
const probeMs = 50
/** After this time, a suspicion that no second observer shares is checked less often. */
const urgentMs = 2_000
/** A connection that lasted this long shows that the broker was serving. */
const stableMs = 1_000

/**
 * Notices crashes of the other brokers. It holds an idle connection to each, which the operating system closes when that process
 * exits. If the next connection is refused, this broker acts as an observer (`verdicts.ts`).
 */
export class CrashDetector {
  readonly #broker: Broker
  readonly #watches = new Map<number, PeerWatch>()
  #isStopped = false

  constructor(broker: Broker) {
    this.#broker = broker
  }

  start(): void {
    this.#broker.features.onPeers = () => this.#update()
    this.#update()
  }

  stop(): void {
    this.#isStopped = true
    this.#update()
    this.#broker.failovers.clear()
  }

  #update(): void {
    const { features, settings } = this.#broker
    const peers = features.hasFastFailover && !this.#isStopped ? features.peers : new Map<number, Peer>()
    for (const [id, watch] of this.#watches) {
      if (peers.get(id)?.epoch === watch.peer.epoch) continue
      watch.stop()
      this.#watches.delete(id)
    }
    for (const [id, peer] of peers) {
      const address = peer.endpoints.find(({ listener }) => listener === settings.interBrokerListener)
      if (address !== undefined && !this.#watches.has(id))
        this.#watches.set(id, new PeerWatch(this.#broker, peer, address))
    }
  }
}

/** Watches one registration of another broker. */
class PeerWatch {
  readonly peer: Peer
  readonly #broker: Broker
  readonly #address: Address
  readonly #log: Log
  readonly #stopping = new AbortController()
  #connection: Connection | null = null
  /** The version of the stored suspicion, and when this broker first saw it. */
  #seen = { version: Number.NaN, sinceMs: 0 }
  #hasWarned = false

  constructor(broker: Broker, peer: Peer, { host, port }: Address) {
    this.peer = peer
    this.#broker = broker
    this.#address = { host, port }
    this.#log = broker.log.named('kafka.server.FastFailover')
    background(this.#run(), error => this.#log.error(`Stopped watching broker ${peer.id}`, error))
  }

  stop(): void {
    this.#stopping.abort()
    this.#connection?.destroy()
  }

  async #run(): Promise<void> {
    const { clock, failovers, features } = this.#broker
    const { signal } = this.#stopping
    for (let retries = 0; !signal.aborted; retries++) {
      const beganMs = clock.monotonicMs()
      const outcome = await this.#stayConnected()
      if (outcome === 'closed' && clock.monotonicMs() - beganMs >= stableMs) {
        retries = 0
        // The other peers and this broker are the possible observers.
        if (!signal.aborted && features.peers.size >= minObservers) failovers.add(this.peer.id)
      }
      const isUrgent = outcome === 'refused' && !signal.aborted && (await this.#report())
      await sleep(clock, isUrgent ? probeMs : backoff(reconnecting, retries), signal)
    }
  }

  /** Resolves when the connection has ended, or could not be opened. */
  async #stayConnected(): Promise<'closed' | 'refused' | 'unreachable'> {
    const { security, settings, failovers } = this.#broker
    const timeoutMs = settings.values['socket.connection.setup.timeout.ms']
    let connection: Connection
    try {
      connection = await security
        .networkFor(settings.interBrokerListener)
        .connect(this.#address, { timeoutMs })
    } catch (error) {
      // Replication and the controller report other failures, which prove nothing about the process.
      return isRefusal(error as Error) ? 'refused' : 'unreachable'
    }
    this.#connection = connection
    failovers.delete(this.peer.id)
    await new Promise(resolve => {
      connection.onClose = resolve
      if (this.#stopping.signal.aborted) connection.destroy()
    })
    return 'closed'
  }

  /** Takes this observer's next step. Resolves to whether a decision is pending. */
  async #report(): Promise<boolean> {
    try {
      const isUrgent = await this.#testify()
      this.#hasWarned = false
      return isUrgent
    } catch (error) {
      if (!this.#hasWarned && !this.#stopping.signal.aborted)
        this.#log.warn(
          `Cannot report that broker ${this.peer.id} refuses connections: ${(error as Error).message}`,
        )
      this.#hasWarned = true
      return false
    }
  }

  async #testify(): Promise<boolean> {
    const { id: observer, zookeeper, clock, controller } = this.#broker
    const { id, epoch: brokerEpoch } = this.peer
    // A request would wait for the connection, and the refusal would be out of date by then.
    if (!zookeeper.isConnected) return false
    // In this order, a suspicion of a newer registration is never overwritten.
    const { suspicion, version, replace } = await loadSuspicion(zookeeper, id)
    const registration = await zookeeper.exists(paths.broker(id))
    if (registration === null || Number(registration.czxid) !== brokerEpoch) return false
    const nowMs = clock.monotonicMs()
    if (version !== this.#seen.version) this.#seen = { version, sinceMs: nowMs }
    const unansweredMs = nowMs - this.#seen.sinceMs
    const next = afterRefusal(suspicion, { observer, brokerEpoch, unansweredMs })
    if (next !== null) {
      if (this.#stopping.signal.aborted || !(await replace(next))) return true
      this.#seen = { version: version + 1, sinceMs: clock.monotonicMs() }
      this.#log.info(
        next.state === 'fenced'
          ? `Fenced broker ${id}: it refuses connections from brokers ${next.observers.join(' and ')}, and does not respond through ZooKeeper`
          : `Broker ${id} refuses connections, and may have crashed`,
      )
    }
    const { state } = (next ?? suspicion)!
    if (state === 'fenced') controller.replaceIfHeldBy(registration.ephemeralOwner)
    return state === 'suspected' && (next !== null || unansweredMs < urgentMs)
  }
}

/** A host name with several addresses fails with the errors of all. */
function isRefusal(error: Error): boolean {
  if (error instanceof AggregateError) return error.errors.every(isRefusal)
  return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED'
}
