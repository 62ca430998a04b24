import { randomUUID } from 'node:crypto'
import { ChannelClient, parseChannelAddress, serveChannel } from '@vivarium/log-feed'
import { background, ConfigError, type Listener, sleep } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { MonitorConfig } from '../config.ts'
import type { Silence } from '../records.ts'
import type { MonitorWorld } from '../world.ts'
import { Role, type Standing, silenceMs } from './role.ts'

/**
 * The interface through which `Pair` controls its monitor. `T` is the state that the standby needs in order
 * to take over.
 */
export interface PairMember<T> {
  report(): Pick<Standing, 'reach' | 'isUndelivering'> & Pick<Message<T>, 'problems' | 'silences'>
  /**
   * The version of the shared state. A new version causes the state to be sent to the standby immediately.
   */
  readonly version: string
  share(): T
  mirror(shared: T): void
  setSilence(key: string, silence: Silence): void
  setActive(isActive: boolean): void
  /**
   * Called on the active monitor when its peer reappears on standby. Both monitors may have been active in
   * the meantime.
   */
  onRejoined(): void
}

/**
 * A message between the two monitors. Requests and responses carry the same fields, so the pair works even if
 * only one of the monitors can open a connection to the other.
 */
interface Message<T> extends Standing {
  protocol: typeof protocol
  cluster: string
  /**
   * A sequence number, with which the recipient detects outdated messages. The monitors use two connections,
   * so messages can arrive out of order.
   */
  sequence: number
  /** The problems that would keep the sender from taking over, keyed by the affected component. */
  problems: [string, string][]
  /** The silences that the dashboard has sent to a monitor directly, instead of through Kafka. */
  silences: [string, Silence][]
  /** Acknowledges the latest version of the shared state that this message's sender has received. */
  holds: string | null
  shared?: { version: string; state: T }
}

interface Link {
  address: string
  client: ChannelClient
  /** Whether the address turned out to be this monitor's own. */
  isOwn: boolean
  error: string
}

const protocol = 1
const tickMs = 250
/** The interval between messages while a monitor's state does not change. */
const heartbeatMs = 1_000
const maxMessageBytes = 32 * 2 ** 20
const ownAddressMs = 10_000

/**
 * Runs this monitor as half of an active/standby pair. Both monitors watch the cluster, but only the active
 * monitor evaluates rules, sends notifications and publishes records.
 */
export class Pair<T> {
  readonly role: Role
  readonly #config: MonitorConfig
  readonly #world: MonitorWorld
  readonly #member: PairMember<T>
  readonly #id: string
  readonly #stopping = new AbortController()
  readonly #links: Link[]
  #listener: Listener | null = null
  #sequence = 0
  #last: Message<T> | null = null
  #holds: string | null = null
  #isActive: boolean | null = null
  #hasGreeted = false
  /** The process id and term that the peer had when it was last seen on standby. */
  #standby = ''

