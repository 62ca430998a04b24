import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isWindows } from '@vivarium/platform/internal'
import type { Command } from '../io.ts'
import { isServerCommand } from '../programs.ts'

/** Stops all servers of one kind that this user runs from this installation. */
export function stopServer(title: string, server: string): Command {
  return async (_, io) => {
    if (isWindows) {
      io.stderr.write(
        `Windows has no signal that stops a server gracefully. Fix: press Ctrl-C in the window of the ${title} server, or use vivarium up and vivarium down\n`,
      )
      return 1
    }
    const pids = running().flatMap(({ pid, line }) => (isServerCommand(line, server) ? [pid] : []))
    if (pids.length === 0) {
      io.stdout.write(`No ${title} server to stop\n`)
      return 1
    }
    const signal = process.env.SIGNAL ?? 'TERM'
    for (const pid of pids) process.kill(pid, `SIG${signal}` as NodeJS.Signals)
    return 0
  }
}

/** This user's processes with their command lines. Small systems have no `ps`, but Linux always lists processes in /proc. */
function running(): { pid: number; line: string }[] {
  if (!existsSync('/proc/self/cmdline')) {
    const text = execFileSync('ps', ['-ww', '-u', String(process.getuid!()), '-o', 'pid=,args='], {
      encoding: 'utf8',
    })
    return [...text.matchAll(/^\s*(\d+) (.*)$/gm)].map(([, pid, line]) => ({ pid: Number(pid), line: line! }))
  }
  return readdirSync('/proc')
    .filter(name => /^\d+$/.test(name))
    .flatMap(name => {
      try {
        const status = readFileSync(join('/proc', name, 'status'), 'utf8')
        if (!status.includes(`\nUid:\t${process.getuid!()}\t`)) return []
        const line = readFileSync(join('/proc', name, 'cmdline'), 'utf8')
          .replaceAll('\0', ' ')
          .trim()
        return [{ pid: Number(name), line }]
      } catch {
        // It has exited in the meantime.
        return []
      }
    })
}
