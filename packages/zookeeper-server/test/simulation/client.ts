import type { World } from '@vivarium/simulator'
import { ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import type { Operation, Sight } from './history.ts'

export const paths = ['/k0', '/k1', '/k2']

/** The ephemeral znodes of a large session, which appear and disappear together. */
const largeSessionSize = 30

let sessions = 0

/** A client that constantly reads and writes a few znodes, and records the replies. */
export class SimulatedClient {
  readonly operations: Operation[] = []
  /** Paths of acknowledged creates. */
  readonly created: string[] = []
  /** Paths of unanswered creates that the session did not see after it had reconnected. */
  readonly missed: string[] = []
  /**
   * Violated guarantees: a change that was read before its watch event, a write that replaced another
   * client's, a read out of order, or a part of a transaction.
   */
  readonly surprises: string[] = []
  readonly #world: World
  readonly #name: string
  readonly #connect: string
  readonly #hasLargeSessions: boolean
  #isStopped = false
  #writes = 0

  constructor(name: string, world: World, connect: string, hasLargeSessions = false) {
    this.#hasLargeSessions = hasLargeSessions
    this.#name = name
    this.#world = world
    this.#connect = connect
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Runs until it is stopped. Opens a new session after the old one has expired or its process has died. */
  async run(): Promise<void> {
    const { chance } = this.#world
    const machine = this.#world.machine(this.#name)
    while (!this.#isStopped) {
      const { clock, network, random } = machine.start()
      const session = ++sessions
      const zookeeper = new ZooKeeper({
        connect: this.#connect,
        sessionTimeoutMs: 3_000,
        network,
        clock,
        random,
      })
      // The zxid that each watched znode had when the watch was set.
      const watched = new Map<string, bigint>()
      await zookeeper.create('/alive/s-', null, { mode: 'ephemeral-sequential' }).catch(ifRefused)
      if (this.#hasLargeSessions) await this.#enlarge(zookeeper)
      while (!this.#isStopped && (zookeeper.state === 'connecting' || zookeeper.state === 'connected')) {
        await this.#operate(zookeeper, session, watched)
        await new Promise<void>(resolve => clock.after(chance.between(1, 60), resolve))
        if (chance.happens(this.#hasLargeSessions ? 0.03 : 0.005)) break
      }
      // Some clients close their session. The servers must notice the end of the others.
      if (chance.happens(0.5)) await zookeeper.close()
      machine.kill()
    }
  }

  async #enlarge(zookeeper: ZooKeeper): Promise<void> {
    const create = { op: 'create', path: '/large/n-', mode: 'ephemeral-sequential' } as const
    await zookeeper.multi(Array.from({ length: largeSessionSize }, () => create)).catch(ifRefused)
  }

  async #operate(zookeeper: ZooKeeper, session: number, watched: Map<string, bigint>): Promise<void> {
    const { chance } = this.#world
    const path = chance.pick(paths)
    const calledMs = this.#world.nowMs
    const note = (kind: Operation['kind'], sights: readonly Sight[]) => {
      this.operations.push({ session, kind, calledMs, returnedMs: this.#world.nowMs, sights })
      for (const { path: at, mzxid } of sights) {
        const watchedAt = watched.get(at)
        if (watchedAt !== undefined && mzxid > watchedAt)
          this.surprises.push(`${at} at 0x${mzxid.toString(16)}, watched since 0x${watchedAt.toString(16)}`)
      }
    }
    const value = `${this.#name}-${this.#writes++}`
    try {
      if (this.#hasLargeSessions) this.#checkWhole((await zookeeper.exists('/large'))?.numChildren ?? 0)
      switch (chance.below(10)) {
        case 0:
        case 1: {
          const { mzxid, version } = await zookeeper.setData(path, value)
          note('write', [{ path, value, mzxid, version }])
          break
        }
        case 2: {
          const both = paths.slice(0, 2)
          const results = await zookeeper.multi(
            both.map(at => ({ op: 'setData' as const, path: at, data: value })),
          )
          note(
            'write',
            results.map(({ stat }, i) => ({
              path: both[i]!,
              value,
              mzxid: stat!.mzxid,
              version: stat!.version,
            })),
          )
          break
        }
        case 3: {
          const before = await zookeeper.getData(path)
          const { mzxid, version } = await zookeeper.setData(path, value, before.stat.version)
          if (version !== before.stat.version + 1)
            this.surprises.push(`${path}: ${version} after ${before.stat.version}`)
          note('write', [{ path, value, mzxid, version }])
          break
        }
        case 4:
          note('read', [await this.#look(zookeeper, path)])
          break
        case 5:
          if (chance.happens(0.5)) {
            await zookeeper.sync(path)
            note('sync-read', [await this.#look(zookeeper, path)])
          } else {
            // Both are sent together, and answered in this order.
            const sent = [zookeeper.sync(path), zookeeper.setData(path, value)] as const
            const [, { mzxid, version }] = await Promise.all(sent)
            note('write', [{ path, value, mzxid, version }])
          }
          break
        case 6: {
          let isTold = false
          const watch = () => {
            isTold = true
            watched.delete(path)
          }
          const { stat } = await zookeeper.getData(path, { watch })
          if (!isTold) watched.set(path, stat.mzxid)
          break
        }
        case 7:
          await this.#createAndReconnect(zookeeper, `/made/${value}`)
          break
        case 8:
          await this.#readBetweenWrites(zookeeper, `/made/${value}`)
          break
        default:
          this.created.push(
            (await zookeeper.create('/made/n-', value, { mode: 'persistent-sequential' })).path,
          )
      }
    } catch (error) {
      ifRefused(error)
    }
  }

  /** Looks for its znode after a connection loss, without a sync, as Curator's lock does. */
  async #createAndReconnect(zookeeper: ZooKeeper, path: string): Promise<void> {
    const { chance, timeline } = this.#world
    const creating = zookeeper.create(path).then(() => true, ifRefused)
    if (chance.happens(0.2)) {
      await new Promise<void>(resolve => timeline.after(chance.between(0, 3), resolve))
      zookeeper.leaveServer('the simulation interrupts a write')
    }
    const exists = (await creating) || (await zookeeper.exists(path)) !== null
    if (exists) this.created.push(path)
    else this.missed.push(path)
  }

  /** Sends two reads between two writes, all at once. */
  async #readBetweenWrites(zookeeper: ZooKeeper, path: string): Promise<void> {
    const [, own, { children }] = await Promise.all([
      zookeeper.create(path),
      zookeeper.readAtomically([path]),
      zookeeper.getChildren('/large'),
      zookeeper.setData(path, 'later'),
    ])
    if (own !== null && own[0]?.stat.version !== 0) this.surprises.push(`${path} was read out of order`)
    this.#checkWhole(children.length)
  }

  #checkWhole(znodeCount: number): void {
    if (znodeCount % largeSessionSize !== 0) this.surprises.push(`${znodeCount} znodes of large sessions`)
  }

  async #look(zookeeper: ZooKeeper, path: string): Promise<Sight> {
    const { data, stat } = await zookeeper.getData(path)
    return { path, value: data?.toString() ?? null, mzxid: stat.mzxid, version: stat.version }
  }
}

/** The write was not acknowledged, so its result is unknown. */
function ifRefused(error: unknown): void {
  if (!(error instanceof ZooKeeperError)) throw error
}
