import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'

/** The cache of `bin/runtime.sh`. Without it, each test file spends a second on compiling the sources that it imports. */
const compiled = join(import.meta.dirname, '..', '..', 'node_modules', '.cache', 'compiled')

/** Runs with more files than this list files instead of tests. */
const maxFilesInDetail = 3
const tickMs = 1_000
/** A gap this long between two ticks means that the machine was suspended; a busy machine causes shorter ones. */
const suspendedMs = 15_000

/** Runs `node --test`, and returns its exit code. A test that hangs fails after ten minutes. */
export async function runTests(
  options: readonly string[],
  files: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<number> {
  const reporter = files.length > maxFilesInDetail ? import.meta.resolve('./reporter.ts') : 'spec'
  const args = [
    ...process.execArgv,
    '--test',
    '--test-timeout=600000',
    `--test-reporter=${reporter}`,
    ...options,
    ...files,
  ]
  const child = spawn(process.execPath, args, {
    stdio: 'inherit',
    env: { NODE_COMPILE_CACHE: compiled, ...env },
  })

  let lastMs = performance.now()
  let longestGapMs = 0
  const ticks = setInterval(() => {
    longestGapMs = Math.max(longestGapMs, performance.now() - lastMs)
    lastMs = performance.now()
  }, tickMs)
  const [code] = await once(child, 'exit')
  clearInterval(ticks)
  if (code !== 0 && longestGapMs > suspendedMs)
    console.error(
      `This machine was suspended for ${Math.round(longestGapMs / 1_000)} s, which expires sessions and timeouts in tests.`,
    )
  return (code as number | null) ?? 1
}

/** Makes all Node processes of the tests load `lag.mjs`. */
export function withLag(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''} --import=${import.meta.resolve('./lag.mjs')}` }
}
