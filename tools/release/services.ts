import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../packages/test-support/src/free-ports.ts'
import { until } from '../../packages/test-support/src/until.ts'
import type { Installation } from './main-job.ts'
import { root } from './published.ts'

/** A server of an installation, started with the command and the environment of its systemd unit. Needs Linux. */
export class Service {
  readonly #child: ChildProcess
  readonly #closed: Promise<unknown[]>
  output = ''

  /** The installation's folder stands for `/etc/vivarium` and the working directory. */
  static async start(unit: string, { command, folder, env = process.env }: Installation): Promise<Service> {
    const text = readFileSync(join(root, 'deploy', 'systemd', `vivarium-${unit}.service`), 'utf8')
    const words = /^ExecStart=.*\/\.bin\/vivarium (.*)$/m.exec(text)![1]!.split(' ')
    const variables = Object.fromEntries(
      text.matchAll(/^Environment=(\w+)=(.*)$/gm).map(found => found.slice(1)),
    )
    if (variables.VIVARIUM_LOG_LISTEN) variables.VIVARIUM_LOG_LISTEN = `127.0.0.1:${await freePort()}`
    const args = [...command.slice(1), ...words.map(word => word.replace('/etc/vivarium', () => folder))]
    return new Service(spawn(command[0], args, { cwd: folder, env: { ...env, ...variables } }))
  }

  private constructor(child: ChildProcess) {
    this.#child = child
    this.#closed = once(child, 'close')
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', chunk => (this.output += chunk))
  }

  /** Waits for a condition. Rejects if the server exits first. */
  until<T>(probe: () => T | Promise<T>) {
    const whileRunning = () => {
      assert.equal(
        this.#child.exitCode ?? this.#child.signalCode,
        null,
        `the server has exited:\n${this.output}`,
      )
      return probe()
    }
    return until(whileRunning, () => `still not true: ${probe}\n${this.output}`, 120_000)
  }

  /**
   * The file descriptors of the server's event loops. Each worker thread has one. The threads' names would not
   * tell, because Node 22 does not set them.
   */
  get eventLoops(): string[] {
    const descriptors = `/proc/${this.#child.pid}/fd`
    return readdirSync(descriptors).filter(descriptor => {
      try {
        return readlinkSync(join(descriptors, descriptor)) === 'anon_inode:[eventpoll]'
      } catch (error) {
        // The descriptor has been closed since the listing.
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
        throw error
      }
    })
  }

  /** The paths of the native addons that the server has loaded. */
  get addons(): string[] {
    return [...new Set(readFileSync(`/proc/${this.#child.pid}/maps`, 'utf8').match(/\/.*\.node\b/g))]
  }

  /** Resolves to the exit code. */
  async exited(): Promise<unknown> {
    return (await this.#closed)[0]
  }

  /** Shuts the server down as systemd does. Rejects unless it exits cleanly, and no thread has failed. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM')
    assert.equal(await this.exited(), 0, this.output)
    assert.doesNotMatch(this.output, /thread has (failed|exited)|no longer served/)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#closed
  }
}
