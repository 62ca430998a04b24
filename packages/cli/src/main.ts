import { nearest } from '@vivarium/platform'
import { bypassProxy, guardAgainstLostWakeups } from '@vivarium/platform/internal'
import { commands, findCommand } from './commands/index.ts'
import { respelled } from './commands/other-spellings.ts'
import type { CommandIo } from './io.ts'
import { openStandardInput } from './standard-input.ts'
import { version } from './version.ts'

let endsWithReader = false
let stdin: NodeJS.ReadableStream | undefined

const io: CommandIo = {
  // Few commands read it, and opening it takes time.
  get stdin() {
    stdin ??= openStandardInput()
    return stdin
  },
  stdout: process.stdout,
  stderr: process.stderr,
  isTty: process.stdout.isTTY === true,
  endWithReader() {
    endsWithReader = true
  },
}

// The reader of a pipe may stop early, as in `… | head`. That must not change a command's exit code, which
// may carry a result such as "not safe to stop". So a command keeps running after its output pipe has closed,
// unless the command would otherwise print forever.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => {
    // Windows reports a closed pipe as EOF, and a pipe that is a socket may be reset.
    if (!['EPIPE', 'EOF', 'ECONNRESET'].includes(error.code ?? '')) {
      if (stream === process.stderr) throw error
      process.stderr.write(`Cannot write to standard output: ${error.message}\n`)
      process.exit(1)
    }
    if (endsWithReader && stream === process.stdout) process.exit(0)
  })

guardAgainstLostWakeups()
bypassProxy()
process.exitCode = await main(process.argv.slice(2))

/**
 * Returns the words that select a help page. Only some subcommands of `zk` have a page of their own.
 * All other arguments are dropped, so that asking for help never runs a command.
 */
function helpTopic([name, action]: string[]): string[] {
  return name === 'zk' && ['history', 'restore', 'settings'].includes(action!) ? [name, action!] : [name!]
}

async function main(typed: string[]): Promise<number> {
  const [name, ...argv] = respelled(typed)
  // `vivarium help topics` is `vivarium topics --help`.
  if (name === 'help' && argv[0] !== undefined) return main([...helpTopic(argv), '--help'])
  if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
    io.stdout.write((await import('./commands/overview.ts')).overviewText())
    return name === undefined ? 2 : 0
  }
  if (name === '--version' || name === 'version') {
    io.stdout.write(`${version} (ZooKeeper 3.9, Kafka 3.9)\n`)
    return 0
  }
  const command = findCommand(name)
  if (command === null) {
    const names = [...commands].flatMap(([own, { aliases }]) => [own, ...aliases])
    const near = nearest(name, [...names, '--help', '--version'])
    io.stderr.write(`vivarium: unknown command ${name}${near === null ? '' : `; did you mean ${near}?`}\n`)
    io.stderr.write('Run vivarium commands for the list.\n')
    return 2
  }
  const { run } = await command.load()
  // Scripts that use Apache's names get Apache's behaviour.
  const isShortName = command.aliases.includes(name) && name !== 'zkCli'
  // Node has already replaced the invalid bytes. The argument may also name something that was garbled earlier.
  const garbledAt = argv.findIndex(argument => argument.includes('\ufffd'))
  if (garbledAt >= 0 && (isShortName || !/^(kafka|zk|zookeeper)/.test(name)))
    io.stderr.write(
      `WARNING: Argument ${garbledAt + 1} has the replacement character U+FFFD, so it was probably not UTF-8 and is garbled. Fix: switch the terminal or the script to UTF-8.\n`,
    )
  return run(argv, Object.create(io, { isShortName: { value: isShortName } }))
}
