import type { Owner } from '@vivarium/monitor/internal'
import type { ActivityReader } from '@vivarium/monitor/internal/client'
import type { Log } from '@vivarium/platform'
import { errorCode, type ZooKeeper } from '@vivarium/zookeeper-client'
import type { ImportResult, ZnodeAcl, ZnodeChild, ZnodeCopy, ZnodeStat, ZnodeView } from '../../api/znodes.ts'
import { contentOf } from '../records/content.ts'
import { copyOf, nullOn, writeCopies } from './znode-copies.ts'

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
const letters = [
  ['c', 4],
  ['d', 8],
  ['r', 1],
  ['w', 2],
  ['a', 16],
] as const

type Stat = NonNullable<Awaited<ReturnType<ZooKeeper['exists']>>>
type Acl = Awaited<ReturnType<ZooKeeper['getAcl']>>['acl'][number]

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

  async read(path: string): Promise<ZnodeView> {
    const client = await this.#connected()
    const [{ data, stat }, { children }, acl] = await Promise.all([
      client.getData(path),
      client.getChildren(path),
      client.getAcl(path).catch(notAllowed),
    ])
    const shown = children.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).slice(0, shownChildren)
    return {
      path,
      data: data === null ? null : contentOf(data, shownBytes),
      stat: statOf(stat),
      acl: acl?.acl.map(aclOf) ?? null,
      children: await Promise.all(
        shown.map(async (name, index): Promise<ZnodeChild> => {
          // A child that the session may not read is shown with its name only.
          const own = index < countedChildren ? await client.exists(join(path, name)).catch(notAllowed) : null
          return { name, children: own?.numChildren ?? null, isEphemeral: (own?.ephemeralOwner ?? 0n) !== 0n }
        }),
      ),
    }
  }

  async create(path: string, data: string): Promise<void> {
    await (await this.#connected()).create(path, data)
  }

  async write(path: string, data: string, version: number): Promise<void> {
    await (await this.#connected()).setData(path, data, version)
  }

  async setAcl(path: string, acl: readonly ZnodeAcl[], aclVersion: number): Promise<void> {
    const entries = acl.map(({ scheme, id, permissions }) => ({
      perms: letters.reduce((sum, [letter, bit]) => sum + (permissions.includes(letter) ? bit : 0), 0),
      id: { scheme, id },
    }))
    await (await this.#connected()).setAcl(path, entries, aclVersion)
  }

  /** Returns who owns an ephemeral znode, or holds the lock at this path. */
  async ownerOf(path: string, activity: ActivityReader): Promise<Owner | null> {
    return activity.holderOf(path, await this.#connected())
  }

  async countBelow(path: string): Promise<number> {
    return (await this.#connected()).getAllChildrenNumber(path)
  }

  /** Deletes a znode and its descendants, the deepest first. Returns the number of deleted znodes. */
  async deleteTree(path: string): Promise<number> {
    const client = await this.#connected()
    const paths: string[] = []
    for await (const found of this.#walk(path)) paths.push(found)
    paths.reverse()
    for (let from = 0; from < paths.length; from += deletedTogether)
      await Promise.all(
        paths
          .slice(from, from + deletedTogether)
          .map(znodePath => client.delete(znodePath).catch(ignoreMissing)),
      )
    return paths.length
  }

  /** Paths below `path` that contain the text. `isComplete` is false if the search stopped at a limit. */
  async search(
    path: string,
    text: string,
  ): Promise<{ paths: string[]; looked: number; isComplete: boolean }> {
    const wanted = text.toLowerCase()
    const paths: string[] = []
    let looked = 0
    for await (const found of this.#walk(path)) {
      if (looked >= searchedAtMost || paths.length >= foundAtMost) return { paths, looked, isComplete: false }
      looked++
      if (found.toLowerCase().includes(wanted)) paths.push(found)
    }
    return { paths, looked, isComplete: true }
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
    return writeCopies(await this.#connected(), copies, options)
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

  /** Every path from `path` down, parents before their children, level by level. */
  async *#walk(path: string): AsyncGenerator<string> {
    const client = await this.#connected()
    let level = [path]
    while (level.length > 0) {
      yield* level
      const next: string[] = []
      for (let from = 0; from < level.length; from += countedChildren) {
        const some = level.slice(from, from + countedChildren)
        const answers = await Promise.all(some.map(znodePath => client.getChildren(znodePath).catch(skipped)))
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

function aclOf({ perms, id }: Acl): ZnodeAcl {
  const permissions = letters.flatMap(([letter, bit]) => ((perms & bit) === 0 ? [] : letter)).join('')
  return { scheme: id.scheme ?? '', id: id.id ?? '', permissions }
}
