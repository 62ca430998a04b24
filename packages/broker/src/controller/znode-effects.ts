import type { Operation, WatchListener } from '@vivarium/zookeeper-client'
import { paths } from '../metadata/zookeeper-layout.ts'
import {
  zooKeeperErrorCode as code,
  isCode,
  MultiError,
  type ZooKeeperSession,
} from '../metadata/zookeeper-session.ts'
import type { SingleWrite, Write, WriteResult, Znode } from './effects.ts'

/** Another broker has become controller. */
export class ControllerMovedError extends Error {
  override name = 'ControllerMovedError'
}

/** Maximum number of in-flight requests to ZooKeeper. */
const maxInFlight = 500
/**
 * Maximum size of a transaction that batches many writes, far below ZooKeeper's limit. It costs about as much as a few single-write
 * transactions.
 */
const maxGroupBytes = 64 * 1024
/** Allowance for the header and the ACL of a write. */
const stepBytes = 100

/** Reads and writes znodes for the controller. `watch` gets the changes of znodes that were read with a watch. */
export class ZnodeEffects {
  readonly #zookeeper: ZooKeeperSession
  readonly #epochVersion: number
  readonly #watch: WatchListener

  constructor(zookeeper: ZooKeeperSession, epochVersion: number, watch: WatchListener) {
    this.#zookeeper = zookeeper
    this.#epochVersion = epochVersion
    this.#watch = watch
  }

  read(list: readonly string[], isWatched: boolean): Promise<(Znode | null)[]> {
    return inWindows(list, path => this.#readOne(path, isWatched))
  }

  async children(path: string, isWatched: boolean): Promise<string[] | null> {
    try {
      return (await this.#zookeeper.getChildren(path, isWatched ? { watch: this.#watch } : {})).children
    } catch (error) {
      if (isCode(error, code.NONODE)) return null
      throw error
    }
  }

  /** Writes in the given order. Rejects with ControllerMovedError if another controller has been elected. */
  async write(writes: readonly Write[]): Promise<WriteResult[]> {
    const results: WriteResult[] = []
    for (const group of inGroups(writes)) {
      const together = group.length > 1 ? await this.#transact(group.flatMap(stepsOf)) : null
      if (Array.isArray(together)) results.push(...together)
      // One failure has rolled back the whole group.
      else results.push(...(await inWindows(group, one => this.#writeOne(one))))
    }
    return results
  }

  async #readOne(path: string, isWatched: boolean): Promise<Znode | null> {
    const watch = isWatched ? this.#watch : undefined
    let found = await this.#zookeeper.read(path, watch)
    // A missing znode is watched too: `exists` reports its creation.
    if (found === null && watch !== undefined && (await this.#zookeeper.exists(path, { watch })) !== null) {
      found = await this.#zookeeper.read(path, watch)
    }
    if (found === null) return null
    const { version, czxid, mzxid } = found.stat
    return { data: found.data, version, czxid, mzxid }
  }

  async #writeOne(one: Write): Promise<WriteResult> {
    const outcome = await this.#transact(stepsOf(one))
    return Array.isArray(outcome) ? outcome[0]! : outcome
  }

  /** Resolves to the results of all steps, or to that of the one that has failed. */
  async #transact(steps: readonly SingleWrite[]): Promise<WriteResult[] | WriteResult> {
    const check: Operation = { op: 'check', path: paths.controllerEpoch, version: this.#epochVersion }
    try {
      const results = await this.#zookeeper.multi([check, ...steps.map(operation)])
      return results.slice(1).map(result => ({ code: code.OK, version: result?.stat?.version ?? 0 }))
    } catch (error) {
      if (!(error instanceof MultiError)) throw error
      if (error.failedIndex === 0) {
        throw new ControllerMovedError(
          `the controller epoch has changed since version ${this.#epochVersion}`,
          {
            cause: error,
          },
        )
      }
      return { code: error.code, version: -1 }
    }
  }
}

function stepsOf(one: Write): readonly SingleWrite[] {
  return one.op === 'all' ? one.writes : [one]
}

/** Splits writes into groups for one transaction each. A write of several steps stays alone. */
function* inGroups(writes: readonly Write[]): Generator<Write[]> {
  let group: Write[] = []
  let groupBytes = 0
  for (const one of writes) {
    const dataBytes = 'data' in one ? (one.data?.length ?? 0) : 0
    const sizeBytes = one.op === 'all' ? maxGroupBytes : stepBytes + one.path.length + dataBytes
    if (group.length > 0 && groupBytes + sizeBytes > maxGroupBytes) {
      yield group
      group = []
      groupBytes = 0
    }
    group.push(one)
    groupBytes += sizeBytes
  }
  if (group.length > 0) yield group
}

function operation(one: SingleWrite): Operation {
  switch (one.op) {
    case 'create':
      return { op: 'create', path: one.path, data: one.data }
    case 'set':
      return { op: 'setData', path: one.path, data: one.data, version: one.version }
    case 'delete':
      return { op: 'delete', path: one.path, version: one.version }
  }
}

async function inWindows<T, R>(list: readonly T[], each: (one: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < list.length; at += maxInFlight) {
    const window = await Promise.allSettled(list.slice(at, at + maxInFlight).map(each))
    for (const one of window) {
      if (one.status === 'rejected') throw one.reason
      results.push(one.value)
    }
  }
  return results
}
