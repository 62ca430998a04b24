import { ByteWriter } from '@vivarium/bytes'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { CommandIo } from '../../../io.ts'
import { ToolError } from '../../../tool/tool.ts'
import type { RecordDecoder } from './decoding.ts'
import type { PrintableRecord, Printer } from './record-printer.ts'
import type { RecordSearch } from './record-search.ts'

export interface PrintingOptions {
  /** −1: all. */
  maxMessages: number
  /** −1: no limit. */
  timeoutMs: number
  /** Whether to continue after records that cannot be printed. */
  skipsErrors: boolean
  printer: Printer
  decoder?: RecordDecoder | undefined
  search?: RecordSearch | undefined
}

/** Records are buffered up to this size: one write per record would dominate the run time. */
const writeBytes = 64 * 1024

/** Prints records until --max-messages, --timeout-ms, Ctrl-C or a closed output ends it. */
export class Printing {
  readonly #settings: PrintingOptions
  readonly #io: CommandIo
  readonly #ended = Promise.withResolvers<null>()
  readonly #unwritten = new ByteWriter()
  #timer: NodeJS.Timeout | null = null
  #isWriting = false
  /** How many records have been printed. */
  count = 0
  isOver = false
  /** Whether a write has failed, as in `… | head`. The owner of the stream reports other causes. */
  isOutputClosed = false

  constructor(settings: PrintingOptions, io: CommandIo) {
    this.#settings = settings
    this.#io = io
    process.once('SIGINT', this.#end)
    process.once('SIGTERM', this.#end)
    if (settings.maxMessages === 0) this.#end()
    this.#expectMore()
  }

  /** Waits for `task`. Resolves to null if printing ends first. */
  async orEnd<T>(task: Promise<T>): Promise<T | null> {
    if (this.isOver) task.catch(reportIfBug)
    return this.isOver ? null : await Promise.race([task, this.#ended.promise])
  }

  /** Resolves when printing has ended. */
  get ended(): Promise<null> {
    return this.#ended.promise
  }

  /**
   * Prints the records, unless printing ends first. Returns how many of them it has printed or skipped. It takes many
   * records, because a promise for each would cost more than printing it.
   */
  async print(records: Iterable<PrintableRecord>): Promise<number> {
    const { printer, decoder, search, maxMessages } = this.#settings
    const output = this.#unwritten
    let takenCount = 0
    for (const record of records) {
      if (this.isOver) break
      takenCount++
      this.#expectMore()
      try {
        if (search !== undefined && !(await search.matches(record))) continue
        printer.print(decoder?.appliesTo(record) ? await decoder.decode(record) : record, output)
      } catch (error) {
        if (!this.#settings.skipsErrors || !(error instanceof ToolError)) throw error
        this.#io.stderr.write(`Error processing message, skipping this message: ${error.message}\n`)
        continue
      }
      if (++this.count === maxMessages) this.#end()
      if (output.length >= writeBytes) await this.flush()
    }
    return takenCount
  }

  /** Resolves when the records printed so far have left this process. Call before you wait for more. */
  async flush(): Promise<void> {
    if (this.#unwritten.length === 0) return
    // The stream may keep the bytes, so it gets a copy.
    const bytes = Buffer.from(this.#unwritten.written())
    this.#unwritten.reset()
    this.#isWriting = true
    const error = await new Promise(resolve => this.#io.stdout.write(bytes, resolve))
    this.#isWriting = false
    if (!error) return this.#expectMore()
    this.isOutputClosed = true
    this.#end()
  }

  async finish(): Promise<void> {
    this.#end()
    await this.flush()
    process.off('SIGINT', this.#end)
    process.off('SIGTERM', this.#end)
    if (this.isOutputClosed) return
    for (const remark of this.#settings.search?.remarks ?? []) this.#io.stderr.write(`WARN ${remark}\n`)
    this.#io.stderr.write(`Processed a total of ${this.count} messages\n`)
  }

  #end = (): void => {
    this.isOver = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#ended.resolve(null)
  }

  /** Time spent waiting for a slow reader of the output does not count. `flush` restarts the timer. */
  #timeOut = (): void => {
    if (!this.#isWriting) this.#end()
  }

  #expectMore(): void {
    const { timeoutMs } = this.#settings
    if (timeoutMs < 0 || this.isOver) return
    if (this.#timer === null) this.#timer = setTimeout(this.#timeOut, timeoutMs)
    else this.#timer.refresh()
  }
}
