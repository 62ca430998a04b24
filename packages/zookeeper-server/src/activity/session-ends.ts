import { Fifo } from '@vivarium/platform'
import { keepNewest } from '@vivarium/platform/internal/base'
import { type Acl, parentOf, type TxnHeader } from '@vivarium/zookeeper-protocol'
import type { Database } from '../storage/database.ts'
import { EndHistory, type Origin } from './end-history.ts'

export interface SessionEnd {
  id: bigint
  /** The zxid of the end, which is the same on all servers. */
  zxid: bigint
  /** Known only to the server to which the client was connected. */
  client: string | null
  isExpired: boolean
  timeoutMs: number
  ephemerals: number
  /** Its oldest ephemeral znode, and the number of children that this znode's parent had. */
  path: string | null
  siblings: number
  /** The ACL of that znode. */
  acl: readonly Acl[]
  atMs: number
  /** Wall times, from the leader's clock. A sibling that was created after `successorAfterMs` can replace the znode. */
  endedAtMs: number
  successorAfterMs: number
  /** The ephemeral sibling that has taken the znode's place. */
  successor: { path: string; czxid: bigint; ctimeMs: number } | null
}

/** An ephemeral znode that its owner has given up in an orderly way, as at a deployment. Wall times. */
interface Withdrawal {
  folder: string
  ctimeMs: number
  atMs: number
}

const maxClients = 50_000
const maxLosses = 200
const maxOthers = 50
const maxWithdrawals = 2_000
/** A znode that has existed for less time was a lock rather than a registration. */
const minRegistrationMs = 3_000
/** A deployment may start an instance this long before it kills the old instance. */
const overlapMs = 2 * 60_000
/** One search for successors looks at no more znodes than this, so that it does not delay clients. */
const maxSearched = 10_000

/** Remembers the latest sessions that have expired, or have taken ephemeral znodes with them. */
export class SessionEnds {
  readonly history = new EndHistory()
  readonly #database: Database
  /** The client of each session that is or was connected to this server. */
  readonly #clients = new Map<bigint, Origin>()
  /** Sessions that have expired with znodes have their own list, so that no other ends push them out. */
  readonly #losses = new Set<SessionEnd>()
  readonly #expired = new Set<SessionEnd>()
  readonly #closed = new Set<SessionEnd>()
  readonly #withdrawals = new Fifo<Withdrawal>()

  constructor(database: Database) {
    this.#database = database
  }

  get latest(): SessionEnd[] {
    return [...this.#losses, ...this.#expired, ...this.#closed]
  }

  lastClientOf(sessionId: bigint): string | null {
    return this.#clients.get(sessionId)?.client ?? null
  }

  connected(sessionId: bigint, origin: Origin): void {
    this.#clients.set(sessionId, origin)
    keepNewest(this.#clients, maxClients)
  }

  /** Call before a closeSession transaction is applied. */
  ending({ clientId: id, cxid, zxid, time }: TxnHeader, atMs: number): void {
    const { tree, sessions } = this.#database
    const origin = this.#clients.get(id) ?? null
    this.#clients.delete(id)
    const paths = tree.ephemeralsOf(id)
    // The leader's own request, unlike a client's, has no xid.
    const isExpired = cxid === 0
    const timeoutMs = sessions.get(id) ?? 0
    const endedAtMs = Number(time)
    // A client's own close can race with the expiry, and the second of these transactions ends nothing.
    if (timeoutMs > 0)
      this.history.add({ zxid, endedAtMs, isExpired, timeoutMs, ephemerals: paths.size, origin })
    if (!isExpired && paths.size === 0) return
    const [path = null] = paths
    const siblings = this.siblingsOf(path)
    const list = !isExpired ? this.#closed : paths.size > 0 ? this.#losses : this.#expired
    const { acl = [], ctimeMs = 0 } = (path === null ? undefined : tree.nodes.get(path)) ?? {}
    if (!isExpired) this.withdrawing({ path: path!, ctimeMs }, endedAtMs)
    const lastHeardMs = endedAtMs - timeoutMs
    // Instances that were started together are peers. A successor is nearer to the znode's end than to its start.
    const successorAfterMs = Math.max(lastHeardMs - overlapMs, (ctimeMs + lastHeardMs) / 2, ctimeMs)
    list.add({
      id,
      zxid,
      client: origin?.client ?? null,
      isExpired,
      timeoutMs,
      ephemerals: paths.size,
      path,
      siblings,
      acl,
      atMs,
      endedAtMs,
      successorAfterMs,
      successor: null,
    })
    keepNewest(list, list === this.#losses ? maxLosses : maxOthers)
  }

  /** Call before an ephemeral znode is deleted by a request, or with a session that its client closes. */
  withdrawing(node: { readonly path: string; readonly ctimeMs: number }, atMs: number): void {
    const { ctimeMs } = node
    if (atMs - ctimeMs < minRegistrationMs) return
    this.#withdrawals.push({ folder: parentOf(node.path) ?? '/', ctimeMs, atMs })
    if (this.#withdrawals.length > maxWithdrawals) this.#withdrawals.shift()
  }

  /**
   * Finds the znodes with which applications have registered again. Each replaces one expired znode, but only after
   * those that were withdrawn meanwhile. Otherwise the instances of a deployment would hide a crash soon after it.
   */
  findSuccessors(): void {
    const { nodes } = this.#database.tree
    if (this.#losses.size === 0) return
    const withdrawals = Map.groupBy(this.#withdrawals, ({ folder }) => folder)
    let budget = maxSearched
    for (const [folder, losses] of Map.groupBy(this.#losses, ({ path }) => parentOf(path!) ?? '/')) {
      const unreplaced = losses.filter(({ successor }) => successor === null)
      const parent = nodes.get(folder)
      if (unreplaced.length === 0 || parent === undefined || parent.childCount > budget) continue
      budget -= parent.childCount
      const taken = new Set(losses.map(({ successor }) => `${successor?.czxid} ${successor?.path}`))
      const earliestMs = Math.min(...unreplaced.map(({ successorAfterMs }) => successorAfterMs))
      const candidates = [...nodes.childrenOf(parent)]
        .filter(({ ctimeMs, ephemeralOwner }) => ctimeMs > earliestMs && ephemeralOwner !== 0n)
        .map(({ path, czxid, ctimeMs }) => ({ path, czxid, ctimeMs }))
        .filter(({ path, czxid }) => !taken.has(`${czxid} ${path}`))
        .sort((a, b) => b.ctimeMs - a.ctimeMs)
      for (const loss of unreplaced.sort((a, b) => b.successorAfterMs - a.successorAfterMs)) {
        const sinceMs = loss.successorAfterMs
        const withdrawn = (withdrawals.get(folder) ?? []).filter(
          ({ ctimeMs, atMs }) => ctimeMs <= sinceMs && atMs > sinceMs,
        )
        if ((candidates[withdrawn.length]?.ctimeMs ?? 0) > sinceMs) loss.successor = candidates.shift()!
      }
    }
  }

  siblingsOf(path: string | null): number {
    return path === null ? 0 : (this.#database.tree.nodes.get(parentOf(path) ?? '/')?.childCount ?? 0)
  }
}
