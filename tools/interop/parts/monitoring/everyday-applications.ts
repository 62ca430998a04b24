import { setTimeout as delay } from 'node:timers/promises'
import { parseConnectString, ZooKeeper } from '@vivarium/zookeeper-client'
import { permission } from '@vivarium/zookeeper-protocol'
import { until } from '../../../../packages/test-support/src/until.ts'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'

const ephemeralSequential = 3
/** Sessions expire in real time, while the monitor's simulated time stands still. */
const killedTimeoutMs = 4_000

/** Ordinary applications of ZooKeeper: service discovery, a configuration, a lock and a batch job. */
export class EverydayApplications implements AsyncDisposable {
  readonly #connect: string
  #sessions: ZooKeeper[] = []
  #services: ZooKeeper[] = []
  #workers: ZooKeeper[] = []

  constructor(connect: string) {
    this.#connect = connect
  }

  async #register(parent: string): Promise<ZooKeeper> {
    const session = new ZooKeeper({ connect: this.#connect, logger: false, sessionTimeoutMs: 40_000 })
    this.#sessions.push(session)
    await session.createRecursive(parent)
    await session.create(`${parent}/member-`, 'host:8080', { mode: 'ephemeral-sequential' })
    return session
  }

  /** Does the work of five seconds. */
  async work(tick: number): Promise<void> {
    if (this.#services.length < 3) this.#services.push(await this.#register('/services/shop'))
    const [service] = this.#services as [ZooKeeper]
    await service.getChildren('/services/shop', { watch() {} })
    await service.createRecursive('/locks/stock')
    const lock = await service.create('/locks/stock/lock-', '', { mode: 'ephemeral-sequential' })
    await service.setData('/services/shop', Buffer.alloc(tick % 12 === 0 ? 200_000 : 100))
    await service.getData('/services/shop')
    await service.delete(lock.path)
    // A deployment replaces one instance after the other.
    if (tick % 20 === 0) await this.#services.shift()!.close()
    // Twelve workers hold most of the ephemeral znodes for two minutes, and then close their sessions.
    if (tick % 50 === 1)
      this.#workers = await Promise.all(Array.from({ length: 12 }, () => this.#register('/jobs/nightly')))
    if (tick % 50 === 25) await Promise.all(this.#workers.map(worker => worker.close()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#sessions.splice(0).map(session => session.close()))
  }
}

/** Applications that are careless, but harm nobody. None of them has a shutdown hook. */
export class UntidyApplications implements AsyncDisposable {
  readonly #session: ZooKeeper
  readonly #port: number
  #instances: WireClient[] = []

  constructor(address: string) {
    this.#session = new ZooKeeper({ connect: address, logger: false, sessionTimeoutMs: 40_000 })
    this.#port = parseConnectString(address).hosts[0]!.port
  }

  /** Does the work of five seconds. */
  async work(tick: number): Promise<void> {
    if (tick === 1) {
      await this.#session.createRecursive('/services/cart')
      await this.#session.createRecursive('/vault')
      await this.#protectVault()
    }
    // One application looks for an optional znode, and another is denied a znode that it has never had.
    await Promise.allSettled([
      this.#session.getData('/features/beta'),
      tick % 3 === 0 && this.#session.getData('/vault/key'),
    ])
    if (tick === 20) await this.#redeploy()
  }

  async #protectVault(): Promise<void> {
    const acl = [{ perms: permission.ALL, id: { scheme: 'ip', id: '192.0.2.1' } }]
    if ((await this.#session.getChildren('/vault')).children.length === 0)
      await this.#session.create('/vault/key', '', { acl })
  }

  #startInstances(timeoutMs: number): Promise<WireClient[]> {
    const start = async () => {
      const instance = await WireClient.connect(this.#port, { timeoutMs })
      await instance.create('/services/cart/instance-', 'host:8080', ephemeralSequential)
      return instance
    }
    return Promise.all(Array.from({ length: 12 }, start))
  }

  /** Kills twelve instances and some scripts, starts new instances, and waits until the old sessions have expired. */
  async #redeploy(): Promise<void> {
    const scripts = Array.from({ length: 4 }, () =>
      WireClient.connect(this.#port, { timeoutMs: killedTimeoutMs }),
    )
    const killed = [...(await Promise.all(scripts)), ...(await this.#startInstances(killedTimeoutMs))]
    for (const { socket } of killed) socket.destroy()
    await delay(killedTimeoutMs / 2)
    this.#instances = await this.#startInstances(3_600_000)
    await until(async () => (await this.#session.getChildren('/services/cart')).children.length === 12)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#session.close(), ...this.#instances.map(instance => instance.closeSession())])
  }
}
