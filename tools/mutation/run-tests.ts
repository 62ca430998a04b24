import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { PlantedBug } from '../../packages/simulator/src/planted-bugs.ts'
import { testEnvironment } from '../tests/environment.ts'

type Outcome = 'survived' | 'killed' | 'timed out'

function filesOf(pattern: string): string[] {
  return globSync(`packages/${pattern}`).sort()
}

/** Runs the tests whose titles contain `title`, with a bug planted. Stops at the first failed test. */
export async function runTests(
  pattern: string,
  bug: PlantedBug | null,
  timeout: number,
  title = '',
): Promise<Outcome> {
  const hooks = ['../tests/resolver.mjs', '../tests/guard-thread-pool.mjs', './apply.ts'].map(
    path => `--import=${import.meta.resolve(path)}`,
  )
  const filter = title === '' ? [] : [`--test-name-pattern=${RegExp.escape(title)}`]
  const args = [
    ...hooks,
    ...filter,
    '--test',
    '--test-isolation=none',
    '--test-reporter=tap',
    ...filesOf(pattern),
  ]
  const options = { env: testEnvironment(process.env), timeout, killSignal: 'SIGKILL' } as const
  const child = spawn(process.execPath, args, options)
  child.stdin.end(JSON.stringify(bug))
  child.stderr.resume()
  let hasFailed = false
  createInterface(child.stdout).on('line', line => {
    hasFailed ||= /^ *not ok/.test(line) && child.kill('SIGKILL')
  })
  const [code] = await once(child, 'close')
  return code === 0 ? 'survived' : code === null && !hasFailed ? 'timed out' : 'killed'
}
