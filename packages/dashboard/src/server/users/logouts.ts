import type { Disk } from '@vivarium/platform'
import { nullIfMissing } from '@vivarium/platform/internal/base'
import { endOf } from './sessions.ts'

/**
 * The sessions that their users have ended before they expired. A session is a signed claim, so it stays valid unless
 * it is listed here. The list has a file wherever the signing secret has one, so that a restart revives no session.
 */
export class Logouts {
  readonly #disk: Disk
  readonly #file: string | null
  readonly #ended: Set<string>
  /** The open connections of each session, by the functions that close them. */
  readonly #connections = new Map<string, Set<() => void>>()
  #saving: Promise<unknown> = Promise.resolve()

  private constructor(disk: Disk, file: string | null, ended: readonly string[]) {
    this.#disk = disk
    this.#file = file
    this.#ended = new Set(ended)
  }

  static async open(disk: Disk, file: string | null): Promise<Logouts> {
    const content = file === null ? null : await disk.readFile(file).catch(nullIfMissing)
    return new Logouts(disk, file, content?.toString().match(/\S+/g) ?? [])
  }

  has(session: string): boolean {
    return this.#ended.has(session)
  }

  /** Calls `close` when the session ends, unless the returned function has been called before. */
  onLogout(session: string, close: () => void): () => void {
    const closers = this.#connections.get(session) ?? new Set()
    this.#connections.set(session, closers.add(close))
    return () => {
      if (closers.delete(close) && closers.size === 0) this.#connections.delete(session)
    }
  }

  /** Ends a valid session at once. Resolves when that is durable. */
  async add(session: string, nowMs: number): Promise<void> {
    for (const old of this.#ended) if (endOf(old) <= nowMs) this.#ended.delete(old)
    this.#ended.add(session)
    for (const close of [...(this.#connections.get(session) ?? [])]) close()
    const file = this.#file
    if (file === null) return
    const save = () => this.#disk.replaceFile(file, [...this.#ended].join('\n'), { isSecret: true })
    this.#saving = this.#saving.then(save, save)
    await this.#saving
  }
}
