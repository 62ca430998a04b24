/** Reads who does what from the servers. The dashboard and `vivarium top` use this module, too. */

import { tryParseJson } from '@vivarium/platform/internal/base'
import {
  errorCode,
  parseConnectString,
  ZooKeeper,
  ZooKeeperError,
  type ZooKeeperOptions,
} from '@vivarium/zookeeper-client'
import { type Activity, type ActivityReport, activityReport, type Owner } from '../../records/activity.ts'
import { type Asking, CommandActivity } from './command-activity.ts'
import { type EndsPage, endsPage } from './ended-sessions.ts'
import { mergeActivity, noActivity } from './merge-activity.ts'

const activityPath = '/zookeeper/activity'
const connectTimeoutMs = 3_000
/** A session that nobody has used for this long is closed. */
const idleMs = 30_000

export const lacksCounts =
  'Only Vivarium’s servers count the traffic of paths, watches and the sizes of subtrees.'

/** Reads the report of the session's server. Returns null for one of Apache's servers. */
export async function readReport(session: ZooKeeper, path: string = activityPath): Promise<Activity | null> {
  try {
    const { data } = activityReport.safeParse(tryParseJson(String(await readVirtual(session, path))))
    if (data === undefined)
      return { ...noActivity, missing: [`${activityPath} is not a report of a server.`] }
    return { ...data, known: Object.keys(data) as (keyof ActivityReport)[], missing: [] }
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error
    if (error.code === errorCode.NONODE) return null
    if (error.code !== errorCode.NOAUTH) throw error
    return {
      ...noActivity,
      missing: ['Clients and paths are unknown without the permission to read / and /zookeeper.'],
    }
  }
}

/** Reads the sessions that have ended after a zxid. Returns null if the server does not tell them. */
export async function readEnds(session: ZooKeeper, zxid: bigint): Promise<EndsPage | null> {
  try {
    const data = await readVirtual(session, `${activityPath}/ends-after-0x${zxid.toString(16)}`)
    return endsPage.safeParse(tryParseJson(String(data))).data ?? null
  } catch (error) {
    const isUntold =
      error instanceof ZooKeeperError && (error.code === errorCode.NONODE || error.code === errorCode.NOAUTH)
    if (isUntold) return null
    throw error
  }
}

/** Reads a virtual znode, even if a client has stored a real znode at its path. */
async function readVirtual(session: ZooKeeper, path: string): Promise<Uint8Array | null> {
  try {
    const { data, stat } = await session.getData(path)
    // No transaction has created a virtual znode.
    if (stat.czxid === 0n) return data
  } catch (error) {
    if (!(error instanceof ZooKeeperError) || error.code !== errorCode.NOAUTH) throw error
  }
  return (await session.getData(`${path}/virtual-${crypto.randomUUID()}`)).data
}

/** Asks every server of an ensemble, each through a session of its own, which stays open while it is used. */
export class ActivityReader implements AsyncDisposable {
  readonly #options: Omit<ZooKeeperOptions, 'connect'> & Asking
  readonly #servers: { address: string; commands: CommandActivity; session: ZooKeeper | null }[]
  #idle: { cancel(): void } | null = null

  constructor(addresses: readonly string[], options: Omit<ZooKeeperOptions, 'connect'> & Asking) {
    this.#options = options
    this.#servers = addresses.map(address => ({
      address,
      commands: new CommandActivity(parseConnectString(address).hosts[0]!, options),
      session: null,
    }))
  }

  read(): Promise<Activity> {
    return this.#askAll(activityPath)
  }

  /** Returns the client of a session. */
  async ownerOf(path: string, session: string): Promise<Owner> {
    const { sessions } = await this.#askAll(`${activityPath}/${session}`)
    const listed = this.#servers.map(({ commands }) => commands.clientOf(session)).find(Boolean) ?? null
    const {
      client = listed,
      user = null,
      isConnected = listed !== null,
    } = sessions.find(({ id }) => id === session) ?? {}
    return { path, session, client, user, isConnected }
  }

  /**
   * Returns the owner of an ephemeral znode. For any other znode, returns the owner of its ephemeral child
   * with the lowest sequence number, which holds the lock or leads the election. null if there is neither.
   */
  async holderOf(path: string, tree: ZooKeeper): Promise<Owner | null> {
    const ownerAt = async (candidate: string) => {
      const owner = (await tree.exists(candidate))?.ephemeralOwner ?? 0n
      return owner === 0n ? null : this.ownerOf(candidate, `0x${BigInt.asUintN(64, owner).toString(16)}`)
    }
    const own = await ownerAt(path)
    if (own !== null) return own
    let first: string | undefined
    for await (const names of tree.childrenPages(path))
      for (const name of names)
        if (/\d{10}$/.test(name) && (first === undefined || name.slice(-10) < first.slice(-10))) first = name
    return first === undefined ? null : ownerAt(`${path === '/' ? '' : path}/${first}`)
  }

  async #askAll(path: string): Promise<Activity> {
    this.#idle?.cancel()
    this.#idle = this.#options.clock.after(idleMs, () => void this.close())
    const reports = this.#servers.map(async server => {
      if (server.session === null || !['connecting', 'connected'].includes(server.session.state))
        server.session = new ZooKeeper({ logger: false, ...this.#options, connect: server.address })
      const { session, commands, address } = server
      try {
        await session.connected(connectTimeoutMs)
        const report = await readReport(session, path)
        if (report !== null) return report
        const listed = await commands.read()
        return { ...listed, missing: [...listed.missing, lacksCounts] }
      } catch (error) {
        if (!(error instanceof ZooKeeperError)) throw error
        // A server that has lost data would refuse this session forever, and log that it does.
        server.session = null
        void session.close()
        return { ...noActivity, missing: [`The clients of ${address} are unknown: ${error.message}.`] }
      }
    })
    return mergeActivity(await Promise.all(reports))
  }

  async close(): Promise<void> {
    this.#idle?.cancel()
    await Promise.all(this.#servers.map(({ session }) => session?.close()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
