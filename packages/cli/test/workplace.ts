import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { fileURLToPath } from 'node:url'
import { until } from '../../test-support/src/until.ts'
import { commandLineOf, ownProcesses } from '../src/process-list.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/**
 * A folder in which a user runs the scripts of bin/. When the test ends, every server whose command line
 * names a file in this folder is killed.
 */
export function workplace(t: TestContext, env: NodeJS.ProcessEnv) {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-background-'))
  const at = (path: string) => join(folder, path)
  const pidsOf = (path: string) =>
    ownProcesses().flatMap(({ pid, line }) => (line.includes(at(path)) ? [pid] : []))
  t.after(() => {
    for (const pid of pidsOf('')) process.kill(pid, 'SIGKILL')
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  const read = (path: string) => (existsSync(at(path)) ? readFileSync(at(path), 'utf8') : '')
  return {
    at,
    read,
    pidsOf,
    /** Copies a file of the project, and adds settings that override the file's own. */
    copy(from: string, to: string, ...settings: string[]) {
      mkdirSync(at(join(to, '..')), { recursive: true })
      writeFileSync(at(to), [readFileSync(join(root, from), 'utf8'), ...settings].join('\n'))
    },
    run: (script: string, ...args: string[]) =>
      new Promise<{ code: unknown; stdout: string; stderr: string }>(resolve => {
        const options = { cwd: folder, env: { ...process.env, ...env } }
        execFile(join(root, 'bin', script), args, options, (error, stdout, stderr) =>
          resolve({ code: error?.code ?? 0, stdout, stderr }),
        )
      }),
    async kill(path: string) {
      const [pid] = pidsOf(path)
      process.kill(pid!, 'SIGKILL')
      await until(() => commandLineOf(pid!) === null, 'the process exits')
    },
    untilLogged: (path: string, pattern: RegExp, count = 1) =>
      until(
        () => (read(path).match(new RegExp(pattern, 'gm'))?.length ?? 0) >= count,
        () => `${path} has ${pattern} ${count} times:\n${read(path)}`,
      ),
  }
}
