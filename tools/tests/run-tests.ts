import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The cache of `bin/runtime.sh`. Without it, each test file spends a second on compiling the sources that it imports. */
const compiled = join(import.meta.dirname, '..', 'node_modules', '.cache', 'compiled')

const lookEveryMs = 1_000
/** A gap this long means that the machine was suspended; a busy machine causes shorter ones. */
const stoodStillMs = 15_000

/**
 * Runs `node --test` and returns its exit code. If the machine was suspended meanwhile (a closed laptop, a paused virtual
 * machine), sessions and timeouts have expired although the code is correct: the failed tests then run once more.
 */
export async function runTests(
  options: readonly string[],
  files: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'tests-'))
  const state = `--test-rerun-failures=${join(folder, 'passed.json')}`
  const run = async () => {
    const args = [...process.execArgv, '--test', state, ...options, ...files]
    const child = spawn(process.execPath, args, {
      stdio: 'inherit',
      env: { NODE_COMPILE_CACHE: compiled, ...env },
    })
    const [code] = await once(child, 'exit')
    return (code as number | null) ?? 1
  }
  try {
    const pauses = new Pauses()
    const code = await run()
    const longestMs = pauses.stop()
    if (code === 0 || longestMs < stoodStillMs) return code
    console.error(
      `\nThis machine was suspended for ${Math.round(longestMs / 1_000)} s. Running the failed tests once more.\n`,
    )
    return await run()
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Makes all Node processes of the tests load `lag.mjs`. */
export function withLag(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''} --import=${import.meta.resolve('./lag.mjs')}` }
}

/** Measures how long the machine was suspended: a timer that fires every second fires late then. */
class Pauses {
  readonly #timer: NodeJS.Timeout
  #lastMs = performance.now()
  #longestMs = 0

  constructor() {
    this.#timer = setInterval(() => this.#look(), lookEveryMs)
  }

  #look(): void {
    const nowMs = performance.now()
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastMs - lookEveryMs)
    this.#lastMs = nowMs
  }

  /** Stops measuring. Returns the longest pause in milliseconds. */
  stop(): number {
    clearInterval(this.#timer)
    this.#look()
    return this.#longestMs
  }
}
