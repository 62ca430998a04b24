/**
 * Shows the earlier versions of a znode, and restores them, from the transaction logs of a server.
 *
 * Those files bypass ZooKeeper's ACLs. So the dashboard applies them itself: it shows and restores only
 * versions that its ZooKeeper user could have read. A znode that was protected later may have held its secret from the
 * start, so each version must also pass the znode's last ACL.
 */
import type {
  Change,
  Difference,
  Query,
  SavedZnode,
  SnapshotClient,
} from '@vivarium/backup/internal/znode-history'
import { type Disk, Semaphore } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { errorCode, type ZooKeeperOptions } from '@vivarium/zookeeper-client'
import { parentOf, permission } from '@vivarium/zookeeper-protocol'
import type { RestoreResult, ZnodeDifference, ZnodePast, ZnodeRestore } from '../../api/znodes.ts'
import type { DashboardConfig } from '../config.ts'
import { RequestError } from '../http.ts'
import { contentOf } from '../records/content.ts'
import { protectAuditZnodes } from '../users/audit-protection.ts'
import { aclOf } from './znode-acls.ts'
import { nullOn } from './znode-copies.ts'

const maxListed = 100
const shownBytes = 64 * 1024
const connectTimeoutMs = 5_000

type Engine = typeof import('@vivarium/backup/internal/znode-history')
type MayRead = (znode: SavedZnode | undefined) => boolean

interface Reading {
  engine: Engine
  client: SnapshotClient
  read: (query: Query) => ReturnType<Engine['historyInServers']>
  mayRead: MayRead
}

export class ZnodeHistory {
  readonly #disk: Disk
  readonly #place: DashboardConfig['znodeHistory']
  readonly #session: ZooKeeperOptions
  /** A replay holds the server's whole tree in memory, so only one runs at a time. */
  readonly #replays = new Semaphore(1)
  /** The replays that have not begun, by path. A page asks again at each change of its znode, and shares them. */
  readonly #waiting = new Map<string, Promise<ZnodePast>>()

  constructor(disk: Disk, place: DashboardConfig['znodeHistory'], session: ZooKeeperOptions) {
    this.#disk = disk
    this.#place = place
    this.#session = session
  }

