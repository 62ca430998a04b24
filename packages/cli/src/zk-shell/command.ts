import type { WatchListener, ZooKeeper } from '@vivarium/zookeeper-client'
import type { Arguments, OptionNames } from './options.ts'

/** Everything that a command of the shell can use. */
export interface Context {
  /** The session. Throws a ShellError if there is none. */
  readonly zk: ZooKeeper
  /** Prints a result to standard output. */
  print(text: string): void
  /** Adds data to the object that `--json` prints instead of the texts. */
  found(data: Readonly<Record<string, unknown>>): void
  /** Prints a message to standard error, where Apache's shell prints it. */
  say(text: string): void
  /** Prints the events of watches. */
  readonly watcher: WatchListener
}

/** A command of the shell. `usage` is Apache's text. */
export interface ShellCommand extends OptionNames {
  readonly name: string
  readonly usage: string
  /** Describes the command in one line. */
  readonly about: string
  /** The number of required arguments. Default: 1. */
  readonly minWords?: number
  /** Whether the first argument is a znode path, which enables tab completion for it. Default: true. */
  readonly takesPath?: boolean
  run(args: Arguments, context: Context): Promise<void>
}
