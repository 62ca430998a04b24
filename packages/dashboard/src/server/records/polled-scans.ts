/**
 * Runs searches and live tails whose pages poll for the results.
 *
 * A streamed response holds a connection until it ends, and over HTTP/1.1 a browser has only six for all its tabs.
 * So a scan that is not finished at once goes on here, and each response ends with the id by which the page asks for
 * more. A scan pauses when its page stops asking, and loses nothing if the page asks again before the scan expires.
 */
import { randomUUID } from 'node:crypto'
import { background } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { RecordEvent } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { Visit } from '../users/permissions.ts'
import type { Owner } from './transfer.ts'

/** Most scans finish within this time, and need only one request. */
const firstWaitMs = 300
const pauseAfterMs = 2_000
/** A browser may let a tab in the background run only once a minute. */
const expiryMs = 90_000
const maxBufferedLength = 1024 * 1024
const maxScans = 100

type Read = (signal: AbortSignal) => AsyncIterable<RecordEvent>

export class PolledScans {
  /** The scan that has not been polled for the longest time comes first. */
  readonly #scans = new Map<string, PolledScan>()

  /** Returns the first lines of the response. `onRevoked` is that of the user's visit. */
  async start(owner: Owner, read: Read, onRevoked: Visit['onRevoked']): Promise<string> {
    if (this.#scans.size >= maxScans) this.#scans.values().next().value!.stop()
    const id = randomUUID()
    const scan = new PolledScan(owner, read)
    const release = onRevoked(() => scan.stop())
    scan.stopped.addEventListener('abort', () => {
      release()
      this.#scans.delete(id)
    })
    this.#scans.set(id, scan)
    await scan.untilFinished(firstWaitMs)
    return this.poll(id, owner)
  }

  /** Returns the lines that the scan has found since the last poll. */
  poll(id: string, { user, topic }: Owner): string {
    const scan = this.#scans.get(id)
    if (scan === undefined || scan.owner.user !== user || scan.owner.topic !== topic)
      throw new RequestError(404, 'The dashboard has ended this search. Refresh to start it again.')
    this.#scans.delete(id)
    this.#scans.set(id, scan)
    const lines = scan.take()
    return scan.stopped.aborted ? lines : lines + lineOf({ more: id })
  }

  close(): void {
    for (const scan of this.#scans.values()) scan.stop()
  }
}

class PolledScan {
  readonly owner: Owner
  readonly #stopping = new AbortController()
  readonly #expiry = setTimeout(() => this.stop(), expiryMs).unref()
  #lines = ''
  #isFinished = false
  #polledMs = performance.now()
  #resume = () => {}
  #onFinished = () => {}

  constructor(owner: Owner, read: Read) {
    this.owner = owner
    background(this.#run(read), reportIfBug)
  }

  get stopped(): AbortSignal {
    return this.#stopping.signal
  }

  async #run(read: Read): Promise<void> {
    for await (const event of read(this.stopped)) {
      if (this.stopped.aborted) break
      this.#lines += lineOf(event)
      if (this.#lines.length > maxBufferedLength || performance.now() - this.#polledMs > pauseAfterMs)
        await new Promise<void>(resolve => {
          this.#resume = resolve
        })
    }
    this.#isFinished = true
    this.#onFinished()
  }

  untilFinished(timeoutMs: number): Promise<void> {
    return new Promise(resolve => {
      this.#onFinished = resolve
      setTimeout(resolve, timeoutMs).unref()
    })
  }

  take(): string {
    const lines = this.#lines
    this.#lines = ''
    this.#polledMs = performance.now()
    this.#expiry.refresh()
    this.#resume()
    if (this.#isFinished) this.stop()
    return lines
  }

  stop(): void {
    clearTimeout(this.#expiry)
    this.#stopping.abort()
    this.#resume()
  }
}

function lineOf(event: RecordEvent): string {
  return `${JSON.stringify(event)}\n`
}
