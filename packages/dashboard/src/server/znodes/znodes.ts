import { rehearse, undeletableAmong } from '@vivarium/backup/internal/znode-rehearsal'
import type { Owner } from '@vivarium/monitor/internal'
import type { ActivityReader } from '@vivarium/monitor/internal/client'
import type { Log } from '@vivarium/platform'
import { errorCode, type ZooKeeper } from '@vivarium/zookeeper-client'
import type { ImportResult, ZnodeAcl, ZnodeChild, ZnodeCopy, ZnodeStat, ZnodeView } from '../../api/znodes.ts'
import { RequestError } from '../http.ts'
import { contentOf } from '../records/content.ts'
import { protectAuditZnodes } from '../users/audit-protection.ts'
import { aclOf, entryOf } from './znode-acls.ts'
import { copyOf, nullOn, writeCopies } from './znode-copies.ts'
import { demandFittingSize } from './znode-size.ts'

const shownChildren = 1_000
/** Grandchildren are counted for at most this many children, because each count takes a request. */
const countedChildren = 200
const shownBytes = 1024 * 1024
/** The maximum number of znodes that one search reads, and of matches that it returns. */
const searchedAtMost = 20_000
const foundAtMost = 200
const deletedTogether = 200
const connectTimeoutMs = 5_000

const notAllowed = nullOn(errorCode.NOAUTH)
const ignoreMissing = nullOn(errorCode.NONODE)
/** Treats a deleted or unreadable znode as having no children. */
const skipped = nullOn(errorCode.NONODE, errorCode.NOAUTH)

type Stat = NonNullable<Awaited<ReturnType<ZooKeeper['exists']>>>

/** The tree of znodes, as one session sees it. The session begins with the first request. */
export class Znodes {
  readonly #open: () => ZooKeeper
  readonly #log: Log
  #client: ZooKeeper | null = null
  #isIntroduced = false

  constructor(open: () => ZooKeeper, log: Log) {
    this.#open = open
    this.#log = log
  }

