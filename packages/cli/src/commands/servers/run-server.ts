import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { isWindows, serverEnvironment } from '@vivarium/platform/internal'
import { serverArguments } from '../../programs.ts'
import { appenderEnvironment, type LogFiles, type Server } from './log-files.ts'

/**
 * Runs a server until it exits. Except on Windows, the server replaces this process (execve), so it receives
 * signals directly and determines the exit code.
 */
export async function runInForeground(
  server: Server,
  argv: readonly string[],
  appenders: LogFiles['appenders'],
  environment = process.env,
): Promise<number> {
  const args = [...serverArguments(server), ...argv]
  const env = { ...serverEnvironment(server, environment), ...appenderEnvironment(appenders) }
  if (!isWindows) return process.execve!(process.execPath, [process.execPath, ...args], env)
  // Ctrl-C reaches the server, too, and this process must outlive it.
  process.on('SIGINT', () => {})
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit', env }), 'exit')
  return code ?? 1
}

/** Starts a server that outlives this process and its terminal. */
export function runInBackground(
  server: Server,
  argv: readonly string[],
  files: LogFiles,
  environment = process.env,
): ChildProcess {
  const env = {
    ...serverEnvironment(server, environment),
    ...appenderEnvironment(files.appenders),
    // The server writes its log to this file itself, so that it can rotate the file.
    VIVARIUM_LOG_FILE: files.console,
  }
  const output = openSync(files.console, 'a')
  try {
    const child = spawn(process.execPath, [...serverArguments(server), ...argv], {
      stdio: ['ignore', output, output],
      detached: true,
      env,
    })
    child.unref()
    return child
  } finally {
    closeSync(output)
  }
}
