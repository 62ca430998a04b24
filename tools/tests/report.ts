/** A message of `reporter.ts`. */
export type Result =
  | { type: 'passed' }
  | { type: 'skipped'; text: string }
  | { type: 'failed' | 'output'; file: string; text: string }
  | { type: 'file'; file: string; ms: number; isPassed: boolean }
  | { type: 'end' }

const slowestShown = 10
const unfinishedShown = 4
const keptOutput = 10_000

/**
 * The report of a long run: a line for each file, then the slowest files, skipped tests, failures, and one
 * line of totals.
 */
export class Report {
  readonly #files: readonly string[]
  readonly #durations = new Map<string, number>()
  readonly #outputs = new Map<string, string>()
  readonly #failures: { file: string; text: string }[] = []
  readonly #skipped: string[] = []
  #passed = 0

  constructor(files: readonly string[]) {
    this.#files = files
  }

  /** A run in which a filter has left no test is not a success. */
  get isSuccess(): boolean {
    return this.#failures.length === 0 && this.#passed + this.#skipped.length > 0
  }

  /** Returns the text to print now. */
  add(result: Result): string {
    switch (result.type) {
      case 'passed':
        this.#passed++
        break
      case 'skipped':
        this.#skipped.push(result.text)
        break
      case 'output':
        this.#outputs.set(
          result.file,
          `${this.#outputs.get(result.file) ?? ''}${result.text}`.slice(-keptOutput),
        )
        break
      case 'failed':
        this.#failures.push(result)
        // The summary repeats the text, but it may be half an hour away, and a run that is killed has none.
        return `${result.text}\n`
      case 'file': {
        this.#durations.set(result.file, result.ms)
        const percent = `${Math.floor((100 * this.#durations.size) / this.#files.length)} %`.padStart(5)
        return `${result.isPassed ? '✔' : '✖'} ${percent} ${seconds(result.ms)}  ${result.file}\n`
      }
    }
    return ''
  }

  /**
   * Returns a line that names the first unfinished test files, so that the log shows where a run hangs. A file
   * of unit tests counts as unfinished until the next file has reported its first result, because these files
   * share a process.
   */
  unfinished(): string {
    const files = this.#files.filter(file => !this.#durations.has(file))
    if (files.length === 0) return 'All test files have finished, but a test process has not exited.\n'
    const more = files.length > unfinishedShown ? ` and ${files.length - unfinishedShown} more` : ''
    return `Still waiting for ${files.slice(0, unfinishedShown).join(', ')}${more}\n`
  }

  summary(): string {
    const slowest = [...this.#durations].sort(([, a], [, b]) => b - a).slice(0, slowestShown)
    const failures = [...Map.groupBy(this.#failures, ({ file }) => file)].flatMap(([file, all]) => [
      ...all.map(({ text }) => `${text}\n`),
      ...(this.#outputs.has(file) ? [`Output of ${file}:\n${this.#outputs.get(file)}`] : []),
    ])
    const lines = [
      '\nSlowest files:',
      ...slowest.map(([file, ms]) => `  ${seconds(ms)}  ${file}`),
      '',
      ...this.#skipped.map(text => `﹣ skipped: ${text}`),
      ...failures,
      ...(this.isSuccess || failures.length > 0 ? [] : ['No test matches the given flags.']),
      `${this.#passed} passed, ${this.#failures.length} failed, ${this.#skipped.length} skipped`,
    ]
    return `${lines.join('\n')}\n`
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`.padStart(7)
}
