import { nearest } from '@vivarium/platform'
import { isWindows } from '@vivarium/platform/internal'
import { ownProcesses } from '../../process-list.ts'
import { isServerCommand } from '../../programs.ts'
import { type Tool, ToolError, tool } from '../../tool/tool.ts'

/**
 * Whether the stop command ignores this argument. Many init scripts pass the server's configuration file,
 * which Apache's script ignores too. Arguments that resemble `--help`, `--version` or `--dry-run` are never
 * ignored, so that a typo causes an error instead of stopping the servers.
 */
export function isIgnored(word: string): boolean {
  if (/^(-h|--json|-+(h[elp]{1,4}|dry.*|vers.*))$/.test(word)) return false
  return !word.startsWith('-') || nearest(word.replace(/^-+/, ''), ['help', 'version', 'dry-run']) === null
}

/** Stops all servers of one kind that this user runs from this installation. */
export function stopServer(name: string, title: string, server: string): Tool {
  const spec = {
    name,
    about: `Stop all ${title} servers that this user runs from this installation, gracefully.`,
    runsBare: true,
    options: {},
    examples: [`${name}.sh`, `SIGNAL=KILL ${name}.sh`, `vivarium ${name} --json`],
    exitCodes: { 1: 'no server is running' },
  }
  const command = tool(spec, async (_, __, out) => {
    if (isWindows)
      throw new ToolError(
        `Windows has no signal that stops a server gracefully. Fix: press Ctrl-C in the window of the ${title} server, or use vivarium up and vivarium down`,
      )
    const pids = ownProcesses().flatMap(({ pid, line }) => (isServerCommand(line, server) ? [pid] : []))
    if (pids.length === 0) out.text(`No ${title} server to stop\n`)
    const signal = `SIG${process.env.SIGNAL ?? 'TERM'}` as NodeJS.Signals
    for (const pid of pids) {
      process.kill(pid, signal)
      out.result({ pid, signal }, '')
    }
    return pids.length === 0 ? 1 : 0
  })
  const run: Tool = Object.assign(
    (argv: string[], io: Parameters<Tool>[1]) => {
      const { parsed = [], ignored } = Object.groupBy(argv, word => (isIgnored(word) ? 'ignored' : 'parsed'))
      if (ignored !== undefined)
        io.stderr.write(
          `WARNING: ${ignored.join(' ')} has no effect: this command stops all ${title} servers\n`,
        )
      return command(parsed, io)
    },
    { spec },
  )
  return run
}
