import { nearest } from '@vivarium/platform'
import { bypassProxy } from '@vivarium/platform/internal'
import { commands, findCommand, groups } from './commands/index.ts'
import type { CommandIo } from './io.ts'
import { version } from './version.ts'

const io: CommandIo = {
  // Few commands read it, and opening it takes time.
  get stdin() {
    return process.stdin
  },
  stdout: process.stdout,
  stderr: process.stderr,
  isTty: process.stdout.isTTY === true,
}

// The reader of a pipe may stop early, as in `… | head`. That is not an error.
process.stdout.on('error', error => {
  if ((error as NodeJS.ErrnoException).code === 'EPIPE') process.exit(0)
  throw error
})

bypassProxy()
process.exitCode = await main(process.argv.slice(2))

async function main([name, ...argv]: string[]): Promise<number> {
  // `vivarium help topics` is `vivarium topics --help`.
  if (name === 'help' && argv[0] !== undefined) return main([argv[0], '--help'])
  if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
    io.stdout.write(help())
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
    io.stderr.write('Run vivarium --help for the list.\n')
    return 2
  }
  const { run } = await command.load()
  // Scripts that use Apache's names get Apache's behaviour.
  return run(
    argv,
    Object.create(io, { isShortName: { value: command.aliases.includes(name) && name !== 'zkCli' } }),
  )
}

function help(): string {
  const named = Object.entries(groups).map(([title, entries]) => ({
    title,
    rows: Object.entries(entries).map(([name, { about, aliases }]) => ({
      names: [name, ...aliases.filter(alias => alias !== 'zkCli')].join(', '),
      about,
    })),
  }))
  const width = Math.max(...named.flatMap(({ rows }) => rows.map(({ names }) => names.length))) + 2
  const sections = named.map(
    ({ title, rows }) =>
      `${title}:\n${rows.map(({ names, about }) => `  ${names.padEnd(width)}${about}\n`).join('')}`,
  )
  return `ZooKeeper and Kafka, together.

Usage: vivarium <command> [options]

${sections.join('\n')}
Each command has --help with examples, and --json for programs. bin/ has Apache's tools under their own names.
`
}
