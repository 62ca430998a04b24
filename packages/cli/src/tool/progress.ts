import type { CommandIo } from '../io.ts'
import { formatDuration, formatSize } from './quantities.ts'

const redrawEveryMs = 200
/**
 * The transfer rate is unreliable at first, so the rate and the remaining time are shown only after this
 * long.
 */
const minSampleMs = 1_000
const clearLine = '\r\x1b[K'

/** The terminals that currently show a progress line. */
const drawnOn = new WeakSet<object>()

/** Removes the progress line, if the terminal shows one. `Output` calls this function before printing. */
export function clearProgress(stderr: CommandIo['stderr']): void {
  if (drawnOn.delete(stderr)) stderr.write(clearLine)
}

/**
 * Shows the progress of a long operation on standard error. In a terminal, one line is redrawn in place. If
 * standard error is not a terminal, only a slow operation prints progress, as an occasional new line.
 */
export class Progress {
  readonly #stream: CommandIo['stderr']
  /** Whether standard error is a terminal. */
  readonly isLive: boolean
  readonly #everyMs: number
  readonly #startedMs = performance.now()
  #shownMs = this.#startedMs

  constructor({ stderr }: CommandIo, logEveryMs = 5_000) {
    this.#stream = stderr
    this.isLive = (stderr as Partial<NodeJS.WriteStream>).isTTY === true
    this.#everyMs = this.isLive ? redrawEveryMs : logEveryMs
  }

  /**
   * Shows `text` as the current progress. Does nothing if the previous update was less than `#everyMs` ago.
   */
  show(text: string): void {
    const nowMs = performance.now()
    if (nowMs - this.#shownMs < this.#everyMs) return
    this.#shownMs = nowMs
    if (!this.isLive) return void this.#stream.write(`${text}\n`)
    // Truncate the text to the terminal's width, because a wrapped line cannot be redrawn.
    const { columns } = this.#stream as Partial<NodeJS.WriteStream>
    this.#stream.write(clearLine + text.slice(0, (columns || 80) - 1))
    drawnOn.add(this.#stream)
  }

  /** Shows what the operation is waiting for, and how long the operation has been running. */
  waitFor(what: string): void {
    this.show(`Waiting for ${what} … ${formatDuration(performance.now() - this.#startedMs)}`)
  }

  /**
   * Awaits a step that is usually quick. If the step is slow and standard error is a terminal, shows what the
   * command is waiting for.
   */
  async during<T>(what: string, step: Promise<T>): Promise<T> {
    if (!this.isLive) return step
    const timer = setInterval(() => this.waitFor(what), 1_000)
    try {
      return await step
    } finally {
      clearInterval(timer)
      this.clear()
    }
  }

  /** Removes the line from the terminal, so that other text can be printed. */
  clear(): void {
    clearProgress(this.#stream)
  }
}

/**
 * Describes a transfer, as in `12.0 MB of 48.0 MB (25 %), 4.0 MB/s, about 9 s left`. If `doneBytes` exceeds
 * `totalBytes`, the total was a wrong estimate and is left out.
 */
export function transferText(doneBytes: number, totalBytes: number, elapsedMs: number): string {
  const hasTotal = totalBytes > 0 && doneBytes <= totalBytes
  const share = hasTotal
    ? ` of ${formatSize(totalBytes)} (${Math.floor((100 * doneBytes) / totalBytes)} %)`
    : ''
  if (elapsedMs < minSampleMs || doneBytes === 0) return formatSize(doneBytes) + share
  const bytesPerMs = doneBytes / elapsedMs
  const leftMs = Math.max(1_000, (totalBytes - doneBytes) / bytesPerMs)
  const left = hasTotal && doneBytes < totalBytes ? `, about ${formatDuration(leftMs)} left` : ''
  return `${formatSize(doneBytes)}${share}, ${formatSize(bytesPerMs * 1000)}/s${left}`
}
