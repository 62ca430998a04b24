import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { relative } from 'node:path'
import { createInterface } from 'node:readline'
import { BugFile } from './bug-file.ts'
import { testEnvironment } from './environment.ts'
import { Report, type Result } from './report.ts'
import { resultMark } from './reporter.ts'

/** One call of `node --test`. */
export interface Run {
  flags: readonly string[]
  files: readonly string[]
  /** Additional environment variables. */
  env?: NodeJS.ProcessEnv
  /** The time limit of each test, or 0 for none. Default: ten minutes. */
  timeoutMs?: number
  /** Whether `runWithSummary` counts it as a failure if all tests are skipped. */
  isRequired?: boolean
}

/** Runs with more files than this list files instead of tests. */
export const maxFilesInDetail = 3
/** If no test reports a result for this long, the runner lists the unfinished files. */
const silenceMs = 120_000
const tickMs = 1_000
/**
 * A gap this long between two ticks means that the machine was suspended; a busy machine causes shorter ones.
 */
const suspendedMs = 15_000

/** Carries out `concurrency` runs at a time, prints one report of them all, and returns the exit code. */
export function runWithSummary(runs: readonly Run[], concurrency = 1): Promise<number> {
  return namingSuspension(async () => {
    const files = runs.flatMap(run => run.files).map(file => relative('.', file))
    console.log(`Running ${files.length} test files …`)
    const report = new Report(files)
    using silenceTimer = setInterval(() => process.stdout.write(report.unfinished()), silenceMs)
    const onResult = (result: Result) => {
      silenceTimer.refresh()
      process.stdout.write(report.add(result))
    }
    const waiting = runs.values()
    const work = async () => {
      for (const run of waiting) await collect(run, onResult)
    }
    await Promise.all(Array.from({ length: concurrency }, work))
    process.stdout.write(report.summary())
    return report.isSuccess ? 0 : 1
  })
}

/** Carries out a run with Node's own report, which lists each test, and returns the exit code. */
export function runInDetail(run: Run): Promise<number> {
  return namingSuspension(async () => {
    using bugs = new BugFile()
    const child = start(run, bugs)
    child.stdout.pipe(process.stdout)
    const [code] = await once(child, 'close')
    const failures = bugs.failures()
    for (const text of failures) console.log(text)
    return failures.length > 0 ? 1 : (code ?? 1)
  })
}

async function collect(run: Run, onResult: (result: Result) => void): Promise<void> {
  using bugs = new BugFile()
  const flags = [`--test-reporter=${import.meta.resolve('./reporter.ts')}`, ...run.flags]
  const child = start({ ...run, flags }, bugs)
  const seen = new Set<Result['type']>()
  createInterface(child.stdout).on('line', line => {
    const [printed, json] = line.split(resultMark)
    if (printed !== '') console.log(printed)
    if (json === undefined) return
    const result: Result = JSON.parse(json)
    seen.add(result.type)
    onResult(result)
  })
  const [code, signal] = await once(child, 'close')
  for (const text of bugs.failures()) onResult({ type: 'failed', file: '', text })
  if (run.isRequired && !seen.has('passed') && !seen.has('failed'))
    onResult({ type: 'failed', file: '', text: `✖ Error: ${run.files.join(', ')} has run no test` })
  if (seen.has('end') && (code === 0 || seen.has('failed'))) return
  const how = `${signal ?? `exit code ${code}`}${seen.has('end') ? '' : ' before its last test'}`
  onResult({ type: 'failed', file: '', text: `✖ Error: node --test ended with ${how}` })
}

/**
 * Output goes through a pipe, so that no test can tell whether it runs in a terminal. A test that hangs fails
 * after `timeoutMs`.
 */
function start({ flags, files, env, timeoutMs = 600_000 }: Run, bugs: BugFile) {
  const isDebugged = flags.some(flag => flag.startsWith('--inspect'))
  const args = [
    ...process.execArgv,
    `--import=${import.meta.resolve('./resolver.mjs')}`,
    `--import=${import.meta.resolve('./guard-thread-pool.mjs')}`,
    '--test',
    ...(isDebugged ? [] : [`--test-timeout=${timeoutMs}`]),
    ...flags,
    ...files,
  ]
  return spawn(process.execPath, args, {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...testEnvironment(process.env), VIVARIUM_BUG_FILE: bugs.path, ...env },
  })
}

async function namingSuspension(run: () => Promise<number>): Promise<number> {
  let lastMs = performance.now()
  let longestGapMs = 0
  const ticks = setInterval(() => {
    longestGapMs = Math.max(longestGapMs, performance.now() - lastMs)
    lastMs = performance.now()
  }, tickMs)
  const code = await run().finally(() => clearInterval(ticks))
  if (code !== 0 && longestGapMs > suspendedMs)
    console.error(
      `This machine was suspended for ${Math.round(longestGapMs / 1_000)} s, which expires sessions and timeouts in tests.`,
    )
  return code
}
