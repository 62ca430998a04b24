import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isWindows } from '@vivarium/platform/internal'
import type { Command } from '../io.ts'
import { serverArguments, serverEnvironment } from '../programs.ts'

/** Runs one server with a configuration file, with the arguments of Apache's start scripts. */
export function startServer(name: string, server: string, usage: string): Command {
  return async (argv, io) => {
    const help = `USAGE: ${name} [-daemon] ${usage}\n`
    if (argv.length === 0) {
      io.stderr.write(help)
      return 1
    }
    if (argv[0] === '-h' || argv[0] === '--help') {
      io.stdout.write(`${help}Starts the server that the file describes, until it is stopped with Ctrl-C or SIGTERM.
  -daemon  runs it in the background, and writes its log to logs/${server}.out
`)
      return 0
    }
    if (argv[0] === '-daemon') {
      runInBackground([...serverArguments(server), ...argv.slice(1)], server)
      return 0
    }
    const args = [...serverArguments(server), ...argv]
    if (isWindows) return runAsChild(args, serverEnvironment(server))
    // The server replaces this process (exec), so signals and the exit code are its own.
    return process.execve!(process.execPath, [process.execPath, ...args], serverEnvironment(server))
  }
}

async function runAsChild(args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  // Ctrl-C reaches the server, too, and this process must outlive it.
  process.on('SIGINT', () => {})
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit', env }), 'exit')
  return code ?? 1
}

function runInBackground(args: readonly string[], server: string): void {
  const folder = process.env.LOG_DIR ?? resolve('logs')
  mkdirSync(folder, { recursive: true })
  const log = openSync(join(folder, `${server}.out`), 'w')
  const env = serverEnvironment(server)
  spawn(process.execPath, args, { stdio: ['ignore', log, log], detached: true, env }).unref()
  closeSync(log)
}