  /** Returns the changes of a znode, and the deletions of its persistent children. */
  of(path: string): Promise<ZnodePast> {
    return getOrInsert(this.#waiting, path, () => {
      const past: Promise<ZnodePast> = this.#replay(path).finally(() => {
        if (this.#waiting.get(path) === past) this.#waiting.delete(path)
      })
      return past
    })
  }

  #replay(path: string): Promise<ZnodePast> {
    return this.#using(async ({ client, read, mayRead }) => {
      this.#waiting.delete(path)
      // An open version must not be shown either, once its znode has been protected.
      await client.getData(path).catch(nullOn(errorCode.NONODE))
      await client.sync()
      const presentZxid = client.lastZxid
      const notices: string[] = []
      const { changes, fromMs, toMs, lastZxid } = await read({
        isWanted: other => other === path || parentOf(other) === path,
        untilMs: Number.POSITIVE_INFINITY,
        listsChanges: true,
        warn: notice => notices.push(notice),
      })
      if (lastZxid! < presentZxid)
        notices.push(`These logs end at ${new Date(toMs).toISOString()}, so later changes may be missing`)
      const own = changes.filter(change => change.path === path)
      const ofChildren = changes.filter(change => change.path !== path && !change.isEphemeral)
      const latest = new Map(ofChildren.map(change => [change.path, change]))
      const deleted = [...latest.values()]
        .filter(({ after }) => after === undefined)
        .sort((a, b) => a.timeMs - b.timeMs)
      const listed = (all: Change[]) => all.slice(-maxListed).reverse()
      const since = (change: Change) => own.slice(own.lastIndexOf(change))
      if (Math.max(own.length, deleted.length) > maxListed)
        notices.push(`Only the newest ${maxListed} are listed`)
      return {
        fromMs,
        changes: listed(own).map(change => ({
          ...differenceOf(change, byLastAclToo(mayRead, since(change))),
          ts: change.timeMs,
          zxid: change.zxid,
          session: change.session!,
          isEphemeral: change.isEphemeral === true,
        })),
        deletedChildren: listed(deleted).map(change => ({ path: change.path, ts: change.timeMs })),
        notices,
      }
    })
  }

  /** Restores the state from just before a transaction. */
  restore({ path, beforeZxid, ts, isRecursive, isPreview }: ZnodeRestore): Promise<RestoreResult> {
    return this.#using(async ({ engine, client, read, mayRead }) => {
      const notices: string[] = []
      // The advice to pass --exact is for `vivarium zk restore`. Here, a deleted subtree always comes back whole.
      const warn = (notice: string) => {
        if (!notice.endsWith('--exact')) notices.push(notice)
      }
      const plan = await engine.planZnodeRestore(client, {
        root: path,
        untilMs: ts,
        isRecursive,
        isExact: false,
        read: query => read({ ...query, untilZxid: BigInt(beforeZxid) - 1n }),
        warn,
      })
      protectAuditZnodes(plan.changes.map(change => change.path))
      const later = await changesSince(read, beforeZxid, plan.changes)
      const hidden = plan.changes.find(
        ({ path, after }) => !byLastAclToo(mayRead, later.get(path) ?? [])(after),
      )
      if (hidden !== undefined)
        throw new RequestError(
          403,
          `Nothing was restored, because the dashboard may not read that version of ${hidden.path}`,
        )
      if (!isPreview) await engine.applyZnodeRestore(client, plan, warn)
      const changes = plan.changes.slice(0, maxListed).map(change => differenceOf(change, () => true))
      return { total: plan.changes.length, changes, notices }
    })
  }

  /** A restore may add a temporary identity to its session, so each request gets a session of its own. */
  async #using<T>(work: (reading: Reading) => Promise<T>): Promise<T> {
    if (this.#place === undefined)
      throw new RequestError(
        404,
        'The dashboard cannot read the transaction logs of a ZooKeeper server. To let it, set znodeHistory.dataDir in dashboard.json',
      )
    const servers = [this.#place].flat()
    // Most dashboards never need this code, which includes the server's data tree.
    const engine = await import('@vivarium/backup/internal/znode-history')
    const read = (query: Query) => engine.historyInServers(this.#disk, servers, query)
    return this.#replays.run(async () => {
      await using client = new engine.SnapshotClient(this.#session)
      await client.connected(connectTimeoutMs)
      return await work({ engine, client, read, mayRead: await this.#rightsOf(client) }).catch(error => {
        throw error instanceof engine.BackupError ? new RequestError(409, error.message) : error
      })
    })
  }

  async #rightsOf(client: SnapshotClient): Promise<MayRead> {
    // Servers before 3.7 cannot name the identities of a session.
    const identities = (await client.whoAmI().catch(nullOn(errorCode.UNIMPLEMENTED))) ?? []
    const own = new Set([
      'world:anyone',
      ...identities.map(({ authScheme, user }) => `${authScheme}:${user}`),
    ])
    return znode =>
      znode?.acl.some(
        ({ perms, id }) => (perms & permission.READ) !== 0 && own.has(`${id.scheme}:${id.id}`),
      ) ?? true
  }
}

/** Returns the changes of some znodes from a transaction on, by path. */
async function changesSince(
  read: Reading['read'],
  zxid: string,
  znodes: readonly Difference[],
): Promise<Map<string, Change[]>> {
  const paths = new Set(znodes.map(({ path }) => path))
  const { changes } = await read({
    isWanted: path => paths.has(path),
    untilMs: Number.POSITIVE_INFINITY,
    listsChanges: true,
    // The replay for the plan has reported the same problems.
    warn: () => {},
  })
  const later = changes.filter(change => BigInt(change.zxid) >= BigInt(zxid))
  return Map.groupBy(later, ({ path }) => path)
}

/**
 * Extends `mayRead` for a version that the `later` changes of its path have followed. The ACL with which its znode was
 * deleted counts even if an open znode has taken the path since.
 */
function byLastAclToo(mayRead: MayRead, later: readonly Change[]): MayRead {
  const deletion = later.find(({ after }) => after === undefined)
  const last = later.at(-1)
  const staysOpen = mayRead(deletion?.before) && mayRead(last?.after ?? last?.before)
  return znode => znode === undefined || (staysOpen && mayRead(znode))
}

function differenceOf({ path, before, after }: Difference, mayRead: MayRead): ZnodeDifference {
  const versionOf = (znode: SavedZnode | undefined) => {
    if (znode === undefined) return null
    if (!mayRead(znode)) return 'hidden'
    // The server, too, hides password hashes from most readers.
    const acl = znode.acl
      .map(aclOf)
      .map(entry => (entry.scheme === 'digest' ? { ...entry, id: entry.id.replace(/:.*/, ':x') } : entry))
    return { data: contentOf(Buffer.from(znode.data ?? '', 'base64'), shownBytes), acl }
  }
  return { path, before: versionOf(before), after: versionOf(after) }
}
