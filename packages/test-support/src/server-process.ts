import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { serverEnvironment } from '@vivarium/platform/internal'

const keptOutput = 200_000

/** The Node flags with which a server loads the test runner's module resolver, and so starts faster from its sources. */
export const sourceFlags: readonly string[] = process.execArgv.filter(flag => flag.startsWith('--import='))

/**
 * A server in its own process, for tests that need real signals, real files after `kill -9`, or Apache's
 * servers.
 */
export class ServerProcess {
  readonly #child: ChildProcess
  /** The tail of the server's output. */
  output = ''

  constructor(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.#child = spawn(command, args, { env: { ...process.env, ...env } })
    this.onOutput(text => {
      this.output = `${this.output}${text}`.slice(-keptOutput)
    })
  }

  /** Starts one of our servers from its sources. */
  static start(
    program: 'zookeeper-server' | 'broker',
    configFile: string,
    env?: NodeJS.ProcessEnv,
  ): ServerProcess {
    const main = fileURLToPath(new URL(`../../${program}/src/main.ts`, import.meta.url))
    return new ServerProcess(process.execPath, [...sourceFlags, main, configFile], {
      ...serverEnvironment(program),
      ...env,
    })
  }

  get pid(): number {
    return this.#child.pid!
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  onOutput(listener: (text: string) => void): void {
    for (const stream of [this.#child.stdout!, this.#child.stderr!])
      stream.on('data', (chunk: Buffer) => listener(String(chunk)))
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name)
  }

  /** Sends a signal, and waits until the process has exited and its output is read. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.hasExited) return
    const closed = once(this.#child, 'close')
    this.signal(signal)
    await closed
  }
}

/** Starts the program of a package from the sources in a clone of an earlier release. */
export function startInClone(clone: string, name: string, args: readonly string[]): ServerProcess {
  const main = join(clone, 'packages', name, 'src/main.ts')
  return new ServerProcess(process.execPath, ['--conditions=source', main, ...args])
}
