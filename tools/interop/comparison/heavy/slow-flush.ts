import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Can slow down the disk for the programs that this process starts from now on. It needs gcc and glibc. */
export class SlowFlush implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'slow-flush-'))
  readonly #trigger = join(this.#folder, 'slow')
  readonly #preload = process.env.LD_PRELOAD ?? ''

  constructor() {
    const library = join(this.#folder, 'slow-flush.so')
    execFileSync('gcc', [
      '-shared',
      '-fPIC',
      '-o',
      library,
      join(import.meta.dirname, 'slow-flush.c'),
      '-ldl',
    ])
    process.env.LD_PRELOAD = `${this.#preload} ${library}`
    process.env.SLOW_FLUSH_FILE = this.#trigger
  }

  /** Each flush takes 50 ms longer, until the result is disposed. */
  begin(): Disposable {
    writeFileSync(this.#trigger, '')
    return { [Symbol.dispose]: () => rmSync(this.#trigger) }
  }

  [Symbol.dispose](): void {
    process.env.LD_PRELOAD = this.#preload
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
