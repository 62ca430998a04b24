/**
 * Tries a write on one ZooKeeper server, as a client would.
 *
 * Opening and closing a global session are logged writes that need no ACL and leave nothing behind. While the
 * session is open, the probe reads the server's report of its clients.
 *
 * Invariants:
 * - Only a server that keeps the probe waiting counts as stalled. A closed connection or a refused login does not.
 * - An attempt opens one connection, and refused attempts become rare, so the probe raises no alert itself.
 */
import type { Clock, Log, Network, Random } from '@vivarium/platform'
import { errorCode, openAcl, ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import type { ZooKeeperClientSettings } from '../../client-settings.ts'
import type { Activity } from '../../records/activity.ts'
import { probeSessionTimeoutMs } from '../../records/servers.ts'
import { readReport } from './read-activity.ts'

const canaryPath = '/vivarium-canary'
/** A connection that ends after this time was given up by the probe, rather than refused by the server. */
const hangMs = 3_000
const firstBackoffMs = 15_000
const maxBackoffMs = 3_600_000

export interface ProbeWorld {
  clock: Clock
  network: Network
  random?: Random | undefined
  log: Log
  access: ZooKeeperClientSettings | undefined
  writesZnode: boolean
}

export class WriteProbe {
  /** Upper bounds on the requests of all attempts, and on the sessions that they have left to expire. */
  requests = 0
  abandoned = 0
  /** Set once the server has turned out to keep sessions local, which are not written to the log. */
  hasLocalSessions = false
  /** Why the server does not admit the probe, and why the znode cannot be written. */
  refusal: string | null = null
  problem: string | null = null
  readonly #address: string
  readonly #world: ProbeWorld
  #waitingSinceMs: number | null = null
  #backoffMs = 0
  #notBeforeMs = 0

  constructor(address: string, world: ProbeWorld) {
    this.#address = address
    this.#world = world
  }

  /** For how long the server has completed no attempt; 0 if no attempt is overdue. */
  get waitingMs(): number {
    return this.#waitingSinceMs === null ? 0 : this.#world.clock.monotonicMs() - this.#waitingSinceMs
  }

  /** Call when the server does not serve, because it then owes no answer. */
  reset(): void {
    this.#waitingSinceMs = null
    if (this.#backoffMs <= firstBackoffMs) this.#notBeforeMs = 0
  }

  /**
   * Returns the server's report, which is null for Apache's servers, or undefined if the attempt has failed.
   * `readMore` gets the session if there is a report.
   */
  async attempt(
    signal: AbortSignal,
    readMore: (session: ZooKeeper) => Promise<void>,
  ): Promise<Activity | null | undefined> {
    const { clock, network, random, access, log } = this.#world
    const startMs = clock.monotonicMs()
    if (startMs < this.#notBeforeMs) return undefined
    this.#waitingSinceMs ??= startMs
    this.requests += this.#world.writesZnode || this.hasLocalSessions ? 8 : 5
    let isFirstDial = true
    const connect: Network['connect'] = (...args) => {
      if (!isFirstDial) {
        void session.close()
        return Promise.reject(new Error('the probe does not reconnect'))
      }
      isFirstDial = false
      return network.connect(...args)
    }
    const session: ZooKeeper = new ZooKeeper({
      ...access,
      connect: this.#address,
      sessionTimeoutMs: probeSessionTimeoutMs,
      logger: false,
      clock,
      network: { listen: (...args) => network.listen(...args), connect },
      ...(random && { random }),
    })
    const close = () => void session.close()
    signal.addEventListener('abort', close)
    try {
      await session.connected()
      const report = await readReport(session)
      if (report !== null) await readMore(session)
      await this.#write(session)
      await session.close()
      // The client also ends its session if the server does not confirm that in time.
      if (clock.monotonicMs() - startMs < hangMs) this.#waitingSinceMs = null
      this.#backoffMs = 0
      this.refusal = null
      return report
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      this.abandoned++
      close()
      const isLogin =
        error.code === errorCode.AUTHFAILED || error.code === errorCode.SESSIONCLOSEDREQUIRESASLAUTH
      if (signal.aborted || (!isLogin && clock.monotonicMs() - startMs >= hangMs)) return undefined
      this.#waitingSinceMs = null
      this.#backoffMs = isLogin ? maxBackoffMs : Math.min(maxBackoffMs, 4 * this.#backoffMs || firstBackoffMs)
      this.#notBeforeMs = startMs + this.#backoffMs
      // Every election closes the connections once.
      if (this.#backoffMs === firstBackoffMs) return undefined
      const reason = isLogin ? 'refuses the monitor’s login' : 'closes the monitor’s connections'
      const refusal = `ZooKeeper ${reason}, so writes are not probed: check "zookeeper" in monitor.json.`
      if (this.refusal !== refusal) log.warn(`${this.#address}: ${refusal}`)
      this.refusal = refusal
      return undefined
    } finally {
      signal.removeEventListener('abort', close)
    }
  }

  async #write(session: ZooKeeper): Promise<void> {
    const { writesZnode, clock } = this.#world
    const data = String(clock.wallMs())
    const create = (error: unknown) =>
      error instanceof ZooKeeperError && error.code === errorCode.NONODE
        ? session.create(canaryPath, data, { acl: openAcl })
        : Promise.reject(error)
    try {
      if (writesZnode) await session.setData(canaryPath, data).catch(create)
      // A multi goes through the log even if it changes nothing, or is denied.
      else if (this.hasLocalSessions) await session.multi([{ op: 'check', path: '/' }])
      this.problem = null
    } catch (error) {
      if (
        !(error instanceof ZooKeeperError) ||
        error.code === errorCode.CONNECTIONLOSS ||
        session.state !== 'connected'
      )
        throw error
      if (writesZnode && error.code !== errorCode.NODEEXISTS)
        this.problem = `The probe cannot write ${canaryPath}: ${error.message}`
    }
  }
}
