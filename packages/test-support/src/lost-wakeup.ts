import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from './embedded-server.ts'

/** The reason to skip the tests that call `runWithLostWakeup`, or false if this machine can run them. */
export const withoutGcc: string | false =
  !/linux(-gnu)?\n/.test(String(spawnSync('gcc', ['-dumpmachine']).stdout)) && 'needs gcc and glibc'

/**
 * Runs a Node program in a temporary folder, and makes its thread pool lose the first wake-up signal. Returns
 * the program's output. The program should run many file operations, so that there is at least one signal to
 * lose. Node sends a signal only if a thread has fallen asleep between two operations.
 */
export async function runWithLostWakeup(args: readonly string[]): Promise<string> {
  await using folder = await temporaryFolder()
  const cwd = folder.path
  const source = join(import.meta.dirname, 'lost-wakeup.c')
  execFileSync('gcc', ['-shared', '-fPIC', '-pthread', '-o', 'lost-wakeup.so', source, '-ldl'], { cwd })
  const trigger = join(cwd, 'lose-next-wakeup')
  writeFileSync(trigger, '')
  const env = {
    ...process.env,
    // Use one thread, because a second thread could find the queued operation by chance.
    UV_THREADPOOL_SIZE: '1',
    LD_PRELOAD: './lost-wakeup.so',
    LOSE_WAKEUP_FILE: trigger,
  }
  // Omit the test runner's Node flags, because they would install the workaround that the caller is testing.
  const output = execFileSync(process.execPath, args, {
    cwd,
    env,
    timeout: 120_000,
  })
  assert.ok(!existsSync(trigger), 'fault injection failed: the preloaded library dropped no wake-up signal')
  return output.toString()
}