  /** Lists only the children whose names contain `filter`. */
  async read(path: string, filter = ''): Promise<ZnodeView> {
    const client = await this.#connected()
    const [{ data, stat }, { children }, acl] = await Promise.all([
      client.getData(path),
      client.getChildren(path),
      client.getAcl(path).catch(notAllowed),
    ])
    const found = children.filter(name => name.toLowerCase().includes(filter.toLowerCase()))
    const shown = found.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).slice(0, shownChildren)
    return {
      path,
      data: data === null ? null : contentOf(data, shownBytes),
      stat: statOf(stat),
      acl: acl?.acl.map(aclOf) ?? null,
      found: found.length,
      children: await Promise.all(
        shown.map(async (name, index): Promise<ZnodeChild> => {
          // A child that the session may not read is shown with its name only.
          const own = index < countedChildren ? await client.exists(join(path, name)).catch(notAllowed) : null
          return { name, children: own?.numChildren ?? null, isEphemeral: (own?.ephemeralOwner ?? 0n) !== 0n }
        }),
      ),
    }
  }

  /** Returns a text that changes with the znode's data, ACL and children's names; null if the znode does not exist. */
  async revisionOf(path: string): Promise<string | null> {
    const stat = await (await this.#connected()).exists(path)
    return stat && `${stat.mzxid} ${stat.pzxid} ${stat.aversion}`
  }

  async create(path: string, data: string): Promise<void> {
    protectAuditZnodes([path])
    demandFittingSize(path, data)
    await (await this.#connected()).create(path, data)
  }

  async write(path: string, data: string, version: number, created?: string): Promise<void> {
    protectAuditZnodes([path])
    demandFittingSize(path, data)
    await (await this.#connectedTo(path, created)).setData(path, data, version)
  }

  async setAcl(path: string, acl: readonly ZnodeAcl[], aclVersion: number, created?: string): Promise<void> {
    protectAuditZnodes([path])
    await (await this.#connectedTo(path, created)).setAcl(path, acl.map(entryOf), aclVersion)
  }

  /** Rejects if the znode is not the one that the zxid `created` has made. A new znode starts at version 0 again. */
  async #connectedTo(path: string, created: string | undefined): Promise<ZooKeeper> {
    const client = await this.#connected()
    if (created === undefined) return client
    await client.sync(path)
    const stat = await client.exists(path)
    if (stat !== null && statOf(stat).created !== created)
      throw new RequestError(409, `${path} was deleted and created again since you opened it`)
    return client
  }

  /** Returns who owns an ephemeral znode, or holds the lock at this path. */
  async ownerOf(path: string, activity: ActivityReader): Promise<Owner | null> {
    return activity.holderOf(path, await this.#connected())
  }

  async countBelow(path: string): Promise<number> {
    return (await this.#connected()).getAllChildrenNumber(path)
  }

  /**
   * Deletes a znode and its descendants, the deepest first. Returns the number of deleted znodes. Deletes
   * nothing if an ACL protects one of them.
   */
  async deleteTree(path: string): Promise<number> {
    if (/^\/(zookeeper(\/(config|quota))?)?$/.test(path))
      throw new RequestError(400, `${path} belongs to ZooKeeper itself, and cannot be deleted`)
    const client = await this.#connected()
    const [paths, unreadable]: [string[], string[]] = [[], []]
    for await (const found of this.#walk(path, unreadable)) paths.push(found)
    protectAuditZnodes(paths)
    const refusal = (problem: string) =>
      new RequestError(
        403,
        `Nothing was deleted, because the dashboard may not ${problem}. Fix: give its ZooKeeper user the permission`,
      )
    const [denied, ...others] = await undeletableAmong(client, paths)
    if (denied !== undefined)
      throw refusal(`delete ${denied}${others.length === 0 ? '' : ` and ${others.length} more`}`)
    for (const hidden of unreadable)
      if ((await rehearse(client, { op: 'delete', path: hidden })) !== null)
        throw refusal(`list the children of ${hidden}`)
    paths.reverse()
    for (let from = 0; from < paths.length; from += deletedTogether) {
      const some = paths.slice(from, from + deletedTogether)
      const results = await Promise.allSettled(
        some.map(znodePath => client.delete(znodePath).catch(ignoreMissing)),
      )
      const failures = results.filter(result => result.status === 'rejected')
      if (failures.length === 0) continue
      const deleted = from + some.length - failures.length
      throw new RequestError(
        409,
        `The deletion is incomplete, after at least ${deleted} of ${paths.length} znodes: ${failures[0]!.reason.message}`,
        { cause: failures[0]!.reason },
      )
    }
    return paths.length
  }

  /**
   * Paths below `path` that contain the text. `isComplete` is false if the search stopped at a limit, or if it
   * could not look below some `unreadable` znodes.
   */
  async search(
    path: string,
    text: string,
  ): Promise<{ paths: string[]; looked: number; isComplete: boolean; unreadable?: number }> {
    const wanted = text.toLowerCase()
    const [paths, unreadable]: [string[], string[]] = [[], []]
    let looked = 0
    for await (const found of this.#walk(path, unreadable)) {
      if (looked >= searchedAtMost || paths.length >= foundAtMost) return { paths, looked, isComplete: false }
      looked++
      if (found.toLowerCase().includes(wanted)) paths.push(found)
    }
    if (unreadable.length > 0) return { paths, looked, isComplete: false, unreadable: unreadable.length }
    return { paths, looked, isComplete: true }
  }

  /** Rejects if an export would fail, because a download that has begun cannot say why it breaks off. */
  async checkExport(path: string): Promise<void> {
    await (await this.#connected()).getData(path).catch(notAllowed)
    const unreadable: string[] = []
    for await (const _ of this.#walk(path, unreadable)) if (unreadable.length > 0) break
    if (unreadable.length > 0)
      throw new RequestError(
        403,
        `Nothing was exported, because the dashboard may not read ${unreadable[0]}. Fix: give its ZooKeeper user the permission, or export a part without that znode`,
      )
  }

  /** Yields a znode and its descendants, parents first, without ephemeral ones. */
  async *export(path: string): AsyncGenerator<ZnodeCopy> {
    const client = await this.#connected()
    for await (const found of this.#walk(path)) {
      const copy = await copyOf(client, found)
      if (copy !== null) yield copy
    }
  }

  async import(
    copies: readonly ZnodeCopy[],
    options: { replaces: boolean; isPreview: boolean },
  ): Promise<ImportResult> {
    // An import may add a temporary identity to its session, so it gets a session of its own.
    await using client = this.#open()
    await client.connected(connectTimeoutMs)
    return await writeCopies(client, copies, options)
  }

  /**
   * Yields an event for each change of a znode or its list of children, until `signal` aborts. After the
   * first event, `Watching`, no change is missed.
   */
  async *watch(path: string, signal: AbortSignal): AsyncGenerator<string> {
    const client = await this.#connected()
    let changes: string[] = ['Watching']
    let wake = () => {}
    const listener = ({ type }: { type: string }) => {
      changes.push(type)
      wake()
    }
    signal.addEventListener('abort', () => wake())
    await client.addWatch(path, 'persistent', listener)
    try {
      while (!signal.aborted) {
        const told = new Set(changes)
        changes = []
        yield* told
        if (changes.length === 0 && !signal.aborted)
          await new Promise<void>(resolve => {
            wake = resolve
          })
      }
    } finally {
      await client.removeWatches(path, 'persistent', listener, { isLocal: true }).catch(error => {
        this.#log.debug(`A watch of ${path} was not removed`, error)
      })
    }
  }

  /** Every path from `path` down, parents before their children, level by level. Adds the znodes that may not be read to `unreadable`. */
  async *#walk(path: string, unreadable: string[] = []): AsyncGenerator<string> {
    const client = await this.#connected()
    const list = (znodePath: string) =>
      client
        .getChildren(znodePath)
        .catch(ignoreMissing)
        .catch(error => {
          unreadable.push(znodePath)
          return notAllowed(error)
        })
    let level = [path]
    while (level.length > 0) {
      yield* level
      const next: string[] = []
      for (let from = 0; from < level.length; from += countedChildren) {
        const some = level.slice(from, from + countedChildren)
        const answers = await Promise.all(some.map(list))
        for (const [index, answer] of answers.entries())
          for (const name of answer?.children ?? []) next.push(join(some[index]!, name))
      }
      level = next
    }
  }

  async #connected(): Promise<ZooKeeper> {
    if (this.#client === null || !['connecting', 'connected'].includes(this.#client.state)) {
      this.#client = this.#open()
      this.#isIntroduced = false
    }
    const client = this.#client
    await client.connected(connectTimeoutMs)
    if (!this.#isIntroduced) {
      this.#isIntroduced = true
      // A session that has read from the activity report counts as monitoring, not as an application.
      await client.getData('/zookeeper/activity/0x0').catch(skipped)
    }
    return client
  }

  async close(): Promise<void> {
    await this.#client?.close()
  }
}

function join(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}

function statOf(stat: Stat): ZnodeStat {
  return {
    created: `0x${stat.czxid.toString(16)}`,
    modified: `0x${stat.mzxid.toString(16)}`,
    createdMs: Number(stat.ctime),
    modifiedMs: Number(stat.mtime),
    version: stat.version,
    aclVersion: stat.aversion,
    children: stat.numChildren,
    sizeBytes: stat.dataLength,
    owner: stat.ephemeralOwner === 0n ? null : `0x${stat.ephemeralOwner.toString(16)}`,
  }
}
