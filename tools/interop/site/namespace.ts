import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'

/**
 * Network, mount and host name namespaces. They have no name, so those of two sites cannot clash. A shell
 * holds them open until its input ends, which also happens if the test crashes. It then kills whatever runs
 * in them, and the kernel frees links and mounts.
 */
export class Namespace {
  readonly #holder: ChildProcess
  readonly #exit: Promise<unknown>

  private constructor(holder: ChildProcess) {
    this.#holder = holder
    this.#exit = once(holder, 'exit')
  }

  /**
   * `setUp` and `tearDown` are scripts that run inside. `prefix` enters the namespaces whose mounts the new
   * ones inherit.
   */
  static async create(setUp: string, tearDown = '', prefix: readonly string[] = []): Promise<Namespace> {
    const script = `set -e
      ip link set lo up
      ${setUp}
      set +e
      echo ready
      exec >/dev/null 2>&1
      read -r _
      for p in /proc/[0-9]*; do
        [ $p != /proc/$$ ] && [ $p/ns/net -ef /proc/$$/ns/net ] && kill -KILL \${p#/proc/}
      done
      ${tearDown}`
    const [file, ...args] = [...prefix, 'unshare', '--net', '--mount', '--uts', 'sh', '-c', script]
    // Detached, so that Ctrl-C does not end it before it has cleaned up.
    const holder = spawn(file, args, { detached: true })
    let errors = ''
    holder.stderr.on('data', chunk => (errors += chunk))
    const [first] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close')])
    if (!Buffer.isBuffer(first)) throw new Error(`Cannot set up a namespace: ${errors}`)
    return new Namespace(holder)
  }

  get pid(): number {
    return this.#holder.pid!
  }

  /** Signals every process inside, also those that a server has started. */
  signal(signal: NodeJS.Signals): void {
    const own = readlinkSync(`/proc/${this.pid}/ns/net`)
    for (const pid of readdirSync('/proc').map(Number)) {
      if (Number.isNaN(pid) || pid === this.pid) continue
      try {
        if (readlinkSync(`/proc/${pid}/ns/net`) === own) process.kill(pid, signal)
      } catch (error) {
        // The process has exited meanwhile, or belongs to somebody else.
        if (!/^(ENOENT|ESRCH|EACCES)$/.test((error as NodeJS.ErrnoException).code ?? '')) throw error
      }
    }
  }

  async close(): Promise<void> {
    this.#holder.stdin!.end()
    await this.#exit
  }
}
