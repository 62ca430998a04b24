import {
  type ClientAccess,
  type State,
  type WatchListener,
  ZooKeeper,
  ZooKeeperError,
} from '@vivarium/zookeeper-client'
import { errorCode, pathProblem } from '@vivarium/zookeeper-protocol'
import type { CommandIo } from '../io.ts'
import { version } from '../version.ts'
import { accessCommands } from './access.ts'
import type { Context, ShellCommand } from './command.ts'
import { ensembleCommands } from './ensemble.ts'
import { messageOf, ShellError, UsageError } from './errors.ts'
import { numberOf, parseArguments, splitLine } from './options.ts'
import { quotaCommands } from './quotas.ts'
import { watchCommands } from './watches.ts'
import { znodeCommands } from './znodes.ts'

export interface ShellOptions {
  server: string
  sessionTimeoutMs: number
  readOnly: boolean
  access?: ClientAccess
  /** Whether to print a JSON object for each command instead of texts. */
  isJson?: boolean
  /**
   * Whether to keep messages about the session's state out of standard output, which then has only the
   * command's result and watch events.
   */
  isQuiet?: boolean
}

/** There is no session. Apache's shell prints this error to standard output. */
class NotConnected extends ShellError {}

/** Apache's exit codes. */
const exit = { ok: 0, failed: 1, unknownCommand: 127 } as const

/** Number of earlier commands that `history` shows. */
const historyLength = 10
const maxHistory = 1000

// Apache's names for the states of a session: the first for the prompt, the second for watch events.
const promptStates: Record<State, string> = {
  connecting: 'CONNECTING',
  connected: 'CONNECTED',
  expired: 'CLOSED',
  'auth-failed': 'AUTH_FAILED',
  closed: 'CLOSED',
}
const keeperStates: Record<State, string> = {
  connecting: 'Disconnected',
  connected: 'SyncConnected',
  expired: 'Expired',
  'auth-failed': 'AuthFailed',
  closed: 'Closed',
}

/** Runs the commands of zkCli, and keeps the session and the history. */
export class Shell {
  readonly #io: CommandIo
  readonly #ownNames: ReadonlySet<string>
  #options: ShellOptions
  #zk: ZooKeeper | null = null
  #printsWatches: boolean
  #found: Record<string, unknown> = {}
  #history: string[] = []
  #count = 0
  /** Resolves when a watch has fired. */
  readonly #fired = Promise.withResolvers<void>()
  /** Whether the user has quit. */
  isOver = false
  /** Wraps the printing of events, so that a terminal can keep the line that is being typed. */
  aroundEvent: (print: () => void) => void = print => print()
  readonly commands: ReadonlyMap<string, ShellCommand>

  constructor(options: ShellOptions, io: CommandIo) {
    this.#options = options
    this.#io = io
    this.#printsWatches = options.isJson !== true
    const own = this.#own()
    this.#ownNames = new Set(own.map(({ name }) => name))
    const all = [
      ...znodeCommands,
      ...accessCommands,
      ...watchCommands,
      ...quotaCommands,
      ...ensembleCommands,
      ...own,
    ]
    this.commands = new Map(
      all.sort((a, b) => (a.name < b.name ? -1 : 1)).map(command => [command.name, command]),
    )
  }