  constructor(config: MonitorConfig, world: MonitorWorld, member: PairMember<T>, saved?: Role['state']) {
    this.role = new Role(saved)
    this.#config = config
    this.#world = { ...world, network: world.secretNetwork ?? world.network }
    this.#member = member
    this.#id = world.random?.bytes(12).toString('hex') ?? randomUUID()
    this.#links = config.pair!.addresses.map(address => {
      const client = new ChannelClient(parseChannelAddress(address)!, this.#world)
      return { address, client, isOwn: false, error: `${address} has not responded` }
    })
  }

  /** The reason why the peer monitor would be unable to take over, or null if the peer is ready. */
  get problem(): string | null {
    // Ignore a problem that both monitors have, because a separate alert reports it.
    const own = new Map(this.#member.report().problems)
    if (this.role.hasPeer(this.#world.clock.monotonicMs()))
      return this.#last?.problems.find(([part]) => !own.has(part))?.[1] ?? null
    const errors = this.#links.flatMap(({ isOwn, error }) => (isOwn ? [] : error))
    return errors.join('; ') || 'pair.addresses names only this monitor'
  }

  /**
   * Starts listening and contacts the peer. Resolves once this monitor has become either active or standby.
   */
  async greet(): Promise<void> {
    await this.#listen().catch((error: Error) => {
      const fix = 'choose a free port on this machine'
      throw new ConfigError({
        key: 'pair.listen',
        value: this.#config.pair!.listen,
        problem: `cannot be used: ${error.message}`,
        fix,
        isTransient: true,
      })
    })
    await this.sync()
    this.#hasGreeted = true
    this.#decide()
  }

  start(fail: (error: Error) => void): void {
    const { clock } = this.#world
    const { signal } = this.#stopping
    const timer = clock.every(tickMs, () => this.#decide())
    signal.addEventListener('abort', () => timer.cancel())
    const exchangeWith = async (link: Link) => {
      for (let sentMs = 0; !signal.aborted; await sleep(clock, tickMs, signal)) {
        const hasNews = !link.isOwn && this.#isBehind && this.role.hasPeer(clock.monotonicMs())
        // Retry this monitor's own address occasionally, too, because DNS may later point that name to the
        // peer.
        if (!hasNews && clock.monotonicMs() - sentMs < (link.isOwn ? ownAddressMs : heartbeatMs)) continue
        sentMs = clock.monotonicMs()
        await this.#exchange(link)
      }
    }
    for (const link of this.#links) background(exchangeWith(link), fail)
  }

  /** Gives the standby the current state. Never rejects. */
  async sync(): Promise<void> {
    const isNeeded =
      !this.#hasGreeted || (this.#isBehind && this.role.hasPeer(this.#world.clock.monotonicMs()))
    if (isNeeded) await Promise.all(this.#links.flatMap(link => (link.isOwn ? [] : this.#exchange(link))))
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    for (const { client } of this.#links) client.close()
    await this.#listener?.close()
  }

  get #isBehind(): boolean {
    return this.role.isActive && this.#last?.holds !== this.#version
  }

  get #version(): string {
    return `${this.#id} ${this.role.term} ${this.#member.version}`
  }

  async #listen(): Promise<void> {
    const address = parseChannelAddress(this.#config.pair!.listen)!
    this.#listener = await serveChannel(this.#world, address, maxMessageBytes, () => async request => {
      this.#hear(request as Message<T>)
      return { value: this.#message() }
    })
  }

  async #exchange(link: Link): Promise<void> {
    try {
      const { value } = await link.client.ask<Message<T>>(this.#message(), silenceMs)
      link.isOwn = value?.id === this.#id
      this.#hear(value)
    } catch (error) {
      reportIfBug(error)
      const { message, code } = error as NodeJS.ErrnoException
      link.error = message || `no connection to ${link.address}: ${code}`
    }
  }

  #message(): Message<T> {
    const { term, isActive } = this.role
    return {
      protocol,
      cluster: this.#config.cluster,
      id: this.#id,
      sequence: ++this.#sequence,
      term,
      isActive,
      ...this.#member.report(),
      holds: this.#holds,
      ...(this.#isBehind && { shared: { version: this.#version, state: this.#member.share() } }),
    }
  }

  #hear(message: Message<T>): void {
    if (message?.protocol !== protocol)
      throw new Error('the monitors speak different protocols; run the same release on both')
    if (message.cluster !== this.#config.cluster)
      throw new Error(`one monitor watches ${this.#config.cluster}, and the other ${message.cluster}`)
    const isStale = message.id === this.#last?.id && message.sequence < this.#last.sequence
    if (message.id === this.#id || isStale || this.#stopping.signal.aborted) return
    const { shared, ...last } = message
    this.#last = last
    this.role.hear(last, this.#world.clock.monotonicMs())
    for (const [key, silence] of message.silences) this.#member.setSilence(key, silence)
    if (this.#hasGreeted) this.#decide()
    if (this.role.isActive && !last.isActive) this.#noteStandby(`${last.id} ${last.term}`)
    if (shared === undefined || this.role.isActive) return
    this.#member.mirror(shared.state)
    this.#holds = shared.version
  }

  #noteStandby(standby: string): void {
    if (standby !== this.#standby) this.#member.onRejoined()
    this.#standby = standby
  }

  #decide(): void {
    const { clock, log } = this.#world
    const reason = this.role.decide({ id: this.#id, reach: this.#member.report().reach }, clock.monotonicMs())
    const { isActive } = this.role
    if (isActive === this.#isActive) return
    this.#isActive = isActive
    if (isActive) this.#holds = null
    log.info(
      `This monitor is ${isActive ? 'active' : 'on standby'}${reason === null ? '' : `, because ${reason}`}`,
    )
    this.#member.setActive(isActive)
  }
}
