import { ToolError } from '@vivarium/cli/internal'
import { errorCode, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { serverIdOf } from '../ensemble-record.ts'
import { problemOf, useZooKeeper } from './checks.ts'
import type { TaskContext } from './task.ts'

/** A server counts as down after this time. DNS may need 30 s to forget the old address of its pod. */
const downAfterMs = 60_000

/** The running ZooKeeper servers of a release. Server N runs in the pod with the ordinal N − 1. */
export class EnsembleMembers {
  readonly #context: TaskContext

  constructor(context: TaskContext) {
    this.#context = context
  }

  #hostOf(id: number): string {
    return this.#context.env.ZOOKEEPER_HOST!.replace('{ordinal}', String(id - 1))
  }

  /** Returns the `server.N` lines of an ensemble of this size. */
  linesFor(size: number): string[] {
    const ports = this.#context.env.ZOOKEEPER_PORTS
    return idsUpTo(size).map(id => `server.${id}=${this.#hostOf(id)}:${ports}`)
  }

  /** Returns why a server does not serve clients after `timeoutMs`, or null as soon as it does. */
  problemWith(id: number, timeoutMs = downAfterMs): Promise<string | null> {
    const check = () => useZooKeeper(this.#context, `${this.#hostOf(id)}:2181`)
    return problemOf(check, performance.now() + timeoutMs)
  }

  /** Throws unless all members serve clients. A change with a member down could lose the quorum. */
  async demandHealthy(size: number): Promise<void> {
    for (const id of idsUpTo(size)) {
      const problem = await this.problemWith(id)
      if (problem !== null)
        throw new ToolError(
          `The size of the ensemble cannot change while ${this.#hostOf(id)} is down: ${problem}. Fix: repair that server first, and keep zookeeper.replicas until then`,
        )
    }
  }

  /** Returns the number of members on which the ensemble has agreed. `atLeast` servers are known to exist. */
  async size(atLeast: number): Promise<number> {
    let size = 0
    await this.#retry('read the members of the ensemble', atLeast, async zk => {
      size = (await configurationOf(zk)).ids.length
    })
    return size
  }

  /** Adds or removes the last server. Does nothing if an interrupted attempt has already done so. */
  change(from: number, to: number, password: string): Promise<void> {
    return this.#retry(`change the ensemble from ${from} to ${to} servers`, Math.min(from, to), async zk => {
      const { ids, version } = await configurationOf(zk)
      if (ids.length === to) return
      if (ids.length !== from) throw new ToolError(`somebody else has changed it to ${ids.length} servers`)
      await zk.addAuth('digest', `reconfig:${password}`)
      await zk.reconfig({ members: this.linesFor(to).join(','), fromConfig: version }).catch(error => {
        const isDenied = error instanceof ZooKeeperError && error.code === errorCode.NOAUTH
        throw isDenied
          ? new ToolError('the leader has started with another password than its Secret holds')
          : error
      })
    })
  }

  async #retry(goal: string, servers: number, use: (zk: ZooKeeper) => Promise<void>): Promise<void> {
    const addresses = idsUpTo(servers).map(id => `${this.#hostOf(id)}:2181`)
    const attempt = async () => {
      await using zk = await this.#context.connectZooKeeper(addresses.join(','))
      await use(zk)
    }
    const problem = await problemOf(attempt, performance.now() + downAfterMs)
    if (problem !== null)
      throw new ToolError(
        `Could not ${goal}: ${problem}. Fix: see the logs of the ZooKeeper pods, and repeat the change`,
      )
  }
}

async function configurationOf(zk: ZooKeeper): Promise<{ ids: number[]; version: bigint }> {
  await zk.sync('/')
  const text = String((await zk.getData('/zookeeper/config')).data)
  const voters = text.split('\n').filter(line => line.includes(':participant'))
  const ids = voters.map(serverIdOf)
  const isPlain = !/:observer|^group\./m.test(text) && ids.join() === idsUpTo(ids.length).join()
  if (!isPlain)
    throw new ToolError(`it has other members than the chart has created: ${text.replaceAll('\n', ' ')}`)
  return { ids, version: BigInt(`0x${/^version=(\w+)$/m.exec(text)?.[1] ?? 0}`) }
}

function idsUpTo(size: number): number[] {
  return Array.from({ length: size }, (_, index) => index + 1)
}