  /** Starts a session without waiting for the connection. */
  connect(): void {
    const { server, sessionTimeoutMs, readOnly, access } = this.#options
    // The shell prints each change of the state itself, as zkCli.sh does.
    const zk = new ZooKeeper({ connect: server, sessionTimeoutMs, readOnly, logger: false, ...access })
    let hasConnected = false
    const reportState = (state: State) => {
      if (hasConnected) this.#say(`The session is now in the state ${keeperStates[state]}.`)
      if (state === 'connected') hasConnected = true
    }
    zk.onState(state => {
      if (this.isOver) return
      if (this.#options.isQuiet) return reportState(state)
      const isReadOnly = state === 'connected' && zk.isReadOnly
      this.#printEvent(isReadOnly ? 'ConnectedReadOnly' : keeperStates[state], 'None', null, -1n)
    })
    this.#zk = zk
  }

  /** Waits until the session is connected. */
  async connected(timeoutMs: number): Promise<void> {
    await this.#zk?.connected(timeoutMs)
  }

  async close(): Promise<void> {
    await this.#zk?.close()
    this.#zk = null
  }

  /** Ends the session without printing events. */
  async finish(): Promise<void> {
    this.isOver = true
    await this.close()
  }

  /**
   * If this command line has set a watch, waits until the watch fires. For a persistent watch, waits
   * indefinitely. Resolves to false if the session ends first.
   */
  async awaitWatch([name, ...rest]: readonly string[]): Promise<boolean> {
    const isPersistent = name === 'addWatch'
    if (!isPersistent && !parseArguments(rest, this.commands.get(name!)!).switches.has('w')) return true
    if (isPersistent) this.#io.endWithReader?.()
    this.#say(`Waiting for ${isPersistent ? 'events' : 'an event'}. Press Ctrl-C to stop.`)
    return new Promise(resolve => {
      if (!isPersistent) void this.#fired.promise.then(() => resolve(true))
      this.#zk!.onState(state => {
        if (state !== 'connecting' && state !== 'connected') resolve(false)
      })
    })
  }

  /** Whether a command works without a server. */
  isOwn(name: string): boolean {
    return this.#ownNames.has(name)
  }

  get prompt(): string {
    const state = this.#zk === null ? 'CLOSED' : promptStates[this.#zk.state]
    return `[zk: ${this.#options.server}(${state}) ${this.#count}] `
  }

  /** Runs a line and returns its exit code. */
  async runLine(line: string): Promise<number> {
    const words = splitLine(line)
    if (words.length === 0) return exit.ok
    this.#history.push(words.join(' '))
    if (this.#history.length > maxHistory) this.#history.shift()
    this.#count++
    return await this.runWords(words)
  }

  async runWords([name, ...rest]: readonly string[]): Promise<number> {
    const command = this.commands.get(name!)
    if (command === undefined) {
      this.#say(`${this.usage}\nCommand not found: Command not found ${name}`)
      return exit.unknownCommand
    }
    try {
      const args = parseArguments(rest, command)
      if (args.words.length < (command.minWords ?? 1)) throw new UsageError('')
      this.#found = {}
      await command.run(args, this.#context)
      if (this.#options.isJson) this.#io.stdout.write(`${JSON.stringify(this.#found, withoutBigints, 2)}\n`)
      return exit.ok
    } catch (error) {
      if (error instanceof UsageError) {
        this.#say(`${error.message === '' ? '' : `${error.message}\n`}${command.name} ${command.usage}`)
      } else if (error instanceof NotConnected) this.#print(error.message)
      else if (error instanceof ZooKeeperError || error instanceof ShellError) this.#say(wordedFor(error))
      else throw error
      return exit.failed
    }
  }

  get usage(): string {
    const lines = [...this.commands.values()].map(({ name, usage }) => `\t${name} ${usage}`)
    return ['ZooKeeper -server host:port -client-configuration properties-file cmd args', ...lines].join('\n')
  }

  /** Completes the last word of a line to names of commands, options or znodes. */
  async complete(line: string): Promise<[string[], string]> {
    const words = line.split(/\s+/)
    const last = words.at(-1)!
    if (words.length < 2)
      return [[...this.commands.keys()].filter(name => name.startsWith(last)).map(name => `${name} `), last]
    const command = this.commands.get(words[0]!)
    if (command === undefined) return [[], last]
    if (last.startsWith('-')) {
      const names = [...(command.switches ?? []), ...(command.values ?? [])].map(name => `-${name}`)
      return [names.filter(name => name.startsWith(last)), last]
    }
    if (command.takesPath === false || !last.startsWith('/') || this.#zk?.state !== 'connected')
      return [[], last]
    const parent = last.slice(0, last.lastIndexOf('/')) || '/'
    const prefix = parent === '/' ? '/' : `${parent}/`
    try {
      const { children } = await this.#zk.getChildren(parent)
      const paths = children.map(child => prefix + child)
      return [paths.filter(path => path.startsWith(last)).sort(), last]
    } catch {
      // The znode does not exist or is not readable, so there are no completions.
      return [[], last]
    }
  }

  #print(text: string): void {
    this.#io.stdout.write(`${text}\n`)
  }

  #say(text: string): void {
    this.#io.stderr.write(`${text}\n`)
  }

  readonly #watcher: WatchListener = ({ type, path, zxid }) => {
    if (this.#options.isJson) this.#print(JSON.stringify({ event: type, path, zxid }, withoutBigints))
    this.#printEvent('SyncConnected', type, path, zxid)
    this.#fired.resolve()
  }

  #printEvent(state: string, type: string, path: string | null, zxid: bigint): void {
    if (!this.#printsWatches) return
    this.aroundEvent(() => {
      this.#print(`\nWATCHER::\n\nWatchedEvent state:${state} type:${type} path:${path} zxid: ${zxid}`)
    })
  }

  get #context(): Context {
    const session = () => {
      if (this.#zk === null || !['connecting', 'connected'].includes(this.#zk.state)) {
        throw new NotConnected('Not connected')
      }
      return this.#zk
    }
    return {
      get zk() {
        return session()
      },
      print: text => {
        if (!this.#options.isJson) this.#print(text)
      },
      found: data => {
        Object.assign(this.#found, data)
      },
      say: text => this.#say(text),
      watcher: this.#watcher,
    }
  }

  // ---- commands about the shell itself --------------------------------------------------------------------

  #own(): ShellCommand[] {
    const plain = { minWords: 0, takesPath: false, usage: '' }
    return [
      {
        ...plain,
        name: 'close',
        about: 'end the session, but stay in the shell',
        run: () => this.close(),
      },
      {
        ...plain,
        name: 'connect',
        usage: 'host:port',
        about: 'start a new session, optionally with another server',
        run: async ({ words }) => {
          await this.close()
          this.#options = { ...this.#options, server: words[0] ?? this.#options.server }
          this.connect()
        },
      },
      {
        ...plain,
        name: 'quit',
        about: 'end the session and the shell',
        run: () => this.finish(),
      },
      {
        ...plain,
        name: 'history',
        about: 'print the last commands with their numbers',
        run: async () => {
          const first = Math.max(this.#count - this.#history.length, this.#count - 1 - historyLength)
          for (let number = first; number < this.#count; number++) {
            this.#print(`${number} - ${this.#history[number - (this.#count - this.#history.length)]}`)
          }
        },
      },
      {
        ...plain,
        name: 'redo',
        usage: 'cmdno',
        about: 'repeat the command with this number',
        minWords: 1,
        run: async ({ words }) => {
          const number = numberOf(words[0]!, 'cmdno')
          const line = this.#history[number - (this.#count - this.#history.length)]
          if (line === undefined || number >= this.#count - 1)
            throw new ShellError('Command index out of range')
          if (line.startsWith('redo ')) throw new ShellError('No redoing redos')
          this.#history[this.#history.length - 1] = line
          await this.runWords(splitLine(line))
        },
      },
      {
        ...plain,
        name: 'printwatches',
        usage: 'on|off',
        about: 'turn the printing of watch events on or off',
        run: async ({ words }) => {
          if (words[0] === undefined) this.#print(`printwatches is ${this.#printsWatches ? 'on' : 'off'}`)
          else this.#printsWatches = words[0] === 'on'
        },
      },
      {
        ...plain,
        name: 'version',
        about: 'print the version of this shell',
        run: async () => this.#print(`ZooKeeper CLI version: Vivarium ${version}`),
      },
      {
        ...plain,
        name: 'help',
        about: 'print this list',
        run: async () => {
          for (const { name, usage, about } of this.commands.values()) {
            this.#print(`${`${name} ${usage.replace(/ #.*/, '')}`.trimEnd()}\n        ${about}`)
          }
        },
      },
    ]
  }
}

/** Returns Apache's text for an error. Invalid paths have several. */
function wordedFor(error: Error): string {
  if (!(error instanceof ZooKeeperError) || error.code !== errorCode.BADARGUMENTS || error.path === null) {
    return messageOf(error)
  }
  const problem = pathProblem(error.path)
  if (problem === null) return messageOf(error)
  if (error.path[0] !== '/') return 'Path must start with / character'
  if (error.path.endsWith('/')) return 'Path must not end with / character'
  return `Invalid path string "${error.path}": ${problem}`
}

/** Zxids and times fit into a JSON number. Session ids do not, and are printed as zkCli shows them. */
function withoutBigints(_: string, value: unknown): unknown {
  if (typeof value !== 'bigint') return value
  return Number.isSafeInteger(Number(value)) ? Number(value) : `0x${BigInt.asUintN(64, value).toString(16)}`
}
