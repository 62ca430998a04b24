import { LogFeed, nodeLogFiles, secretNetwork } from '@vivarium/log-feed'
import type { Address } from '@vivarium/platform'
import { nodeClock as clock } from '@vivarium/platform/node'
import { until } from '../../test-support/src/until.ts'
import { LogFollower, type Position } from '../src/collect/log-files/log-follower.ts'
import { RemoteLog } from '../src/collect/log-files/remote-log.ts'
import { LineParser } from '../src/parse/line-parser.ts'

const network = secretNetwork([])

export const routes = ['a local file', 'an agent'] as const

/** How the log is read. An `Address` is the address of an agent that the test runs itself. */
type Route = (typeof routes)[number] | Address

/** Reads a log whose entries each end in a number, as the monitor does: from the disk, or through a feed. */
export class FollowedLog implements AsyncDisposable {
  /** The numbers of the entries, in the order of their arrival. */
  readonly seen: number[] = []
  readonly gaps: string[] = []
  readonly notes: string[] = []
  readonly #path: string
  readonly #route: Route
  #parts = new AsyncDisposableStack()
  #follower: LogFollower | null = null
  #position: Position | null = null

  constructor(path: string, route: Route) {
    this.#path = path
    this.#route = route
  }

  /** Starts the follower, and the feed if there is one. After `stop`, it continues behind the last entry. */
  async start(): Promise<void> {
    const route = this.#route
    const source =
      route === 'a local file'
        ? { path: this.#path, files: nodeLogFiles }
        : await this.#connect(route === 'an agent' ? await this.#serve() : route)
    const follower = new LogFollower({
      ...source,
      parser: new LineParser({ nowMs: clock.wallMs }),
      position: this.#position,
      onGap: gap => this.gaps.push(gap),
      onNote: note => this.notes.push(note),
    })
    this.#follower = follower
    this.#parts.defer(() => follower.close())
    await this.catchUp()
  }

  async stop(): Promise<void> {
    await this.#parts.disposeAsync()
    this.#parts = new AsyncDisposableStack()
  }

  async catchUp(): Promise<void> {
    for (let isCaughtUp = false; !isCaughtUp; ) {
      const polled = await this.#follower!.poll()
      isCaughtUp = polled.isCaughtUp
      const { file = '', entries = [] } = polled.batch ?? {}
      for (const { head, offset } of entries) {
        if (this.#position?.file === file && this.#position.offset === offset) continue
        this.#position = { file, offset }
        this.seen.push(Number(/ - (\d+)$/.exec(head)?.[1]))
      }
    }
  }

  async readUpTo(last: number): Promise<number[]> {
    await until(
      async () => {
        await this.catchUp()
        return this.seen.at(-1) === last
      },
      () =>
        `${this.seen.length} entries have arrived, the last ones ${this.seen.slice(-5)}; gaps: ${this.gaps}`,
    )
    return this.seen
  }

  async #serve(): Promise<Address> {
    const feed = new LogFeed(new Map([['zookeeper', { path: this.#path, files: nodeLogFiles }]]), {
      clock,
      network,
    })
    const listener = await feed.listen({ host: '127.0.0.1', port: 0 })
    this.#parts.defer(() => listener.close())
    return listener.address
  }

  async #connect(address: Address): Promise<{ path: string; files: RemoteLog }> {
    const files = new RemoteLog('zk', address, 'zookeeper', { clock, network })
    const stopping = new AbortController()
    const following = files.follow(stopping.signal)
    this.#parts.defer(async () => {
      stopping.abort()
      await following
    })
    await until(() => files.problem === null)
    return { path: 'zk', files }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}
