import type { Command, CommandIo } from '../io.ts'
import { unreadableInput } from '../standard-input.ts'
import { version } from '../version.ts'
import { helpText } from './help.ts'
import {
  type CommonOption,
  isOwnCommand,
  type Options,
  parseOptions,
  type ToolSpec,
  UsageError,
} from './options.ts'
import { Output } from './output.ts'
import { addProfile } from './profiles.ts'
import { clearProgress } from './progress.ts'
import { withoutSecrets } from './secrets.ts'
import { examplesFor, underShortName, withKnownVerb } from './short-name.ts'
import { ToolError } from './tool-error.ts'

export { ToolError } from './tool-error.ts'

/** The command of a tool, with the declaration from which shells complete its options. */
export type Tool = Command & { readonly spec: ToolSpec }

// biome-ignore lint/suspicious/noConfusingVoidType: a tool that returns nothing has succeeded.
type ExitCode = number | void

/** The options that the user of a tool has given. */
export type Given<Spec extends ToolSpec> = Options<(keyof Spec['options'] & string) | CommonOption>

/**
 * Creates the command for a tool, and handles `--help`, `--version` and invalid options. `run` may return an
 * exit code. If `run` throws a UsageError, ToolError or KafkaError, the command prints the message and exits
 * with 1, as Apache's tools do.
 */
export function tool<Name extends string>(
  spec: ToolSpec<Name>,
  run: (options: Options<Name | CommonOption>, io: CommandIo, out: Output) => Promise<ExitCode>,
  report: (message: string, io: CommandIo) => void = (message, io) => io.stderr.write(`${message}\n`),
): Tool {
  const command: Command = async (typed, io) => {
    const short = io.isShortName ? spec.short : undefined
    const grammar = short === undefined ? spec : underShortName(spec)
    const argv = short === undefined ? typed : withKnownVerb(grammar, typed)
    if (argv.length === 0 && !grammar.runsBare) {
      io.stderr.write(helpText(spec, io.isShortName))
      return spec.misuseExitCode ?? 1
    }
    let out = new Output(io)
    try {
      const given = parseOptions(grammar, argv)
      if (given.has('help')) {
        io.stdout.write(helpText(spec, io.isShortName))
        return 0
      }
      if (given.has('version')) {
        io.stdout.write(`${version} (Kafka 3.9)\n`)
        return 0
      }
      const isJson = given.has('json') && !Object.hasOwn(spec.options, 'json')
      // A tool that is called by its Apache name prints Apache's layout, even in a terminal.
      const hasOwnLayout = isOwnCommand(spec) || io.isShortName === true
      out = new Output(io, { isJson, isForTerminal: io.isTty && hasOwnLayout && !isJson })
      for (const name of Object.keys(spec.options) as Name[]) {
        const { ignored } = spec.options[name]
        if (ignored?.isMoot === false && given.has(name))
          io.stderr.write(`WARNING: --${name} has no effect: ${ignored.reason}\n`)
      }
      if (spec.endsWithReader) io.endWithReader?.()
      const options = short?.translate?.(given) ?? given
      const exitCode = await run(await addProfile(spec, options, io.isShortName), io, out)
      out.end()
      // Apache's tools ignore such options in silence. After a failure, any option may be unread.
      if (hasOwnLayout && !exitCode)
        for (const name of given.unused(grammar.options))
          io.stderr.write(`WARNING: --${name} had no effect on this command.\n`)
      return exitCode || (out.isIncomplete ? 1 : 0)
    } catch (thrown) {
      const error = isErrorOfInput(thrown, io) ? unreadableInput(thrown) : withoutSecrets(thrown)
      clearProgress(io.stderr)
      if (error instanceof UsageError) {
        const examples = short === undefined ? '' : examplesFor(grammar, argv)
        io.stderr.write(`${error.message}\n${examples}Run ${grammar.name} --help for the options.\n`)
        return spec.misuseExitCode ?? 1
      }
      // Import the Kafka client lazily, so that commands that do not need it start faster.
      const { KafkaError } = await import('@vivarium/kafka-client')
      if (!(error instanceof ToolError || error instanceof KafkaError)) throw error
      // Some of Apache's tools print errors to standard output. With --json, or when the tool is called by
      // its short name, standard output is reserved for the result.
      if (out.isJson || io.isShortName) io.stderr.write(`${error.message}\n`)
      else report(error.message, io)
      return error instanceof ToolError ? error.exitCode : 1
    }
  }
  return Object.assign(command, { spec })
}

function isErrorOfInput(error: unknown, io: CommandIo): error is Error {
  return error instanceof Error && 'syscall' in error && error === (io.stdin as NodeJS.ReadStream).errored
}
