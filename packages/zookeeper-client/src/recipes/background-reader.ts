import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { follow, type Source } from '../follow.ts'
import { isOver } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'

/**
 * Reads a value from ZooKeeper in the background, and again after each change. Used by the recipes that keep
 * a local copy of znodes.
 */
export class BackgroundReader<T> {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #closing = new AbortController()
  readonly #running: Promise<void>
  #isRunning = true
  #readAgain = (): void => {}
  /** Callers of `refresh` that wait for the next read to start. */
  readonly #waiting: (() => void)[] = []

  /** The reader calls `take` with each value that it reads. */
  constructor(zk: ZooKeeper, path: string, source: Source<T>, take: (value: T) => void) {
    this.#zk = zk
    this.#path = path
    this.#running = this.#run(source, take)
    // Prevent an unhandled rejection. `refresh` and `close` rethrow the reader's error, but the application
    // may never call them.
    this.#running.catch(() => {})
  }

  async #run(source: Source<T>, take: (value: T) => void): Promise<void> {
    const served: (() => void)[] = []
    const serving: Source<T> = {
      read: changed => {
        this.#readAgain = changed
        served.push(...this.#waiting.splice(0))
        return source.read(changed)
      },
      forget: changed => source.forget(changed),
    }
    let hasRead = false
    try {
      for await (const value of follow(this.#zk, serving, this.#closing.signal)) {
        take(value)
        hasRead = true
        for (const resolve of served.splice(0)) resolve()
      }
    } catch (error) {
      if (hasRead)
        this.#zk.runtime.log.warn(
          `the copy of ${this.#path} is no longer updated: ${(error as Error).message}`,
        )
      throw error
    } finally {
      this.#isRunning = false
      for (const resolve of [...served, ...this.#waiting]) resolve()
    }
  }

  /**
   * Triggers a new read, and waits until its result has been passed to the `take` callback. Returns false if
   * the reader or its client is closed first. Rejects if the source cannot be read.
   */
  async refresh(): Promise<boolean> {
    if (this.#isRunning)
      await new Promise<void>(resolve => {
        this.#waiting.push(resolve)
        this.#readAgain()
      })
    if (!this.#isRunning) await this.#running
    return this.#isRunning
  }

  /** Like `refresh`, but rejects if the reader or its client is closed. */
  async current(): Promise<void> {
    if (await this.refresh()) return
    throw new ZooKeeperError(errorCode.SESSIONEXPIRED, this.#path, {
      detail: this.#closing.signal.aborted ? 'it has been closed' : 'the session of the client has ended',
    })
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#running.catch(error => {
      // The end of the client was logged, and must not make the program's shutdown fail.
      if (!isOver(this.#zk)) throw error
    })
  }
}
