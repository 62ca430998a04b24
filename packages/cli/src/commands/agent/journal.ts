import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { openLogSpool, spoolFiles } from '@vivarium/log-feed'
import { background, type Log, sleep } from '@vivarium/platform'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import { nodeClock } from '@vivarium/platform/node'

const retryMs = 5_000
/**
 * The number of existing journal entries to copy into the spool file when the agent starts for the first
 * time.
 */
const firstEntries = 1_000
/**
 * The number of bytes to read from the end of the spool file to find its last line. This must exceed the
 * longest line: journald splits lines at 48 KiB, and JSON may escape each byte.
 */
const tailBytes = 512 * 1024

/**
 * Copies the journal of a systemd unit into a spool file. Each line of the file includes its journal cursor,
 * so the agent can resume from the last line after a crash without losing or repeating an entry.
 */
export class Journal {
  /** The error that currently prevents copying journal entries, or null if copying works. */
  problem: string | null = null
  readonly #unit: string
  readonly #log: Log
  readonly #write: (line: string) => void
  #cursor: string | null

  static async open(unit: string, path: string, log: Log, signal: AbortSignal): Promise<Journal> {
    const write = await openLogSpool(path, error =>
      log.error(`Lines of ${unit} are lost: ${path}: ${error.message}`),
    )
    const journal = new Journal(unit, log, write, await lastCursorIn(path))
    background(journal.#run(signal), error => journal.#report(error.message))
    return journal
  }

  private constructor(unit: string, log: Log, write: (line: string) => void, cursor: string | null) {
    this.#unit = unit
    this.#log = log
    this.#write = write
    this.#cursor = cursor
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(nodeClock, retryMs, signal)) {
      const reason = await this.#follow(signal).catch((error: Error) => {
        reportIfBug(error)
        return error.message
      })
      if (!signal.aborted) this.#report(`journalctl failed: ${reason}`)
    }
  }

  /** Runs journalctl and copies its entries. When journalctl exits, resolves to its final error message. */
  async #follow(signal: AbortSignal): Promise<string> {
    // --merge is needed because journalctl --follow would otherwise skip the entries of earlier boots.
    const args = [
      `--unit=${this.#unit}`,
      '--follow',
      '--merge',
      '--all',
      '--output=json',
      '--output-fields=MESSAGE,_TRANSPORT',
    ]
    const start =
      this.#cursor === null ? [`--lines=${firstEntries}`] : [`--after-cursor=${this.#cursor}`, '--no-tail']
    const child = spawn('journalctl', [...args, ...start], { signal, stdio: ['ignore', 'pipe', 'pipe'] })
    let said = ''
    child.stderr.on('data', (chunk: Buffer) => {
      said = `${said}${chunk}`.slice(-1_000)
      if (/not seeing messages|insufficient permissions|No journal files/.test(said))
        this.#report('the agent cannot read the journal; add its user to the group systemd-journal')
    })
    createInterface({ input: child.stdout }).on('line', line => this.#copy(line))
    child.once('spawn', () => {
      this.problem = null
    })
    const [code] = await once(child, 'close')
    return said.trim() || `exit code ${code}`
  }

  #copy(json: string): void {
    // If journalctl is killed, its last line is incomplete. Skip that line: the next journalctl process
    // delivers the entry again.
    const entry = tryParseJson(json)
    if (typeof entry?.__CURSOR !== 'string') return
    const { __CURSOR: cursor, __REALTIME_TIMESTAMP: microseconds, MESSAGE: message = '' } = entry
    this.#cursor = cursor
    this.problem = null
    // A message that is not printable UTF-8 comes as an array of bytes.
    const text = Array.isArray(message) ? Buffer.from(message).toString() : String(message)
    const time = new Date(Number(microseconds) / 1000).toISOString()
    // The messages that systemd itself logs about the unit, such as its exit code, have no timestamp or
    // level. Add both so that the monitor can parse these messages.
    const lines =
      entry._TRANSPORT === 'journal' && !/^[[{\d]/.test(text) ? [`${time} INFO ${text}`] : text.split('\n')
    // Write the lines in Docker's JSON log format, which the monitor can already parse.
    this.#write(lines.map(log => `${JSON.stringify({ log, time, cursor })}\n`).join(''))
  }

  #report(problem: string): void {
    if (problem !== this.problem) this.#log.error(`The journal of ${this.#unit} cannot be read: ${problem}`)
    this.problem = problem
  }
}

async function lastCursorIn(path: string): Promise<string | null> {
  for (const name of [path, ...(await spoolFiles.rotated(path)).toReversed()]) {
    const file = await spoolFiles.open(name)
    if (file === null) continue
    const tail = Buffer.alloc(tailBytes)
    const count = await file.read(tail, Math.max(0, (await file.size()) - tailBytes))
    await file.close()
    const cursor = [...tail.toString('utf8', 0, count).matchAll(/,"cursor":"([^"]+)"\}\n/g)].at(-1)?.[1]
    if (cursor !== undefined) return cursor
  }
  return null
}
