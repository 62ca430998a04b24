import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { follow } from '../follow.ts'
import { persist } from '../persist.ts'
import { guarded } from '../session-client.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { ensure } from './queue-nodes.ts'
import { watchedChildren } from './watched-children.ts'

/** A setting: a string, a number or a boolean. */
export type Setting = string | number | boolean

/** The widened types of the defaults: `{ batchSize: 10 }` allows any number for `batchSize`. */
export type SettingsOf<D extends Record<string, Setting>> = {
  readonly [K in keyof D]: D[K] extends string ? string : D[K] extends number ? number : boolean
}

/**
 * Settings that many programs share and that can be changed while they run.
 *
 *     await using config = await SharedConfig.open(zk, '/config/billing', { batchSize: 10, currency: 'EUR' })
 *     config.values.batchSize // always the current one, a number
 *     await config.set({ batchSize: 20 })
 *
 * Each setting is a znode that holds its text, so `zkCli.sh set /config/billing/batchSize 20` changes it, too. Java programs
 * read them with Curator's `SharedValue` or `CuratorCache`.
 */
export class SharedConfig<D extends Record<string, Setting>> implements AsyncDisposable {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #defaults: D
  readonly #closing = new AbortController()
  readonly #listeners = new Set<(values: SettingsOf<D>) => void>()
  #values: SettingsOf<D>
  #following: Promise<void> = Promise.resolve()
  #isFollowing = true
  #readAgain = (): void => {}
  /** Calls of `set` that are waiting for the next read to start. */
  readonly #waiting: (() => void)[] = []

  private constructor(zk: ZooKeeper, path: string, defaults: D) {
    this.#zk = zk
    this.#path = path
    this.#defaults = defaults
    this.#values = { ...defaults } as SettingsOf<D>
  }

  /** Reads the settings and keeps them current. Settings without a value have their defaults, which also determine the types. */
  static async open<const D extends Record<string, Setting>>(
    zk: ZooKeeper,
    path: string,
    defaults: D,
  ): Promise<SharedConfig<D>> {
    const config = new SharedConfig(zk, path, defaults)
    await new Promise<void>((resolve, reject) => {
      config.#following = config.#follow(resolve)
      config.#following.then(() => reject(new ZooKeeperError(errorCode.SESSIONEXPIRED, path)), reject)
    })
    return config
  }

  async #follow(onFirst: () => void): Promise<void> {
    const served: (() => void)[] = []
    const read = (changed: () => void) => {
      this.#readAgain = changed
      served.push(...this.#waiting.splice(0))
      return watchedChildren(this.#zk, this.#path, changed)
    }
    try {
      for await (const texts of follow(this.#zk, read, this.#closing.signal)) {
        this.#take(texts)
        onFirst()
        for (const resolve of served.splice(0)) resolve()
      }
    } finally {
      this.#isFollowing = false
      for (const resolve of [...served, ...this.#waiting]) resolve()
    }
  }

  #take(texts: ReadonlyMap<string, string>): void {
    const values = Object.entries(this.#defaults).map(([name, byDefault]) => {
      const text = texts.get(name)
      // A value of the wrong type must not stop all programs at once, so the last valid one stays.
      const value = text === undefined ? byDefault : (parse(text, byDefault) ?? this.#values[name])
      return [name, value]
    })
    const before = this.#values
    this.#values = Object.fromEntries(values)
    if (values.every(([name, value]) => before[name as string] === value)) return
    for (const listener of this.#listeners) guarded(() => listener(this.#values))
  }

  /** The current settings. */
  get values(): SettingsOf<D> {
    return this.#values
  }

  /** Calls `listener` after each change, until the returned function is called. An error that it throws is an uncaught exception. */
  onChange(listener: (values: SettingsOf<D>) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Changes settings for all programs. `values` has the new ones when it resolves, unless others are newer still. */
  async set(changes: Partial<SettingsOf<D>>): Promise<void> {
    for (const [name, value] of Object.entries(changes)) {
      const path = `${this.#path}/${name}`
      await ensure(this.#zk, path, String(value))
      await persist(this.#zk, () => this.#zk.setData(path, String(value)))
    }
    if (this.#isFollowing)
      await new Promise<void>(resolve => {
        this.#waiting.push(resolve)
        this.#readAgain()
      })
    // Rejects if the settings cannot be read any more.
    if (!this.#isFollowing) await this.#following
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#following
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

/** Returns undefined for text that does not have the type of the default. */
function parse(text: string, byDefault: Setting): Setting | undefined {
  switch (typeof byDefault) {
    case 'string':
      return text
    case 'number':
      return text.trim() === '' || Number.isNaN(Number(text)) ? undefined : Number(text)
    case 'boolean':
      return text === 'true' ? true : text === 'false' ? false : undefined
  }
}
