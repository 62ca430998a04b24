import { randomUUID } from 'node:crypto'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { SkipReason, TransferView } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { Scan } from './scan.ts'

const maxRunning = 8
/** Finished transfers that are remembered, until their owner dismisses them. */
const maxFinished = 100

/** The user who starts a transfer, and the topic on whose page it is shown. */
export interface Owner {
  user: string | null
  topic: string
}

/** The progress of an export, import or replay, and the switch that cancels it. */
export class Transfer {
  readonly view: TransferView
  readonly warnings: string[] = []
  readonly #cancelling = new AbortController()
  readonly #onWarning: (text: string) => void

  constructor(kind: TransferView['kind'], onWarning: (text: string) => void = () => {}) {
    this.#onWarning = onWarning
    this.view = {
      id: randomUUID(),
      kind,
      state: 'running',
      share: null,
      written: 0,
      targets: [],
      skipped: {},
      notices: [],
      error: null,
      resume: null,
    }
  }

  get signal(): AbortSignal {
    return this.#cancelling.signal
  }

  cancel(): void {
    this.#cancelling.abort()
  }

  skip(reason: SkipReason, count = 1): void {
    if (count > 0) this.view.skipped[reason] = (this.view.skipped[reason] ?? 0) + count
  }

  /** Adds a notice that the user should get at once. */
  warn(text: string): void {
    if (this.warnings.includes(text)) return
    this.warnings.push(text)
    this.view.notices.push(text)
    this.#onWarning(text)
  }

  follow({ progress: { scanned, total }, filter: { notice } }: Scan): void {
    this.view.share = total ? Math.min(1, scanned / total) : null
    this.view.notices = notice === null ? [...this.warnings] : [...this.warnings, notice]
  }

  /** Resolves when the work has ended, to its error if it failed. */
  async run(work: () => Promise<void>): Promise<Error | null> {
    try {
      await work()
      Object.assign(this.view, { state: 'done', share: 1, resume: null })
      return null
    } catch (error) {
      reportIfBug(error)
      const isCancelled = this.signal.aborted && (error as Error).name === 'AbortError'
      this.view.state = isCancelled ? 'cancelled' : 'failed'
      this.view.error = isCancelled ? null : (error as Error).message
      return isCancelled ? null : (error as Error)
    }
  }
}

/** The running and the recently finished transfers. Each user sees only their own. */
export class TransferList {
  readonly #owners = new Map<Transfer, Owner>()

  demandRoom(): void {
    if ([...this.#owners.keys()].filter(({ view }) => view.state === 'running').length >= maxRunning)
      throw new RequestError(
        503,
        `${maxRunning} exports, imports and replays are running. Retry when one has ended`,
      )
  }

  start(kind: TransferView['kind'], owner: Owner): Transfer {
    this.demandRoom()
    const finished = [...this.#owners.keys()].filter(({ view }) => view.state !== 'running')
    for (const old of finished.slice(0, -maxFinished)) this.#owners.delete(old)
    const transfer = new Transfer(kind)
    this.#owners.set(transfer, owner)
    return transfer
  }

  of({ user, topic }: Owner): Transfer[] {
    return [...this.#owners].flatMap(([transfer, owner]) =>
      owner.user === user && owner.topic === topic ? transfer : [],
    )
  }

  /** Cancels a running transfer, and forgets a finished one. */
  remove(id: string, owner: Owner): void {
    const transfer = this.of(owner).find(({ view }) => view.id === id)
    if (transfer === undefined) throw new RequestError(404, `${owner.topic} has no transfer ${id}`)
    if (transfer.view.state === 'running') transfer.cancel()
    else this.#owners.delete(transfer)
  }

  cancelAll(): void {
    for (const transfer of this.#owners.keys()) transfer.cancel()
  }
}
