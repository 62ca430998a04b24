import type { Operation, WatchListener } from '@vivarium/zookeeper-client'
import { TooLargeForZooKeeperError } from '../metadata/limits.ts'
import { inBatches, inWindows, maxBatchBytes } from '../metadata/many-znodes.ts'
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

/**
 * Reads and writes znodes for the controller. The `watch` callback receives the events for znodes that were
 * read with a watch.
 */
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
    // A write that consists of several operations counts as a full batch, so that it gets its own ZooKeeper
    // transaction.
    const bytesOf = (write: Write) => (write.op === 'all' ? maxBatchBytes : this.#zookeeper.bytesOf(write))
    for (const group of inBatches(writes, bytesOf)) {
      const together = group.length > 1 ? await this.#transact(group.flatMap(stepsOf)) : null
      if (Array.isArray(together)) results.push(...together)
      // One failure has rolled back the whole group.
      else results.push(...(await inWindows(group, write => this.#writeOne(write))))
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

  async #writeOne(write: Write): Promise<WriteResult> {
    const outcome = await this.#transact(stepsOf(write))
    return Array.isArray(outcome) ? outcome[0]! : outcome
  }

  /** Resolves to the results of all steps, or to that of the one that has failed. */
  async #transact(steps: readonly SingleWrite[]): Promise<WriteResult[] | WriteResult> {
    const check: Operation = { op: 'check', path: paths.controllerEpoch, version: this.#epochVersion }
    try {
      const results = await this.#zookeeper.multi([check, ...steps.map(operation)])
      return results.slice(1).map(result => ({ code: code.OK, version: result?.stat?.version ?? 0 }))
    } catch (error) {
      // Fail only this oversized write. If the controller resigned instead, the next controller would attempt
      // the same write.
      if (error instanceof TooLargeForZooKeeperError) return { code: code.BADARGUMENTS, version: -1 }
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

function stepsOf(write: Write): readonly SingleWrite[] {
  return write.op === 'all' ? write.writes : [write]
}

function operation(write: SingleWrite): Operation {
  switch (write.op) {
    case 'create':
      return { op: 'create', path: write.path, data: write.data }
    case 'set':
      return { op: 'setData', path: write.path, data: write.data, version: write.version }
    case 'delete':
      return { op: 'delete', path: write.path, version: write.version }
  }
}
