import { isDeepStrictEqual } from 'node:util'
import { isJsonObject } from '@vivarium/platform/internal/base'
import { checkListener, checkPath, describe } from '../arguments.ts'
import { guarded } from '../client-log.ts'
import type { Operation } from '../multi.ts'
import { warnOfUnknownOptions } from '../option-names.ts'
import { persist } from '../persist.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { BackgroundReader } from './background-reader.ts'
import { UnknownOutcomeError } from './receipts.ts'
import { describeSettings } from './setting-descriptions.ts'
import { type Decoded, type Defaults, SettingCodec, type SettingsOf } from './settings.ts'
import { commitIfUnchanged, commitSettings } from './settings-transaction.ts'
import { type Snapshot, SnapshotReader } from './snapshot-reader.ts'
import { Turns } from './turns.ts'
import { catchUp } from './znodes.ts'

/** The encoded values to write, keyed by the path of each setting's znode. */
type Texts = ReadonlyMap<string, string>

/**
 * Settings that many applications share, and that can be changed at runtime.
 *
 * Each setting is stored as text in its own znode. Operators see and change the settings with
 * `vivarium zk settings /config/billing batchSize=20`. Java applications can read the settings with
 * Curator's `SharedValue` or `CuratorCache`.
 *
 * @example
 * await using config = await SharedConfig.open(zk, '/config/billing', { batchSize: 10, currency: 'EUR' })
 * console.log(config.values.batchSize) // always the current value
 * await config.set({ batchSize: 20, currency: 'USD' }) // readers see both changes at once
 */
export class SharedConfig<D extends Defaults> implements AsyncDisposable {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #codecs: ReadonlyMap<string, SettingCodec>
  readonly #reader: BackgroundReader<Snapshot>
  readonly #listeners = new Set<(values: SettingsOf<D>) => void>()
  /** Cache of each setting's decoded value. A setting is decoded again only when its znode has changed. */
  readonly #decoded = new Map<string, Decoded & { mzxid: bigint }>()
  #snapshot: Snapshot = new Map()
  /** Until `open` returns, it deals with invalid values itself. */
  #isOpen = false
  #values: Readonly<Record<string, unknown>>
  /** Writes are applied in the order of their calls. */
  readonly #writes = new Turns()

  private constructor(zk: ZooKeeper, path: string, defaults: D) {
    this.#zk = zk
    this.#path = path
    this.#codecs = new Map(
      Object.entries(defaults).map(([name, declared]) => [name, new SettingCodec(name, declared)]),
    )
    this.#values = Object.fromEntries([...this.#codecs].map(([name, { byDefault }]) => [name, byDefault]))
    const paths = [...this.#codecs.keys()].map(name => childPath(path, name))
    this.#reader = new BackgroundReader(zk, path, new SnapshotReader(zk, paths), snapshot =>
      this.#applySnapshot(snapshot),
    )
  }

  /**
   * Reads the settings and keeps them up to date. `defaults` determines the type of each setting, and the
   * value to use while the setting has no znode. Use `setting()` to validate values with a schema.
   *
   * @throws {TypeError} If a stored value is invalid. With `ignoresInvalid`, that setting and those that were
   *   written with it begin with their defaults instead.
   * @example await using config = await SharedConfig.open(zk, '/config/billing', { batchSize: 10 })
   */
  static async open<const D extends Defaults>(
    zk: ZooKeeper,
    path: string,
    defaults: D,
    options: { ignoresInvalid?: boolean } = {},
  ): Promise<SharedConfig<D>> {
    checkPath(path)
    checkSettings(defaults, 'SharedConfig.open')
    warnOfUnknownOptions(zk.runtime.log, 'SharedConfig.open', options, { ignoresInvalid: true })
    const config = new SharedConfig(zk, path, defaults)
    await config.#reader.current()
    // The operator needs the descriptions most if the program is about to refuse a value.
    const descriptions = [...config.#codecs].map(([name, codec]) => [name, codec.description] as const)
    await describeSettings(zk, path, new Map(descriptions))
    const problems = config.#problems()
    if (problems.length > 0 && !options.ignoresInvalid) {
      await config.close()
      throw new TypeError(`${problems.join('; ')}. ${config.#fix}`)
    }
    config.#isOpen = true
    for (const problem of problems) config.#report(problem)
    return config
  }

  /** The messages leave out the values, which may be secrets. */
  #problems(): string[] {
    return [...this.#codecs].flatMap(([name, codec]) => {
      const problem = this.#decode(name, codec)?.problem
      return problem === undefined ? [] : [`${childPath(this.#path, name)} ${problem}`]
    })
  }

  #report(problem: string): void {
    this.#zk.runtime.log.warn(
      `${problem}; all settings from the same write keep their previous values, or their defaults. ${this.#fix}`,
    )
  }

  get #fix(): string {
    return `Fix: correct the value with vivarium zk settings ${this.#path}`
  }

  /**
   * Updates the current values from a snapshot of the znodes. A setting with an invalid value keeps its last
   * valid value, so that one typo cannot stop every application. Settings written in the same transaction as
   * the invalid value also keep their previous values, because they may only make sense together.
   */
  #applySnapshot(snapshot: Snapshot): void {
    this.#snapshot = snapshot
    const stored = [...this.#codecs].map(([name, codec]) => ({
      name,
      codec,
      decoded: this.#decode(name, codec),
    }))
    const rejected = new Set(
      stored.flatMap(({ decoded }) => (decoded?.problem === undefined ? [] : [decoded.mzxid])),
    )
    const before = this.#values
    let hasChanged = false
    const values = stored.map(({ name, codec, decoded }) => {
      const isRejected = decoded !== null && rejected.has(decoded.mzxid)
      const value = decoded === null ? codec.byDefault : decoded.value
      if (isRejected || isDeepStrictEqual(value, before[name])) return [name, before[name]]
      hasChanged = true
      return [name, value]
    })
    if (!hasChanged) return
    this.#values = Object.fromEntries(values)
    for (const listener of [...this.#listeners]) guarded(() => listener(this.values))
  }

  /** Returns null if the setting has no znode. */
  #decode(name: string, codec: SettingCodec): (Decoded & { mzxid: bigint }) | null {
    const path = childPath(this.#path, name)
    const znode = this.#snapshot.get(path) ?? null
    if (znode === null) return null
    const known = this.#decoded.get(name)
    if (known?.mzxid === znode.stat.mzxid) return known
    const decoded = { ...codec.decode(znode.data?.toString() ?? ''), mzxid: znode.stat.mzxid }
    this.#decoded.set(name, decoded)
    if (decoded.problem !== undefined && this.#isOpen) this.#report(`${path} ${decoded.problem}`)
    return decoded
  }

  /**
   * A consistent snapshot of the current settings. A later change creates a new object, and does not modify
   * this object.
   */
  get values(): SettingsOf<D> {
    return this.#values as SettingsOf<D>
  }

  /**
   * Calls `listener` after each change, until the returned function is called. If the listener throws, the
   * error becomes an uncaught exception.
   *
   * @example const stop = config.onChange(({ batchSize }) => console.log(batchSize))
   */
  onChange(listener: (values: SettingsOf<D>) => void): () => void {
    checkListener(listener, 'the listener of onChange')
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Changes settings for all applications, in one transaction. The changes must fit into one request, which
   * is limited to 1 MB by default. When the promise resolves, `values` reflects this write or a later write.
   *
   * @throws {TypeError} If a value is invalid.
   * @example await config.set({ batchSize: 20 })
   */
  async set(changes: Partial<SettingsOf<D>>): Promise<void> {
    const texts = this.#encode(changes, 'set')
    await this.#writes.take(() => this.#overwrite(texts))
    await this.#reader.refresh()
  }

  /**
   * Applies `changes` only if the current settings match `expected`. Returns true if the changes were
   * applied.
   *
   * @throws {UnknownOutcomeError} If the connection breaks during the write, and the client cannot find out
   *   afterwards whether the write was applied.
   * @example await config.compareAndSet({ primary: 'db1' }, { primary: 'db2', epoch: 8 })
   */
  async compareAndSet(expected: Partial<SettingsOf<D>>, changes: Partial<SettingsOf<D>>): Promise<boolean> {
    this.#checkDeclared(expected, 'compareAndSet')
    this.#checkDeclared(changes, 'compareAndSet')
    const conditions = Object.entries(expected)
    const texts = this.#encode(changes, 'compareAndSet')
    const isApplied = await this.#writes.take(() => this.#writeIf(conditions, texts))
    await this.#reader.refresh()
    return isApplied
  }

  /**
   * Calls `change` with the current settings, and applies the changes that it returns. If another client
   * changes a setting in the meantime, `change` is called again, so that no update is lost.
   *
   * @throws {TypeError} If `change` is an async function.
   * @throws {UnknownOutcomeError} If the connection breaks during the write, and the client cannot find out
   *   afterwards whether the write was applied.
   * @example await config.update(({ hosts }) => ({ hosts: [...hosts, 'db3'] }))
   */
  async update(change: (values: SettingsOf<D>) => Partial<SettingsOf<D>>): Promise<void> {
    checkListener(change, 'the argument of update')
    // Queue the whole read-modify-write cycle, including the call to `change`. Otherwise each completed
    // update would invalidate this client's other queued updates, and force them to retry.
    await this.#writes.take(async () => {
      for (;;) {
        const { values } = this
        // Pass a copy to `change`. If the callback modified an array in place, it would corrupt the expected
        // values of the compare-and-set.
        const changes = change(structuredClone(values))
        if (changes instanceof Promise)
          throw new TypeError(
            'the argument of update is an async function; it must return the changes at once',
          )
        this.#checkDeclared(changes, 'update')
        if (await this.#writeIf(Object.entries(values), this.#encode(changes, 'update'))) break
      }
      await this.#reader.refresh()
    })
  }

  #checkDeclared(settings: object, subject: string): void {
    checkSettings(settings, subject)
    for (const name of Object.keys(settings))
      if (!this.#codecs.has(name))
        throw new TypeError(`${this.#path} has no setting ${name}; add it to the defaults`)
  }

  #encode(changes: object, subject: string): Texts {
    checkSettings(changes, subject)
    const texts = new Map<string, string>()
    for (const [name, value] of Object.entries(changes)) {
      if (value === undefined) continue
      const path = childPath(this.#path, name)
      const codec = this.#codecs.get(name) ?? new SettingCodec(name, value)
      if (!this.#codecs.has(name))
        this.#zk.runtime.log.warnOnce(
          `${path} is missing from the defaults, so this client writes the setting but will never read it`,
        )
      const text = codec.encode(value)
      const { problem } = codec.decode(text)
      if (problem !== undefined) throw new TypeError(`the new value of ${path} ${problem}`)
      texts.set(path, text)
    }
    return texts
  }

  async #overwrite(texts: Texts): Promise<void> {
    if (texts.size === 0) return
    const zk = this.#zk
    const paths = [...texts.keys()]
    let exists = paths.map(path => Boolean(this.#snapshot.get(path)))
    for (;;) {
      const operations = [...texts].map(
        ([path, data], index): Operation =>
          exists[index] ? { op: 'setData', path, data } : { op: 'create', path, data },
      )
      try {
        if (await commitSettings(zk, this.#path, operations)) return
      } catch (error) {
        // If it is unknown whether the write was applied, write again, because `set` must not resolve before
        // the values are stored.
        if (!(error instanceof UnknownOutcomeError)) throw error
      }
      exists = await persist(zk, () => Promise.all(paths.map(async path => (await zk.exists(path)) !== null)))
    }
  }

  async #writeIf(conditions: readonly (readonly [string, unknown])[], texts: Texts): Promise<boolean> {
    const zk = this.#zk
    for (;;) {
      // Sync with the leader first. Otherwise stale values from a lagging follower could make the comparison
      // fail.
      await catchUp(zk)
      await this.#reader.current()
      if (!conditions.every(([name, value]) => isDeepStrictEqual(this.#values[name], value))) return false
      if (texts.size === 0) return true
      const compared = conditions.map(([name]) => childPath(this.#path, name))
      const write = { path: this.#path, snapshot: this.#snapshot, compared, texts }
      if (await commitIfUnchanged(zk, write)) return true
    }
  }

  /** Stops following changes. */
  async close(): Promise<void> {
    await this.#reader.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

function checkSettings(settings: unknown, subject: string): void {
  if (!isJsonObject(settings) || settings instanceof Promise)
    throw new TypeError(`${subject} takes settings such as { batchSize: 10 }, not ${describe(settings)}`)
}
